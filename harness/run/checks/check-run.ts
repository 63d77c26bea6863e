/**
 * Runs all checkers on a run's history, in another process. A checker is a function that reads the history and returns
 * a verdict: pass, fail or `unknown`. Users write checkers too, so a checker may hang or exhaust its memory. Neither
 * may count as a pass, or take the run's report down.
 *
 * So the checkers work in a thread (check-thread.ts, check-worker.ts) that is ended from outside at the deadline. Every
 * unfinished check is then `unknown`. The thread has a process of its own, because V8 aborts the whole process if one
 * large allocation overflows a heap.
 *
 * Usually one thread runs all checkers in order. But a bad checker must not hide the violation that a later checker
 * would find. So when a checker kills its thread or takes long, there is a *handover*: a new thread goes on with the
 * later checkers. The slow checker keeps running in its old thread until the deadline.
 */
import { serialize } from 'node:v8';
import type { History } from '../../history/operation.ts';
import { PackedHistory, pack } from '../../history/formats/packed.ts';
import { releaseMemory } from '../../base/threads/memory.ts';
import { timerMs } from '../../base/time.ts';
import type { CheckResult } from '../../store/results.ts';
import { TIMED_OUT } from '../../history/time-up.ts';
import { type CheckMessage, CheckThread } from './check-thread.ts';
import type { RecordedRun } from './recorded-run.ts';
import { unfinishedResult } from './run-checker.ts';

export interface CheckRequest extends Omit<RecordedRun, 'history'> {
  readonly history: History | PackedHistory;
  /** The URL of the module whose default export is the target. A thread cannot receive functions, so it loads them. */
  readonly targetModule: string;
  /** The name of the workload, whose checkers run. */
  readonly workload: string;
  /** The URL of a module that exports `standardCheckers`, which run with every workload. */
  readonly standardModule: string;
  /** The time limit for all checks together. */
  readonly timeoutMs: number;
}

/** A request as the thread receives it. The history follows as the thread's input, in blocks of these byte sizes. */
export interface PackedRequest extends Omit<CheckRequest, 'history'> {
  readonly blockSizes: readonly number[];
  readonly entryCount: number;
}

/** The default time limit for all checks of a run together. */
export const CHECK_LIMIT_MS = 120_000;
/** The name of the placeholder result that stands for all checks if none has begun. */
export const ALL_CHECKERS = 'checkers';
/** Checkers are asked to stop by themselves after this share of the time. The rest is for sending their findings. */
const CHECKER_TIME_SHARE = 0.9;
/** After a checker has used this share of the remaining time, a new thread takes over the checkers after it. */
const HANDOVER_TIME_SHARE = 0.25;
/** The handover comes no later than this, so that a generous time limit does not delay the later checkers. */
const HANDOVER_MS_MAX = 30_000;

/**
 * Returns the result of every checker that applies, in order. Never rejects because of a checker. If `signal` aborts,
 * the unfinished checks are `unknown`.
 */
export async function checkRun(request: CheckRequest, signal?: AbortSignal): Promise<CheckResult[]> {
  releaseMemory(request.history);
  const session = new CheckSession(request);
  const { timeoutMs } = request;
  const deadline = setTimeout(session.end, timerMs(timeoutMs), `${TIMED_OUT} after ${timeoutMs / 1000} s`);
  const interrupt = (): void =>
    session.end('interrupted before the check finished; `splitbrain check` can check what was recorded');
  signal?.addEventListener('abort', interrupt);
  const results = await session.checkFrom(0, [ALL_CHECKERS]);
  clearTimeout(deadline);
  signal?.removeEventListener('abort', interrupt);
  return results;
}

/** What the threads that check one run have in common. */
class CheckSession {
  readonly #request: CheckRequest;
  readonly #serializedRequest: Uint8Array;
  readonly #historyBlocks: readonly Uint8Array[];
  readonly #beganMs = performance.now();
  readonly #ended = Promise.withResolvers<undefined>();
  #whyEnded: string | undefined;

  constructor(request: CheckRequest) {
    const { history, ...rest } = request;
    const blocks = history instanceof PackedHistory ? history.pack() : pack(history);
    this.#historyBlocks = blocks.map(({ bytes }) => bytes);
    const blockSizes = this.#historyBlocks.map(({ length }) => length);
    const packedRequest: PackedRequest = { ...rest, blockSizes, entryCount: history.length };
    this.#serializedRequest = serialize(packedRequest);
    this.#request = request;
  }

  /** Gives up on all checks that have not finished. */
  readonly end = (why: string): void => {
    this.#whyEnded ??= why;
    this.#ended.resolve(undefined);
  };

  /**
   * Starts a thread, and returns the results of all checkers from this index on.
   *
   * @param names the names of those checkers, or a placeholder as long as no thread has loaded the target
   */
  async checkFrom(firstCheckerIndex: number, names: readonly string[]): Promise<CheckResult[]> {
    if (names.length === 0 || this.#whyEnded !== undefined) return names.map((name) => this.#giveUp(name));
    const timeoutMs = this.#remainingMs * CHECKER_TIME_SHARE;
    const work = { request: this.#serializedRequest, firstCheckerIndex, timeoutMs };
    const thread = new CheckThread(this.#request.targetModule, work, this.#historyBlocks);
    const receive = (): Promise<CheckMessage | undefined> =>
      Promise.race([thread.receive(), this.#ended.promise]);

    const plan = await receive();
    if (plan?.kind !== 'plan') {
      // The thread is not replaced, because the next thread would fail in the same way.
      thread.release();
      return names.map((name) => this.#giveUp(name, plan));
    }
    const results: CheckResult[] = [];
    let handover: Promise<CheckResult[]> | undefined;
    for (const [offset, name] of plan.checkers.entries()) {
      const handOver = (): void => {
        handover ??= this.checkFrom(firstCheckerIndex + offset + 1, plan.checkers.slice(offset + 1));
      };
      const timer = setTimeout(handOver, Math.min(HANDOVER_MS_MAX, this.#remainingMs * HANDOVER_TIME_SHARE));
      const message = await receive();
      clearTimeout(timer);
      if (message?.kind !== 'result') {
        results.push(this.#giveUp(name, message));
        handOver();
      } else if (message.result !== undefined) results.push(message.result);
      if (handover !== undefined) break;
    }
    thread.release();
    return [...results, ...((await handover) ?? [])];
  }

  /** At least 1, so that a thread which starts at the deadline still gets a valid time limit. */
  get #remainingMs(): number {
    return Math.max(1, this.#request.timeoutMs - (performance.now() - this.#beganMs));
  }

  /** The `unknown` result of a checker whose thread has crashed, or that has not finished when the session ends. */
  #giveUp(checker: string, message?: CheckMessage): CheckResult {
    const why = message?.kind === 'crashed' ? `the check ended early: ${message.why}` : this.#whyEnded;
    return unfinishedResult(checker, why ?? 'the check could not begin', performance.now() - this.#beganMs);
  }
}
