/**
 * A loop that a fault runs in the background while it is active. It uses the cluster's clock, so simulated runs stay
 * deterministic, and it never keeps a simulation alive by itself.
 */
import { messageOf } from '../../harness/base/errors.ts';
import { Bell, NANOS_PER_MS, type ClusterTime } from '../../harness/base/time.ts';
import type { Confirmation } from '../../harness/cluster/fault.ts';
import { eventually } from './confirm.ts';

const STEP_MS_MIN = 1;

export class BackgroundLoop {
  readonly #time: ClusterTime;
  readonly #step: (loop: BackgroundLoop) => Promise<void>;
  readonly #stopSignal = new Bell();
  /** A step and the work of `between` exclude each other. This resolves when the last one in the queue has ended. */
  #lockReleased: Promise<void> = Promise.resolve();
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

  start(): Promise<void> {
    this.#running ??= this.#run();
    return Promise.resolve();
  }

  /** Waits. Returns early when the loop is stopped. */
  readonly pause = (ms: number): Promise<void> => this.#time.doze(ms, this.#stopSignal);

  /** For a step: repeats the probe until it finds something. Undefined if time is up or the loop is stopped. */
  async poll<T>(limitMs: number, everyMs: number, probe: () => Promise<T | false>): Promise<T | undefined> {
    const deadline = this.#time.now() + Math.round(limitMs * NANOS_PER_MS);
    while (this.#time.now() < deadline && !this.#stopSignal.aborted) {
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
    const previousHolder = this.#lockReleased;
    const { promise, resolve: release } = Promise.withResolvers<undefined>();
    this.#lockReleased = promise;
    await this.#time.until(previousHolder);
    try {
      return await work();
    } finally {
      release(undefined);
    }
  }

  async stop(): Promise<void> {
    this.#stopSignal.ring();
    if (this.#running !== undefined) await this.#time.until(this.#running);
  }

  async #run(): Promise<void> {
    while (!this.#stopSignal.aborted && this.#failure === undefined) {
      const begun = this.#time.now();
      await this.between(async () => {
        try {
          if (!this.#stopSignal.aborted) await this.#step(this);
        } catch (error) {
          this.#failure = { confirmed: false, evidence: messageOf(error) };
        }
      });
      // A step that took no time would stop simulated time from advancing.
      if (this.#time.now() === begun) await this.pause(STEP_MS_MIN);
    }
  }
}
