/**
 * Runs all checkers on a run's history. A user's checker may hang or exhaust its memory, and neither may count as a
 * pass or take the run's report down. So the checkers work in a thread (check-worker.ts) that is ended at the deadline,
 * and each unfinished check is `unknown`. The thread has a process of its own, because V8 aborts the whole process if
 * one large allocation overflows a heap.
 *
 * Usually one thread runs all checkers in order. But a bad checker must not hide the violation that a later checker
 * would find. So when a checker kills its thread or takes long, there is a *handover*: a new thread goes on with the
 * later checkers. The slow checker keeps running in its old thread until the deadline.
 *
 * Starting a process costs more than checking a short run. So a process that has finished cleanly is kept, and checks
 * the next run of the same target. It loads the user's files again for each run, so their variables do not carry over.
 */
import { serialize } from 'node:v8';
import { PackedHistory, pack } from '../../history/formats/packed.ts';
import { sum } from '../../base/collections.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, releaseMemory } from '../../base/threads/memory.ts';
import { timerMs } from '../../base/time.ts';
import { LIMITS } from '../../base/limits.ts';
import type { CheckResult } from '../../store/results.ts';
import { TIMED_OUT } from '../../history/time-up.ts';
import type { CheckMessage, CheckRequest, CheckWork, PackedRequest } from './check-worker.ts';
import { downgradeExpectedErrors } from './expected-errors.ts';
import { unfinishedResult } from './run-checker.ts';
import { SpareWorker, type WorkerProcess, startWorkerProcess } from './worker-process.ts';

type CheckProcess = WorkerProcess<CheckWork, CheckMessage>;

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
 * A checker that needs a larger heap kills the thread, and its verdict is `unknown`. A larger young generation trades
 * memory for fewer garbage collections.
 */
const HEAP_SIZES = { heapMib: LIMITS.checkerHeap.most / MIB, youngMib: 24 };
const PROCESS_OPTIONS = { data: undefined, hasInput: true, ...HEAP_SIZES };
/**
 * A history beyond this size always gets a new process. Its check may need much memory, and a process learns only at
 * its start how much memory the harness has left.
 */
const LONG_HISTORY_BYTES = MIB;

const spare = new SpareWorker<CheckProcess>();

/** Returns the result of every checker that applies, in order. If `signal` aborts, unfinished checks are `unknown`. */
export async function checkRun(request: CheckRequest, signal?: AbortSignal): Promise<CheckResult[]> {
  const interrupted = 'interrupted before the check finished; `splitbrain check` can check what was recorded';
  if (signal?.aborted === true) return [unfinishedResult(ALL_CHECKERS, interrupted, 0)];
  releaseMemory(request.history);
  const session = new CheckSession(request);
  const { timeoutMs } = request;
  const deadline = setTimeout(session.end, timerMs(timeoutMs), `${TIMED_OUT} after ${timeoutMs / 1000} s`);
  const interrupt = (): void => session.end(interrupted);
  signal?.addEventListener('abort', interrupt);
  const results = await session.checkFrom(0, [ALL_CHECKERS]);
  clearTimeout(deadline);
  signal?.removeEventListener('abort', interrupt);
  return results;
}

class CheckSession {
  readonly #serializedRequest: Uint8Array;
  readonly #historyBlocks: readonly Uint8Array[];
  /** A spare is used only if a new process would have the same target, working directory and environment variables. */
  readonly #spareKey: string;
  readonly #timeoutMs: number;
  readonly #beganMs = performance.now();
  readonly #ended = Promise.withResolvers<undefined>();
  #whyEnded: string | undefined;

  constructor({ history, problems, ...request }: CheckRequest) {
    const blocks = history instanceof PackedHistory ? history.pack() : pack(history);
    this.#historyBlocks = blocks.map(({ bytes }) => bytes);
    this.#serializedRequest = serialize({
      ...request,
      logs: downgradeExpectedErrors(request.logs, request.faults, problems),
      blockSizes: this.#historyBlocks.map(({ length }) => length),
      entryCount: history.length,
    } satisfies PackedRequest);
    this.#spareKey = JSON.stringify([request.targetModule, process.cwd(), process.env]);
    this.#timeoutMs = request.timeoutMs;
  }

  readonly end = (why: string): void => {
    this.#whyEnded ??= why;
    this.#ended.resolve(undefined);
  };

  /** Starts a thread for the checkers from this index on. Until the target is loaded, `names` is a placeholder. */
  async checkFrom(firstCheckerIndex: number, names: readonly string[]): Promise<CheckResult[]> {
    if (names.length === 0 || this.#whyEnded !== undefined) return names.map((name) => this.#giveUp(name));
    const isShort = sum(this.#historyBlocks.map(({ length }) => length)) <= LONG_HISTORY_BYTES;
    const spareWorker = spare.take(isShort ? this.#spareKey : undefined);
    const worker =
      spareWorker ?? startWorkerProcess(moduleBeside(import.meta.url, './check-worker'), PROCESS_OPTIONS);
    const timeoutMs = this.#remainingMs * CHECKER_TIME_SHARE;
    worker.post({ request: this.#serializedRequest, firstCheckerIndex, timeoutMs });
    for (const bytes of this.#historyBlocks) worker.write(bytes);

    const plan = await this.#receive(worker);
    if (plan?.kind !== 'plan') {
      void worker.end();
      // Some files cannot be loaded twice, such as one that registers a model with a package.
      if (spareWorker !== undefined) return this.checkFrom(firstCheckerIndex, names);
      // A new process is not replaced, because the next one would fail in the same way.
      return names.map((name) => this.#giveUp(name, plan));
    }
    return this.#collectResults(worker, firstCheckerIndex, plan.checkers);
  }

  /** Receives one result for each name. After a handover, a new thread gives the results of the later checkers. */
  async #collectResults(
    worker: CheckProcess,
    firstIndex: number,
    names: readonly string[],
  ): Promise<CheckResult[]> {
    const results: CheckResult[] = [];
    let laterResults: Promise<CheckResult[]> | undefined;
    let isReusable = false;
    for (const [offset, name] of names.entries()) {
      const handOver = (): void => {
        laterResults ??= this.checkFrom(firstIndex + offset + 1, names.slice(offset + 1));
      };
      const timer = setTimeout(handOver, Math.min(HANDOVER_MS_MAX, this.#remainingMs * HANDOVER_TIME_SHARE));
      const message = await this.#receive(worker);
      clearTimeout(timer);
      isReusable = message?.kind === 'result' && message.isReusable;
      if (message?.kind !== 'result') {
        results.push(this.#giveUp(name, message));
        handOver();
      } else if (message.result !== undefined) results.push(message.result);
      if (laterResults !== undefined) break;
    }
    if (isReusable) spare.keep(worker, this.#spareKey);
    else void worker.end();
    return [...results, ...((await laterResults) ?? [])];
  }

  /** Undefined if the session ends first. */
  #receive(worker: CheckProcess): Promise<CheckMessage | undefined> {
    return Promise.race([worker.receive(), this.#ended.promise]);
  }

  /** At least 1, so that a thread which starts at the deadline still gets a valid time limit. */
  get #remainingMs(): number {
    return Math.max(1, this.#timeoutMs - (performance.now() - this.#beganMs));
  }

  /** The `unknown` result of a checker whose thread has crashed, or that has not finished when the session ends. */
  #giveUp(checker: string, message?: CheckMessage): CheckResult {
    const why = message?.kind === 'crashed' ? `the check ended early: ${message.why}` : this.#whyEnded;
    return unfinishedResult(checker, why ?? 'the check could not begin', performance.now() - this.#beganMs);
  }
}
