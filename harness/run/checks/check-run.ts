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
import type { CheckContext } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import { PackedHistory, pack } from '../../history/formats/packed.ts';
import { releaseMemory } from '../../base/threads/memory.ts';
import { timerMs } from '../../base/time.ts';
import type { CheckResult, FaultRecord, Gap } from '../../store/results.ts';
import { TIMED_OUT } from '../../history/time-up.ts';
import { type CheckThread, startCheck } from './check-thread.ts';
import type { ClaimedPlan } from './early-violations.ts';
import { unfinishedResult } from './run-checker.ts';

export interface CheckRequest {
  /** The URL of the module whose default export is the target. A thread cannot receive functions, so it loads them. */
  readonly targetModule: string;
  /** The name of the target's variant, if any. */
  readonly variant?: string | undefined;
  /** The name of the workload, whose checkers run. */
  readonly workload: string;
  /** The URL of a module that exports `standardCheckers`, which run with every workload. */
  readonly standardModule: string;
  /** With the plan, a violation counts if it precedes the faults that a claim does not cover (early-violations.ts). */
  readonly plan?: ClaimedPlan;
  readonly history: History | PackedHistory;
  readonly logs: CheckContext['logs'];
  /** Milliseconds since the epoch at time 0 of the history, if the test began. */
  readonly startedMs?: number | undefined;
  /** The names of the target's invariants that were tested during the run. */
  readonly watched?: CheckContext['watched'];
  /** The outcomes in the history that contradict what the client has really sent and received. */
  readonly misreports?: CheckContext['misreports'];
  readonly faults?: readonly FaultRecord[];
  /** The names of the failures that the user has listed as known (known-failures.ts). */
  readonly known?: readonly string[] | undefined;
  /** The parts of the run's record that are incomplete. A verdict that may be due to a gap becomes `unknown`. */
  readonly gaps?: readonly Gap[];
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
  const { promise: ended, resolve: end } = Promise.withResolvers<string>();
  releaseMemory(request.history);
  const session = new CheckSession(request, end);
  const { timeoutMs } = request;
  const deadline = setTimeout(end, timerMs(timeoutMs), `${TIMED_OUT} after ${timeoutMs / 1000} s`);
  const interrupt = (): void =>
    end('interrupted before the check finished; `splitbrain check` can check what was recorded');
  signal?.addEventListener('abort', interrupt);
  const whyEnded = await ended;
  clearTimeout(deadline);
  signal?.removeEventListener('abort', interrupt);
  return session.close(whyEnded);
}

/** The threads that check one run, and their results so far. */
class CheckSession {
  readonly #targetModule: string;
  readonly #serializedRequest: Uint8Array;
  readonly #historyBlocks: readonly Uint8Array[];
  readonly #timeoutMs: number;
  readonly #onEnd: (why: string) => void;
  readonly #beganMs = performance.now();
  readonly #threads = new Set<CheckThread>();
  /** The outcome of each finished checker, by its name. */
  readonly #outcomes = new Map<string, CheckResult | 'does not apply'>();
  /** The names of all checkers, in order. It has only a placeholder until a thread has loaded the target. */
  #checkerNames: readonly string[] = [ALL_CHECKERS];
  /** The index in `#checkerNames` of the first checker that has not begun. */
  #nextCheckerIndex = 0;
  /** The only thread that may begin further checkers. An older thread only finishes its slow checker. */
  #newestThread: CheckThread | undefined;
  #handoverTimer: NodeJS.Timeout | undefined;

  /** Starts the first thread. Calls `onEnd` with the reason when no further result can come. */
  constructor({ history, ...request }: CheckRequest, onEnd: (why: string) => void) {
    const blocks = history instanceof PackedHistory ? history.pack() : pack(history);
    this.#historyBlocks = blocks.map(({ bytes }) => bytes);
    const blockSizes = this.#historyBlocks.map(({ length }) => length);
    const packedRequest: PackedRequest = { ...request, blockSizes, entryCount: history.length };
    this.#serializedRequest = serialize(packedRequest);
    this.#targetModule = request.targetModule;
    this.#timeoutMs = request.timeoutMs;
    this.#onEnd = onEnd;
    this.#startThread();
  }

  /** Releases all threads, and returns the results. A checker that has not finished is `unknown` because of `why`. */
  close(why: string): CheckResult[] {
    clearTimeout(this.#handoverTimer);
    for (const thread of this.#threads) thread.release();
    return this.#checkerNames.flatMap((name) => {
      const outcome = this.#outcomes.get(name);
      if (outcome === 'does not apply') return [];
      return outcome ?? unfinishedResult(name, why, this.#elapsedMs);
    });
  }

  get #elapsedMs(): number {
    return performance.now() - this.#beganMs;
  }

  /** At least 1, so that a thread which starts at the deadline still gets a valid time limit. */
  get #remainingMs(): number {
    return Math.max(1, this.#timeoutMs - this.#elapsedMs);
  }

  /** Starts a thread for the checkers that have not begun, if there are any. */
  #startThread(): void {
    clearTimeout(this.#handoverTimer);
    if (this.#nextCheckerIndex >= this.#checkerNames.length) return;
    let currentChecker: string | undefined;
    const thread = startCheck({
      targetModule: this.#targetModule,
      work: {
        request: this.#serializedRequest,
        firstCheckerIndex: this.#nextCheckerIndex,
        timeoutMs: this.#remainingMs * CHECKER_TIME_SHARE,
      },
      historyBlocks: this.#historyBlocks,
      onMessage: (message) => {
        switch (message.kind) {
          case 'plan':
            this.#checkerNames = message.checkers;
            break;
          case 'begun':
            if (thread === this.#newestThread) {
              currentChecker = message.checker;
              this.#nextCheckerIndex++;
              this.#scheduleHandover();
            } else {
              // The thread has finished its slow checker, and has begun one that a newer thread has taken over.
              this.#dropThread(thread, { why: 'the check could not begin' });
            }
            break;
          case 'result':
            this.#addOutcome(message.checker, message.result ?? 'does not apply');
        }
      },
      onEnded: (why) => this.#dropThread(thread, { why: `the check ended early: ${why}`, currentChecker }),
    });
    this.#threads.add(thread);
    this.#newestThread = thread;
  }

  #scheduleHandover(): void {
    clearTimeout(this.#handoverTimer);
    const delayMs = Math.min(HANDOVER_MS_MAX, this.#remainingMs * HANDOVER_TIME_SHARE);
    this.#handoverTimer = setTimeout(() => this.#startThread(), delayMs);
  }

  /** Keeps only a checker's first outcome, because its thread may still die after it has sent the result. */
  #addOutcome(checker: string, outcome: CheckResult | 'does not apply'): void {
    if (!this.#outcomes.has(checker)) this.#outcomes.set(checker, outcome);
    if (this.#outcomes.size === this.#checkerNames.length) this.#onEnd('all checkers have finished');
  }

  /**
   * Releases a thread that has died or is not needed any more. If the thread has died in `currentChecker`, that checker
   * is `unknown`, and a new thread takes over. A thread that died before its first checker is not replaced, because
   * the next thread would fail in the same way.
   */
  #dropThread(
    thread: CheckThread,
    { why, currentChecker }: { readonly why: string; readonly currentChecker?: string | undefined },
  ): void {
    thread.release();
    this.#threads.delete(thread);
    if (currentChecker !== undefined) {
      this.#addOutcome(currentChecker, unfinishedResult(currentChecker, why, this.#elapsedMs));
      if (thread === this.#newestThread) this.#startThread();
    }
    if (this.#threads.size === 0) this.#onEnd(why);
  }
}
