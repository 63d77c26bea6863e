/**
 * Watches: clients that wait for the first change of a node after their last read. Each watch fires once.
 * Watches are not replicated; only the leader has them. A client that loses its leader sets its watch again
 * at the next one, with the zxid that it has read, as ZooKeeper's clients do with SetWatches. So it misses no
 * change in between.
 */
import { sometimes } from '../../harness/node/assertions.ts';
import type { NodeTimers } from '../../harness/node/program.ts';
import type { Waiting } from '../lib/replicated-log/requests.ts';
import type { Outcome, Query } from '../lib/replicated-log/state-machine.ts';

/** The answer of a watch if nothing changes within its time. */
export const UNCHANGED: Outcome = { ok: true, value: null };

interface Watch extends Waiting {
  readonly query: Query;
}

export class Watches {
  readonly #timers: NodeTimers;
  readonly #ask: (query: Query) => Outcome;
  readonly #waiting = new Set<Watch>();

  /** @param ask answers a query from the applied state */
  constructor(timers: NodeTimers, ask: (query: Query) => Outcome) {
    this.#timers = timers;
    this.#ask = ask;
  }

  /**
   * Resolves when the query has an answer, or with `UNCHANGED` after `waitMs`. Setting the watch also runs the query,
   * in the same synchronous step, so no change is missed.
   */
  set(query: Query, waitMs: number): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const watch = { query, resolve, reject };
      this.#waiting.add(watch);
      this.#look(watch);
      if (this.#waiting.has(watch)) this.#timers.after(waitMs, () => this.#settle(watch, UNCHANGED));
    });
  }

  /** Call this after each applied entry. */
  fire(): void {
    for (const watch of this.#waiting) this.#look(watch);
  }

  rejectAll(error: Error): void {
    sometimes(this.#waiting.size > 0, 'a watch loses its leader');
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting.clear();
  }

  #look(watch: Watch): void {
    const outcome = this.#ask(watch.query);
    if (!outcome.ok || outcome.value !== null) this.#settle(watch, outcome);
  }

  #settle(watch: Watch, outcome: Outcome): void {
    if (this.#waiting.delete(watch)) watch.resolve(outcome);
  }
}
