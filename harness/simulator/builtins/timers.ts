/** Replaces Node's timers with events of their host, and lets other replacements complete their work in an event. */
import { AsyncResource } from 'node:async_hooks';
import timers, { type TimerOptions } from 'node:timers';
import promises from 'node:timers/promises';
import { currentHost, type Host, perHost } from '../guard/host.ts';
import { type AnyFunction, define, replace } from './replace.ts';

/** One iteration of the event loop. If it took no time, a program that polls would stop the clock. */
const ITERATION_MS = 0.02;
const DELAY_MS_MAX = 2 ** 31 - 1;

/** The timers that a program has converted to numbers. These numbers begin far above those of real timers. */
const getNumberedTimers = perHost(() => ({ last: 2 ** 30, timers: new Map<number, Timeout>() }));

class Timeout {
  readonly #host: Host;
  readonly #ms: number;
  readonly #run: (timer: Timeout) => void;
  readonly #repeats: boolean;
  readonly #context = new AsyncResource('SimulatedTimer');
  #cancel: (() => void) | undefined;
  #hasRef = true;
  #isClosed = false;
  #number: number | undefined;

  constructor(host: Host, ms: number, run: (timer: Timeout) => void, repeats = false) {
    this.#host = host;
    this.#ms = ms;
    this.#run = run;
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    if (this.#isClosed) return this;
    this.#cancel?.();
    this.#cancel = this.#host.after(this.#ms, () => this.#fire());
    return this.#updateRegistration();
  }

  close(): this {
    this.#isClosed = true;
    this.#cancel?.();
    this.#cancel = undefined;
    return this.#updateRegistration();
  }

  ref(): this {
    this.#hasRef = true;
    return this.#updateRegistration();
  }

  unref(): this {
    this.#hasRef = false;
    return this.#updateRegistration();
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    this.#number ??= ++getNumberedTimers(this.#host).last;
    this.#updateRegistration();
    return this.#number;
  }

  #fire(): void {
    this.#cancel = undefined;
    try {
      this.#context.runInAsyncScope(this.#run, undefined, this);
    } finally {
      if (this.#repeats) this.refresh();
      else this.#updateRegistration();
    }
  }

  #updateRegistration(): this {
    const isPending = this.#cancel !== undefined;
    if (isPending && this.#hasRef) this.#host.handles.add(this);
    else this.#host.handles.delete(this);
    if (this.#number === undefined) return this;
    if (isPending) getNumberedTimers(this.#host).timers.set(this.#number, this);
    else getNumberedTimers(this.#host).timers.delete(this.#number);
    return this;
  }
}

/** Completes a request in an event of its own. The process stays alive until then. */
export function completeLater(host: Host, complete: () => void, ms = ITERATION_MS): void {
  const arrive = (): void => {
    host.handles.delete(arrive);
    complete();
  };
  host.handles.add(arrive);
  host.after(ms, arrive, 'io');
}

/** Does the work at once, and calls back in an event. As in Node.js, an invalid argument throws instead. */
export function callBackLater(host: Host, callback: unknown, work: () => unknown): void {
  let outcome: unknown[];
  try {
    const result = work();
    outcome = result === undefined ? [null] : [null, result];
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) throw error;
    outcome = [error];
  }
  completeLater(host, () => (callback as AnyFunction)(...outcome));
}

/** Does the work at once, and settles in an event. */
export function settleLater(host: Host, work: () => unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const settle = (error: Error | null, result: unknown): void => (error ? reject(error) : resolve(result));
    callBackLater(host, settle, work);
  });
}

export function createAbortError(signal: AbortSignal | undefined): Error {
  const error = new Error('The operation was aborted', { cause: signal?.reason });
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' });
}

function toDelay(given: unknown): number {
  const ms = Number(given);
  return ms >= 1 && ms <= DELAY_MS_MAX ? Math.trunc(ms) : 1;
}

function sleep(host: Host, ms: number, value?: unknown, options: unknown = {}): Promise<unknown> {
  const { signal, ref } = options as TimerOptions;
  return new Promise((resolve, reject) => {
    const timer = new Timeout(host, ms, () => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
    const abort = (): void => {
      timer.close();
      reject(createAbortError(signal));
    };
    if (ref === false) timer.unref();
    if (signal?.aborted === true) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

async function* tick(host: Host, ms: number, value: unknown, options: unknown): AsyncGenerator {
  for (let due = host.monotonic() + ms; ; due += ms)
    yield await sleep(host, Math.max(due - host.monotonic(), 0), value, options);
}

function replaceTimerFunctions(holder: object, kind: string): void {
  replace(holder, `set${kind}`, (host, [callback, ...args], _, real) => {
    // Throws Node's own error.
    if (typeof callback !== 'function') return real(callback);
    const ms = kind === 'Immediate' ? ITERATION_MS : toDelay(args.shift());
    return new Timeout(host, ms, (timer) => void Reflect.apply(callback, timer, args), kind === 'Interval');
  });
  const clearReal = Reflect.get(holder, `clear${kind}`) as AnyFunction;
  // This also works without a host, because the harness clears both real and simulated timers from anywhere.
  const clear = (given: unknown): void => {
    const host = typeof given === 'number' || typeof given === 'string' ? currentHost() : undefined;
    const timer = host === undefined ? given : getNumberedTimers(host).timers.get(Number(given));
    if (timer instanceof Timeout) timer.close();
    else clearReal(timer);
  };
  define(holder, `clear${kind}`, { value: clear, writable: true });
}

export function replaceTimers(): void {
  for (const holder of [globalThis, timers])
    for (const kind of ['Timeout', 'Interval', 'Immediate']) replaceTimerFunctions(holder, kind);
  replace(promises, 'setTimeout', (host, [ms, value, options]) => sleep(host, toDelay(ms), value, options));
  replace(promises, 'setInterval', (host, [ms, value, options]) => tick(host, toDelay(ms), value, options));
  replace(promises, 'setImmediate', (host, [value, options]) => sleep(host, ITERATION_MS, value, options));
  replace(promises.scheduler, 'wait', (host, [ms, options]) => sleep(host, toDelay(ms), undefined, options));
  replace(promises.scheduler, 'yield', (host) => sleep(host, ITERATION_MS));
  replace(AbortSignal, 'timeout', (host, [ms], _, real) => {
    if (!Number.isInteger(ms) || Number(ms) < 0) return real(ms);
    const controller = new AbortController();
    new Timeout(host, toDelay(ms), () => {
      controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
    }).unref();
    return controller.signal;
  });
}
