/**
 * libuv's thread pool, for the asynchronous file calls of one process. Calls start in order, but those that run at once
 * take effect in any order. A call takes effect either when it starts or when it ends, so it costs only one event.
 */
import { AsyncResource } from 'node:async_hooks';
import type { Random } from '../../../base/random.ts';
import type { Host } from '../../guard/host.ts';
import { completeLater } from '../timers.ts';

const THREADS = 4;
const TAKES_EFFECT_AT_START = 0.4;
/** Times are multiples of this, because a host remembers each delay that it has seen. */
const STEP_MS = 0.01;
/** Most calls only touch the page cache. Some wait for the journal, or for a CPU. */
const MEAN_STEPS = { usual: 5, slow: 200 };
const SLOW = 0.05;

export interface FileCall {
  /** Must not throw. */
  takeEffect(): void;
  /** Must call `release` when the call needs its thread no more, which is before its callback runs. */
  complete(release: () => void): void;
}

export class FileThreads {
  readonly #host: Host;
  readonly #findRandom: () => Random;
  readonly #readSize: () => string | undefined;
  /** Each starts a call that has found no free thread. */
  readonly #queue = new Set<() => void>();
  /** The calls that have not taken effect. */
  readonly #pending = new Set<FileCall>();
  #size: number | undefined;
  /** The calls that run or wait. */
  #calls = 0;

  /** @param readSize reads `UV_THREADPOOL_SIZE`, which counts when the first call is made */
  constructor(host: Host, findRandom: () => Random, readSize: () => string | undefined) {
    this.#host = host;
    this.#findRandom = findRandom;
    this.#readSize = readSize;
  }

  submit(call: FileCall): void {
    this.#size ??= Math.max(1, Number(this.#readSize() ?? THREADS) || 0);
    this.#pending.add(call);
    if (this.#calls++ < this.#size) this.#start(call);
    else this.#queue.add(AsyncResource.bind(() => this.#start(call)));
  }

  /** A process that exits waits for its threads. One that is killed does not. */
  join(): void {
    for (const call of this.#pending) this.#takeEffect(call);
  }

  #start(call: FileCall): void {
    const random = this.#findRandom();
    const steps =
      1 + Math.floor(random.exponential(random.chance(SLOW) ? MEAN_STEPS.slow : MEAN_STEPS.usual));
    if (random.chance(TAKES_EFFECT_AT_START)) this.#takeEffect(call);
    const end = (): void => {
      this.#takeEffect(call);
      call.complete(this.#release);
    };
    completeLater(this.#host, end, steps * STEP_MS);
  }

  #takeEffect(call: FileCall): void {
    if (this.#pending.delete(call)) call.takeEffect();
  }

  readonly #release = (): void => {
    const next = this.#queue.values().next().value;
    this.#calls--;
    if (next !== undefined && this.#queue.delete(next)) next();
  };
}
