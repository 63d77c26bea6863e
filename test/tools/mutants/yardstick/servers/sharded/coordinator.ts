/**
 * The coordinator of two-phase commit. It prepares the participants one after another, in the order of their ids, so
 * transactions cannot deadlock. It stores only decisions to commit: a transaction that it does not know has aborted.
 */
import { randomUUID } from 'node:crypto';
import type { Reply } from '../common/http.ts';
import { type Message, type Send, type Step, findShard } from './protocol.ts';
import type { Storage } from './storage.ts';

const PREPARE_TIMEOUT_MS = 800;

interface Transaction {
  readonly id: string;
  /** Results replace the steps as they arrive. */
  readonly steps: Step[];
  /** The node for each step. */
  readonly owners: readonly number[];
  /** The nodes that have been asked to prepare. */
  readonly participants: number[];
  readonly deadline: number;
  readonly reply: Reply<readonly Step[]>;
}

export class Coordinator {
  readonly #storage: Storage;
  readonly #send: Send;
  readonly #undecided = new Map<string, Transaction>();

  constructor(storage: Storage, send: Send) {
    this.#storage = storage;
    this.#send = send;
  }

  begin(steps: Step[], reply: Transaction['reply']): void {
    const owners = steps.map(([, key]) => this.#storage.placements[findShard(key)].owner);
    const deadline = performance.now() + PREPARE_TIMEOUT_MS;
    const transaction = { id: randomUUID(), steps, owners, participants: [], deadline, reply };
    this.#undecided.set(transaction.id, transaction);
    this.#prepareNext(transaction);
  }

  tick(): void {
    for (const transaction of this.#undecided.values())
      if (performance.now() >= transaction.deadline) this.#abort(transaction, 'a participant is too slow');
    for (const [id, nodes] of this.#storage.decisions)
      for (const node of nodes) this.#send(node, { type: 'commit', id });
  }

  handleVote(vote: Message<'prepared' | 'rejected'>, from: number): void {
    const transaction = this.#undecided.get(vote.id);
    if (transaction === undefined) return;
    if (vote.type === 'rejected') return this.#abort(transaction, vote.reason);
    let next = 0;
    for (const [index, owner] of transaction.owners.entries())
      if (owner === from) transaction.steps[index] = vote.results[next++];
    this.#prepareNext(transaction);
  }

  handleCommitted({ id }: Message<'committed'>, from: number): void {
    const unconfirmed = this.#storage.decisions.get(id);
    unconfirmed?.delete(from);
    if (unconfirmed?.size === 0) this.#storage.save({ type: 'forget', id });
  }

  handleInquiry({ id }: Message<'inquire'>, from: number): void {
    if (this.#undecided.has(id)) return;
    this.#send(from, { type: this.#storage.decisions.has(id) ? 'commit' : 'abort', id });
  }

  /** The request is sent only once, so a participant never prepares a transaction that it has already committed. */
  #prepareNext(transaction: Transaction): void {
    const { id, steps, owners, participants } = transaction;
    const remaining = owners.filter((owner) => !participants.includes(owner));
    if (remaining.length === 0) return this.#commit(transaction);
    const node = Math.min(...remaining);
    participants.push(node);
    this.#send(node, { type: 'prepare', id, steps: steps.filter((_, index) => owners[index] === node) });
  }

  #commit({ id, steps, participants, reply }: Transaction): void {
    this.#undecided.delete(id);
    this.#storage.save({ type: 'decide', id, participants });
    for (const node of participants) this.#send(node, { type: 'commit', id });
    // The keys stay locked until the participants have committed, so no later transaction can miss this one.
    reply.succeed(steps);
  }

  #abort({ id, participants, reply }: Transaction, reason: string): void {
    this.#undecided.delete(id);
    for (const node of participants) this.#send(node, { type: 'abort', id });
    reply.refuse(reason);
  }
}
