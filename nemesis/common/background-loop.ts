/**
 * A loop that a fault runs in the background while it is in force. It uses the cluster's clock, so simulated runs stay
 * deterministic, and it never keeps a simulation alive by itself.
 *
 * Confirming and stopping a fault wait until the loop is between two steps, and hold it there.
 */
import { messageOf } from '../../harness/base/errors.ts';
import { Bell, NANOS_PER_MS, type ClusterTime } from '../../harness/base/time.ts';
import type { Confirmation } from '../../harness/cluster/fault.ts';
import { eventually } from './confirm.ts';

/** Shortest time from one step to the next. */
const LEAST_MS = 1;

/** Repeats a step until it is stopped or a step fails. */
export class BackgroundLoop {
  readonly #time: ClusterTime;
  readonly #step: (loop: BackgroundLoop) => Promise<void>;
  readonly #bell = new Bell();
  /** Resolves when the latest call of `between`, or the latest step, is over. */
  #turn: Promise<void> = Promise.resolve();
  #running: Promise<void> | undefined;
  #failure: Confirmation | undefined;

  constructor(time: ClusterTime, step: (loop: BackgroundLoop) => Promise<void>) {
    this.#time = time;
    this.#step = step;
  }

  /** The error that ended the loop, as evidence against its fault. Undefined while there is none. */
  get failure(): Confirmation | undefined {
    return this.#failure;
  }

  /** Starts the loop. Later calls do nothing. */
  start(): Promise<void> {
    this.#running ??= this.#run();
    return Promise.resolve();
  }

  /** Waits. Returns early when the loop is stopped. */
  readonly pause = (ms: number): Promise<void> => this.#time.doze(ms, this.#bell);

  /** For a step: repeats the probe until it finds something. Undefined if time is up or the loop is stopped. */
  async poll<T>(limitMs: number, everyMs: number, probe: () => Promise<T | false>): Promise<T | undefined> {
    const deadline = this.#time.now() + Math.round(limitMs * NANOS_PER_MS);
    while (this.#time.now() < deadline && !this.#bell.aborted) {
      const found = await probe();
      if (found !== false) return found;
      await this.pause(everyMs);
    }
    return undefined;
  }

  /** Waits until the steps have made the condition true, or one has failed. False if time is up first. */
  waitUntil(limitMs: number, condition: () => boolean): Promise<boolean> {
    return eventually(this.#time, limitMs, () => Promise.resolve(condition() || this.#failure !== undefined));
  }

  /** Runs the work while the loop is held between two steps. */
  async between<T>(work: () => Promise<T>): Promise<T> {
    const before = this.#turn;
    const { promise, resolve: done } = Promise.withResolvers<undefined>();
    this.#turn = promise;
    await this.#time.until(before);
    try {
      return await work();
    } finally {
      done(undefined);
    }
  }

  async stop(): Promise<void> {
    this.#bell.ring();
    if (this.#running !== undefined) await this.#time.until(this.#running);
  }

  async #run(): Promise<void> {
    while (!this.#bell.aborted && this.#failure === undefined) {
      const begun = this.#time.now();
      await this.between(async () => {
        try {
          if (!this.#bell.aborted) await this.#step(this);
        } catch (error) {
          this.#failure = { confirmed: false, evidence: messageOf(error) };
        }
      });
      // A step that took no time would stop simulated time from advancing.
      if (this.#time.now() === begun) await this.pause(LEAST_MS);
    }
  }
}
