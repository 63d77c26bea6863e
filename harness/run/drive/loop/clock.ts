/**
 * The clock of a script. It stops while the script waits for the system, so that one script suits a system that fails
 * over in 400 ms and a system that needs 30 s. For example, a kill is planned from 1 s to 3 s, and its failover takes
 * 10 s. The kill then ends at 13 s on the test's clock, and all later faults come 10 s late.
 */
import { Bell, NANOS_PER_MS, type Time } from '../../../base/time.ts';

export class ScriptClock {
  /** Rings when the script has ended, which also ends all sleeps. */
  readonly ended = new Bell();
  readonly #time: Time;
  /** The number of calls of `stopDuring` that are under way. */
  #stops = 0;
  #stoppedSinceNs = 0;
  #behindNs = 0;
  /** Rings when the sleepers must look at the clock again. */
  #changed = new Bell();

  constructor(time: Time) {
    this.#time = time;
    this.ended.addEventListener('abort', () => this.#changed.ring());
  }

  get nowMs(): number {
    return (this.#time.now() - this.behindNs) / NANOS_PER_MS;
  }

  get behindNs(): number {
    return this.#behindNs + (this.#stops > 0 ? this.#time.now() - this.#stoppedSinceNs : 0);
  }

  async stopDuring<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#stops++ === 0) this.#stoppedSinceNs = this.#time.now();
    try {
      return await work();
    } finally {
      if (--this.#stops === 0) this.setBack(this.#time.now() - this.#stoppedSinceNs);
    }
  }

  setBack(ns: number): void {
    this.#behindNs += ns;
    this.#changed.ring();
    this.#changed = new Bell();
  }

  /** @param findMs returns the time to wake up, and is asked again whenever the clock has been set back */
  async sleepUntil(findMs: () => number): Promise<void> {
    while (!this.ended.aborted) {
      const leftNs = Math.round(findMs() * NANOS_PER_MS) + this.behindNs - this.#time.now();
      if (leftNs <= 0) return;
      const changed = this.#changed;
      if (this.#stops === 0 && leftNs < Infinity) await this.#time.sleep(leftNs / NANOS_PER_MS, changed);
      else await new Promise<void>((resolve) => changed.addEventListener('abort', resolve));
    }
  }

  sleep(ms: number): Promise<void> {
    const atMs = this.nowMs + ms;
    return this.sleepUntil(() => atMs);
  }
}
