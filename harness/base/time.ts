/**
 * Clocks and waiting. A test measures time on one monotonic clock that starts with it. The engine gets its clock from
 * the cluster's runtime, because the simulator has virtual time.
 */
import { performance } from 'node:perf_hooks';

export const NANOS_PER_MS = 1e6;
export const NANOS_PER_SECOND = 1e9;

/** Shortens a delay to the 24 days that `setTimeout` supports. A longer one would fire at once. */
export const timerMs = (ms: number): number => Math.min(ms, 2 ** 31 - 1);

/** A signal that can end a wait early: an AbortSignal or a `Bell`. */
export interface Interruption {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void, options?: { readonly once: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/**
 * A one-shot signal that ends waits early: an AbortController without events. Each operation waits twice, and nearly
 * every wait ends early, so events would take 3% of the time of a simulated run.
 */
export class Bell implements Interruption {
  aborted = false;
  /** A list, because most bells have one listener and are used for a single wait. */
  #listeners: (() => void)[] = [];

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.push(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    const place = this.#listeners.indexOf(listener);
    if (place >= 0) this.#listeners.splice(place, 1);
  }

  /** Ends all current and all later waits. */
  ring(): void {
    if (this.aborted) return;
    this.aborted = true;
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const listener of listeners) listener();
  }
}

/** Calls the listener at once if the signal has aborted already. */
export function whenAborted(signal: Interruption, listener: () => void): void {
  if (signal.aborted) listener();
  else signal.addEventListener('abort', listener);
}

export interface Time {
  /** The whole nanoseconds since this clock was created. */
  now(): number;
  /** The wall-clock time in milliseconds since the epoch. Use it to compare this clock with the nodes' logs. */
  wall(): number;
  /**
   * Resolves after this many milliseconds, or as soon as the signal aborts. Never rejects. With 0, resolves after
   * everything else that is due now.
   */
  sleep(ms: number, signal?: Interruption): Promise<void>;
}

/** A cluster's clock. Simulated time advances only while a caller waits for it. */
export interface ClusterTime extends Time {
  /** Like `sleep`, but does not advance simulated time. Use it for background work, such as a repeating fault. */
  doze(ms: number, signal?: Interruption): Promise<void>;
  /** Advances simulated time until the promise settles. Use it to wait for work that calls `doze`. */
  until<T>(work: Promise<T>): Promise<T>;
}

export function realTime(): ClusterTime {
  const start = performance.now();
  return {
    now: () => Math.round((performance.now() - start) * NANOS_PER_MS),
    wall: () => Date.now(),
    sleep,
    doze: sleep,
    until: (work) => work,
  };
}

/** The same clock, counted from now. */
export function fromNow(time: Time): Time {
  const start = time.now();
  return {
    now: () => time.now() - start,
    wall: () => time.wall(),
    sleep: (ms, signal) => time.sleep(ms, signal),
  };
}

/** Calls `run` after at least this many milliseconds of real time. Returns a function that cancels the timer. */
export function startTimer(ms: number, run: () => void): () => void {
  const deadline = performance.now() + ms;
  const check = (): void => {
    const remainingMs = deadline - performance.now();
    // setTimeout uses a coarser clock in whole milliseconds and can fire early. In that case, wait again.
    if (remainingMs > 0) timer = setTimeout(check, timerMs(Math.ceil(remainingMs)));
    else run();
  };
  let timer = setTimeout(check, timerMs(ms));
  return () => clearTimeout(timer);
}

export function sleep(ms: number, signal?: Interruption): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) {
      resolve();
      return;
    }
    if (ms <= 0) {
      setImmediate(resolve);
      return;
    }
    const done = (): void => {
      cancel();
      signal?.removeEventListener('abort', done);
      resolve();
    };
    const cancel = startTimer(ms, done);
    signal?.addEventListener('abort', done, { once: true });
  });
}

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/**
 * Parses a duration such as `250ms`, `30s`, `2m` or `1h` into milliseconds. A bare number means seconds. Returns
 * undefined for any other text.
 */
export function parseDuration(text: string): number | undefined {
  const match: (string | undefined)[] | null = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(text.trim());
  if (match === null) return undefined;
  const [, amount, unit = 's'] = match;
  return Number(amount) * UNITS[unit];
}

/** Formats milliseconds for people: `250 ms`, `3.2 s`, `2 m 05 s`. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)} m ${String(seconds % 60).padStart(2, '0')} s`;
}
