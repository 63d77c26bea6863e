/**
 * libuv's thread pool, for the asynchronous file calls of one process. Calls start in order, but those that run at once
 * take effect in any order. A call takes effect either when it starts or when it ends, so it costs only one event.
 */
import { AsyncResource } from 'node:async_hooks';
import type { Random } from '../../../base/random.ts';
import type { Host } from '../../guard/host.ts';
import { completeLater } from '../timers.ts';

const DEFAULT_THREADS = 4;
const EFFECT_AT_START_CHANCE = 0.4;
/** Durations are multiples of this, because a host keeps an entry for each distinct delay. */
const STEP_MS = 0.01;
/** Most calls only touch the page cache. Some wait for the journal, or for a CPU. */
const MEAN_STEPS = { usual: 5, slow: 200 };
const SLOW_CHANCE = 0.05;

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
  /** The functions that start the calls which are waiting for a free thread. */
  readonly #queue = new Set<() => void>();
  readonly #pending = new Set<FileCall>();
  #poolSize: number | undefined;
  #activeCalls = 0;

  /** @param readSize reads `UV_THREADPOOL_SIZE`. As in libuv, that happens at the first call. */
  constructor(host: Host, findRandom: () => Random, readSize: () => string | undefined) {
    this.#host = host;
    this.#findRandom = findRandom;
    this.#readSize = readSize;
  }

  submit(call: FileCall): void {
    this.#poolSize ??= Math.max(1, Number(this.#readSize() ?? DEFAULT_THREADS) || 0);
    this.#pending.add(call);
    this.#activeCalls++;
    if (this.#activeCalls <= this.#poolSize) this.#start(call);
    else this.#queue.add(AsyncResource.bind(() => this.#start(call)));
  }

  /** A process that exits waits for its threads. One that is killed does not. */
  join(): void {
    for (const call of this.#pending) this.#takeEffect(call);
  }

  #start(call: FileCall): void {
    const random = this.#findRandom();
    const meanSteps = random.chance(SLOW_CHANCE) ? MEAN_STEPS.slow : MEAN_STEPS.usual;
    const steps = 1 + Math.floor(random.exponential(meanSteps));
    if (random.chance(EFFECT_AT_START_CHANCE)) this.#takeEffect(call);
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
    this.#activeCalls--;
    if (next === undefined) return;
    this.#queue.delete(next);
    next();
  };
}
