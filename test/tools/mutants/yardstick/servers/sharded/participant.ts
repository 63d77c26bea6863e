/**
 * A participant of two-phase commit. It takes all locks of a part at once, and holds them until the coordinator has
 * told it the outcome, even across a restart. Reads share their locks.
 */
import type { Mover } from './mover.ts';
import { type Message, type Send, type Step, findShard } from './protocol.ts';
import type { Part, Storage } from './storage.ts';

const LOCK_TIMEOUT_MS = 400;

const conflicts = (a: Step, b: Step): boolean => a[1] === b[1] && (a[0] === 'append' || b[0] === 'append');

export class Participant {
  readonly #storage: Storage;
  readonly #send: Send;
  readonly #mover: Mover;
  readonly #waiting = new Map<string, { readonly part: Part; readonly deadline: number }>();
  #preparedAtLastTick = new Set<string>();

  constructor(storage: Storage, send: Send, mover: Mover) {
    this.#storage = storage;
    this.#send = send;
    this.#mover = mover;
  }

  tick(): void {
    // An abort can be lost, and a coordinator that restarts sends none.
    for (const { id, coordinator } of this.#storage.prepared.values())
      if (this.#preparedAtLastTick.has(id)) this.#send(coordinator, { type: 'inquire', id });
    this.#preparedAtLastTick = new Set(this.#storage.prepared.keys());
    this.#serveWaiting();
  }

  handlePrepare({ id, steps }: Message<'prepare'>, coordinator: number): void {
    const deadline = performance.now() + LOCK_TIMEOUT_MS;
    this.#waiting.set(id, { part: { id, coordinator, steps }, deadline });
    this.#serveWaiting();
  }

  handleOutcome({ type, id }: Message<'commit' | 'abort'>, from: number): void {
    this.#waiting.delete(id);
    if (this.#storage.prepared.has(id)) this.#storage.save({ type, id });
    if (type === 'commit') this.#send(from, { type: 'committed', id });
    this.#mover.handOverIfIdle();
    this.#serveWaiting();
  }

  #serveWaiting(): void {
    for (const { part, deadline } of this.#waiting.values()) {
      const isServed = part.steps.every(([, key]) => this.#mover.isServing(findShard(key)));
      if (!isServed) this.#reject(part, 'a shard is moving');
      else if (!this.#isBlocked(part)) this.#prepare(part);
      else if (performance.now() >= deadline) this.#reject(part, 'a key is locked');
    }
  }

  #isBlocked({ steps }: Part): boolean {
    const locks = [...this.#storage.prepared.values()].flatMap((part) => part.steps);
    return steps.some((step) => locks.some((lock) => conflicts(step, lock)));
  }

  #reject({ id, coordinator }: Part, reason: string): void {
    this.#waiting.delete(id);
    this.#send(coordinator, { type: 'rejected', id, reason });
  }

  #prepare(part: Part): void {
    this.#waiting.delete(part.id);
    this.#storage.save({ type: 'prepare', part });
    this.#send(part.coordinator, { type: 'prepared', id: part.id, results: this.#evaluate(part) });
  }

  /** A read sees the earlier appends of its own transaction. */
  #evaluate({ steps }: Part): Step[] {
    const drafts = new Map<number, readonly number[]>();
    return steps.map((step) => {
      const [action, key, element] = step;
      const list = drafts.get(key) ?? this.#storage.read(key);
      if (action === 'r') return [action, key, list];
      drafts.set(key, [...list, element]);
      return step;
    });
  }
}
