/**
 * The part of a participant that does not depend on the commit protocol: it grants locks to interactive transactions,
 * votes on branches, and tells clients which transactions it is in doubt about.
 */
import type { JsonObject } from '../../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus, RunningNode } from '../../../harness/node/program.ts';
import { Calls, pause } from '../calls.ts';
import { withinLimits } from '../sizes.ts';
import { branchIn, type Branch } from './branch.ts';
import { coordinatorOf } from './roles.ts';
import type { Store } from './store.ts';

/** How often a participant asks whether an interactive transaction is still open, and how long it waits for a yes. */
const WATCH_INTERVAL_MS = 500;
const WATCH_TIMEOUT_MS = 1000;
/** When `rarely` aborts such a transaction early, it does so within this time, while requests are in transit. */
const GIVE_UP_MS_MAX = 30;

export abstract class Participant implements RunningNode {
  protected readonly context: NodeContext;
  protected readonly store: Store;
  protected readonly coordinator: NodeId;
  readonly #waiting = new Set<number>();
  /** The interactive transactions that have asked for locks here lately. */
  readonly #watched = new Set<number>();
  #calls: Calls | undefined;

  constructor(context: NodeContext, store: Store) {
    this.context = context;
    this.store = store;
    this.coordinator = coordinatorOf([context.id, ...context.peers]);
  }

  async start(): Promise<void> {
    await this.store.recover();
    this.#calls = new Calls(this.context, (from, request) => this.#receive(from, request));
    for (const transaction of this.store.inDoubt) {
      const promised = this.store.promised(transaction);
      if (promised !== undefined) void this.#awaitDecisionOnce(promised.branch);
    }
    const inDoubt = ({ open }: JsonObject): number[] => {
      const active = [...this.#watched].filter((transaction) => this.store.isActive(transaction));
      return open === true ? [...this.store.inDoubt, ...active] : this.store.inDoubt;
    };
    this.context.clients.serve(withinLimits({ 'in-doubt': inDoubt }));
  }

  status(): NodeStatus {
    return { role: 'participant', inDoubt: this.store.inDoubt.length };
  }

  /** Runs after the first yes, and after a restart for each transaction in doubt. Ends when the decision is known. */
  protected abstract awaitDecision(branch: Branch): Promise<void>;

  protected abstract answer(from: NodeId, request: JsonObject): Promise<JsonObject | undefined>;

  protected ask(to: NodeId, request: JsonObject, timeoutMs?: number): Promise<JsonObject | undefined> {
    if (this.#calls === undefined) throw new Error('the participant has not started');
    return this.#calls.ask(to, request, timeoutMs);
  }

  async #receive(from: NodeId, request: JsonObject): Promise<JsonObject | undefined> {
    const { type } = request;
    if (type !== 'vote' && type !== 'lock') return this.answer(from, request);
    const branch = branchIn(request);
    if (branch === undefined) return undefined;
    const { transaction } = branch;
    const hasLostLocks = this.#lostLocks(branch);
    sometimes(hasLostLocks, 'an interactive transaction has lost its locks in a restart');
    if (hasLostLocks) return { vote: 'no', reason: `${this.context.id} restarted` };
    if (type === 'lock') {
      void this.#watch(transaction);
      const locked = await this.store.lock(branch);
      return locked && { ...locked, incarnation: this.#calls?.incarnation ?? null };
    }
    const vote = await this.store.prepare(branch);
    if (vote.vote === 'yes') {
      always(this.store.isStored('promised', transaction), 'a yes is on disk before it is sent', {
        transaction,
      });
      void this.#awaitDecisionOnce(branch);
    } else always(!this.store.isActive(transaction), 'a no leaves no locks behind', { transaction });
    return vote;
  }

  /** Whether the transaction's locks were lost in a crash. Others may have changed what it has read. */
  #lostLocks({ transaction, incarnation }: Branch): boolean {
    const isFromEarlierIncarnation = incarnation !== undefined && incarnation !== this.#calls?.incarnation;
    return isFromEarlierIncarnation && this.store.promised(transaction) === undefined;
  }

  /**
   * Aborts an interactive transaction that the coordinator has ended, or whose coordinator is silent. That is safe in
   * every protocol, because this participant has not voted yes, and never will.
   */
  async #watch(transaction: number): Promise<void> {
    if (this.#watched.has(transaction)) return;
    this.#watched.add(transaction);
    const { random, timers } = this.context;
    let isOpen = !rarely('give up an interactive transaction');
    if (!isOpen) await pause(timers, random.between(0, GIVE_UP_MS_MAX));
    while (isOpen) {
      await pause(timers, WATCH_INTERVAL_MS);
      if (!this.store.isActive(transaction)) break;
      const answer = await this.ask(this.coordinator, { type: 'open', transaction }, WATCH_TIMEOUT_MS);
      isOpen = answer?.['open'] === true;
    }
    this.#watched.delete(transaction);
    if (!this.store.isActive(transaction)) return;
    always(this.store.promised(transaction) === undefined, 'a participant gives up only before its yes');
    await this.store.decide(transaction, 'abort', `${this.coordinator} did not say that it was open`);
  }

  async #awaitDecisionOnce(branch: Branch): Promise<void> {
    const { transaction } = branch;
    if (this.#waiting.has(transaction)) return;
    this.#waiting.add(transaction);
    await this.awaitDecision(branch);
    this.#waiting.delete(transaction);
  }
}
