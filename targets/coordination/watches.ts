/**
 * The watches that wait on the leader. They are not replicated. A client that loses its leader sets its watch again at
 * the next one, with the zxid that it has read, so it misses no change in between.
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
  readonly #read: (query: Query) => Outcome;
  readonly #waiting = new Set<Watch>();

  constructor(timers: NodeTimers, read: (query: Query) => Outcome) {
    this.#timers = timers;
    this.#read = read;
  }

  /** Resolves when the query finds a change, or with `UNCHANGED` after `waitMs`. The query also runs at once. */
  set(query: Query, waitMs: number): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const watch = { query, resolve, reject };
      this.#waiting.add(watch);
      this.#fireIfChanged(watch);
      if (this.#waiting.has(watch)) this.#timers.after(waitMs, () => this.#settle(watch, UNCHANGED));
    });
  }

  /** Call this after each applied entry. */
  fire(): void {
    for (const watch of this.#waiting) this.#fireIfChanged(watch);
  }

  rejectAll(error: Error): void {
    sometimes(this.#waiting.size > 0, 'a watch loses its leader');
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting.clear();
  }

  #fireIfChanged(watch: Watch): void {
    const outcome = this.#read(watch.query);
    if (!outcome.ok || outcome.value !== null) this.#settle(watch, outcome);
  }

  #settle(watch: Watch, outcome: Outcome): void {
    if (this.#waiting.delete(watch)) watch.resolve(outcome);
  }
}
