/**
 * Searches the parts of a history within one time limit. The calling thread begins alone, with the smallest part,
 * because most histories are decided faster than a thread starts. After about two seconds, worker threads take over.
 *
 * Parts get time slices in rounds, so that a hard part cannot starve the easy ones. Once a part has failed, the round
 * is the last. A slice is a number of steps, so the same parts are decided on any machine. Each slice starts the search
 * again, which costs little because slices grow eightfold.
 */
import { availableParallelism } from 'node:os';
import type { LoadedModel } from '../models/load.ts';
import { absoluteNow, Deadline } from './deadline.ts';
import { orderBy } from './monitors/order.ts';
import {
  emptyOutcome,
  searchPart,
  type PartOutcome,
  type PartSettings,
  type TimeSlice,
} from './part-search.ts';
import { sizeOf, type Part } from './split.ts';
import { searchInWorkers, type PoolRequest } from './worker-pool.ts';
import { TIMED_OUT } from '../../harness/history/time-up.ts';

/** Steps of a part's first time slice, which take some tenths of a second at most. */
const FIRST_SLICE = 1 << 18;
const SLICE_GROWTH = 8;
/**
 * How long the calling thread searches alone: in total (LOCAL_MS), and on one part (LOCAL_PART_MS). The limits are
 * generous, so that a busy machine does not start workers for short histories.
 */
const LOCAL_MS = 2_500;
const LOCAL_PART_MS = 2_000;
/** A monitor decides a part of this size faster than it is sent to a worker, so its time does not count in LOCAL_MS. */
const TRIVIAL_CALLS = 1000;
/** Smallest remaining time in which starting threads is worthwhile. */
const THREAD_MS_MIN = 50;
const SKIPPED_WHY = 'this key was skipped, because another key is not linearizable';
/** A thread that does not stop by itself is terminated after this further fraction of the time limit. */
const GRACE_FRACTION = 0.05;
const GRACE_MS_MIN = 25;

export interface Progress {
  /** The number of parts in the history. Usually each key is one part. */
  readonly parts: number;
  /** The number of parts that have a verdict so far. */
  readonly decided: number;
  /** The number of parts that were found not to be linearizable. */
  readonly invalid: number;
}

export interface PartsRequest {
  readonly loaded: LoadedModel;
  readonly settings: PartSettings;
  readonly timeoutMs: number;
  /** Largest number of worker threads. The calling thread does not count, because it only waits for them. */
  readonly threads: number | undefined;
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

class PartsSearch {
  readonly #parts: readonly Part[];
  readonly #request: PartsRequest;
  readonly #deadline: Deadline;
  readonly #outcomes: PartOutcome[];
  /** The time until which the calling thread searches without workers. */
  #localDeadline = absoluteNow() + LOCAL_MS;
  #decided = 0;
  #invalid = 0;

  constructor(parts: readonly Part[], request: PartsRequest) {
    this.#parts = parts;
    this.#request = request;
    this.#deadline = Deadline.at(absoluteNow() + request.timeoutMs);
    const notReached = emptyOutcome(`${TIMED_OUT} before it reached this key`, 'deadline');
    this.#outcomes = parts.map(() => notReached);
  }

  async run(): Promise<readonly PartOutcome[]> {
    const sizes = new Int32Array(this.#parts.map((part) => sizeOf(part).length));
    let waiting = [...orderBy(sizes)];
    for (let slice = FIRST_SLICE; waiting.length > 0; slice *= SLICE_GROWTH) {
      // A single part need not share the time with others.
      await this.#searchAll(waiting, waiting.length === 1 ? Infinity : slice);
      if (this.#invalid > 0 || !this.#hasTimeLeft) break;
      waiting = waiting.filter((partIndex) => this.#outcomes[partIndex].limit === 'steps');
    }
    if (this.#invalid === 0) return this.#outcomes;
    return this.#outcomes.map((outcome) =>
      outcome.limit === 'steps' || outcome.limit === 'deadline' ? { ...outcome, why: SKIPPED_WHY } : outcome,
    );
  }

  /** Gives each part a time slice of this many steps. */
  async #searchAll(partIndices: readonly number[], steps: number): Promise<void> {
    const { reference } = this.#request.loaded;
    // A model that was given as a value cannot be sent to a worker.
    if (reference === undefined) {
      for (const partIndex of partIndices)
        this.#searchLocally(partIndex, { steps, remainingMs: () => this.#deadline.remainingMs });
      return;
    }
    // A string names a built-in model. A user's module may never return, so it runs only in workers.
    const isBuiltIn = typeof reference === 'string';
    const forWorkers: number[] = [];
    for (const partIndex of partIndices) {
      const isDone = isBuiltIn && this.#tryLocally(partIndex, steps);
      if (!isDone) forWorkers.push(partIndex);
    }
    if (forWorkers.length > 0 && this.#hasTimeLeft) await this.#searchInWorkers(forWorkers, steps, reference);
  }

  #searchInWorkers(
    forWorkers: readonly number[],
    steps: number,
    reference: PoolRequest['reference'],
  ): Promise<void> {
    return searchInWorkers({
      reference,
      settings: this.#request.settings,
      threads: this.#request.threads ?? availableParallelism(),
      parts: forWorkers.map((partIndex) => this.#parts[partIndex]),
      steps,
      deadline: this.#deadline,
      graceMs: Math.max(GRACE_MS_MIN, GRACE_FRACTION * this.#request.timeoutMs),
      onOutcome: (place, outcome) => this.#record(forWorkers[place], outcome),
    });
  }

  /** Tries the part's time slice in the calling thread. False if that thread's time ran out first. */
  #tryLocally(partIndex: number, steps: number): boolean {
    const begun = absoluteNow();
    const end = Math.min(this.#localDeadline, begun + LOCAL_PART_MS, this.#deadline.moment);
    const remainingMs = (): number => end - absoluteNow();
    if (this.#searchLocally(partIndex, { steps, remainingMs }) === 'deadline') return false;
    const { valid, configurations } = this.#outcomes[partIndex];
    const isPassedByMonitor = valid === true && configurations === 0;
    const isTrivial = isPassedByMonitor && sizeOf(this.#parts[partIndex]).length <= TRIVIAL_CALLS;
    if (isTrivial) this.#localDeadline += absoluteNow() - begun;
    return true;
  }

  /** Returns the limit that ended the search, if any. */
  #searchLocally(partIndex: number, slice: TimeSlice): PartOutcome['limit'] {
    const { loaded, settings } = this.#request;
    if (slice.remainingMs() < 0) return 'deadline';
    const part = this.#parts[partIndex];
    const outcome = searchPart(part, loaded.model, settings, () => this.#deadline.remainingMs, slice);
    // If time ran out, a worker starts this part again. Drop the outcome, because it depends on this thread's speed.
    const goesToWorker = outcome.limit === 'deadline' && this.#hasTimeLeft;
    if (!goesToWorker) this.#record(partIndex, outcome);
    return outcome.limit;
  }

  #record(partIndex: number, outcome: PartOutcome): void {
    const earlier = this.#outcomes[partIndex];
    // If a later slice ended early, the longer order of the earlier slice stays as the evidence.
    const isOrderShorter = outcome.valid === 'unknown' && outcome.order.length < earlier.order.length;
    const { limit, why = '' } = outcome;
    this.#outcomes[partIndex] = isOrderShorter ? { ...earlier, limit, why } : outcome;
    if (outcome.valid === 'unknown') return;
    this.#decided++;
    if (!outcome.valid) this.#invalid++;
    this.#request.onProgress?.({ parts: this.#parts.length, decided: this.#decided, invalid: this.#invalid });
  }

  get #hasTimeLeft(): boolean {
    return this.#deadline.remainingMs > THREAD_MS_MIN;
  }
}

/** Searches every part. The outcomes are in the order of the parts. */
export function searchParts(parts: readonly Part[], request: PartsRequest): Promise<readonly PartOutcome[]> {
  return new PartsSearch(parts, request).run();
}
