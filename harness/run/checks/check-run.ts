/**
 * Runs the checkers on a run's history. A checker is a function that reads the history and returns a verdict: pass,
 * fail or `unknown`. Users write checkers too, so a checker may throw, hang or exhaust its memory. None of that may
 * count as a pass, or take the run's report down.
 *
 * - `checkRun` runs all checkers in a separate thread (check-thread.ts, check-worker.ts), which is ended from outside
 *   at the deadline. Every unfinished check is then `unknown`. The thread has its own process, because V8 aborts the
 *   whole process if one large allocation overflows a heap.
 * - `runChecker` runs a single checker in the calling thread, and validates its verdict. The worker calls it, and so do
 *   simulations, which check in their own thread.
 * - `downgradeExpectedErrors` prepares the nodes' logs for either of these.
 */
import { serialize } from 'node:v8';
import { messageOf } from '../../base/errors.ts';
import { SILENT_EXIT } from '../../programs/silent-exit.ts';
import type { CheckContext, Checker, LogEntry, Verdict } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import {
  explainMisreport,
  findNamedMisreport,
  withUnknownOutcomes,
} from '../../history/external/misreports.ts';
import type { History } from '../../history/operation.ts';
import { STARTUP, findFailedStart } from '../../history/external/startup.ts';
import { PackedHistory, pack } from '../../history/formats/packed.ts';
import { canonical, isJsonObject } from '../../base/json.ts';
import { OUT_OF_MEMORY, isOutOfMemory, releaseMemory } from '../../base/threads/memory.ts';
import { timerMs } from '../../base/time.ts';
import { describeThrown } from '../../base/mistake.ts';
import { examinedShape, sanitizeProblem } from '../../store/problem-shape.ts';
import type { CheckResult, FaultRecord, Gap } from '../../store/results.ts';
import { findCut, withTimeUp, TIMED_OUT } from '../../history/time-up.ts';
import { type CheckThread, startCheck } from './check-thread.ts';
import type { ClaimedPlan } from './early-violations.ts';
import { isPrefixClosed } from './online-checks.ts';
import { tellsOfFullDisk } from '../../history/recorder.ts';
import { hideInTexts } from '../../base/passwords.ts';
import { findSecretsOfRun } from '../../store/secrets.ts';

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
/** The hand-over comes no later than this, so that a generous time limit does not delay the later checkers. */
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

/**
 * The threads that check one run, and their results so far. Usually one thread runs all checkers in order. But one
 * checker must not hide another's violation. So when a checker kills its thread or takes long, a new thread goes on
 * with the checkers after it. A slow checker keeps running until the deadline.
 */
class CheckSession {
  readonly #targetModule: string;
  readonly #serializedRequest: Uint8Array;
  readonly #historyBlocks: readonly Uint8Array[];
  readonly #timeoutMs: number;
  readonly #onDone: (why: string) => void;
  readonly #beganMs = performance.now();
  readonly #threads = new Set<CheckThread>();
  /** The results by checker name. A checker that does not apply to this history has the value undefined. */
  readonly #results = new Map<string, CheckResult | undefined>();
  /** The names of all checkers, in order. It has only a placeholder until a thread has loaded the target. */
  #checkerNames: readonly string[] = [ALL_CHECKERS];
  /** The index in `#checkerNames` of the first checker that has not begun. */
  #nextCheckerIndex = 0;
  /** The only thread that may begin further checkers. An older thread only finishes its slow checker. */
  #newestThread: CheckThread | undefined;
  #handoverTimer: NodeJS.Timeout | undefined;

  /** Starts the first thread. Calls `onDone` when no further result can come, with the reason for missing results. */
  constructor({ history, ...request }: CheckRequest, onDone: (why: string) => void) {
    const blocks = history instanceof PackedHistory ? history.pack() : pack(history);
    this.#historyBlocks = blocks.map(({ bytes }) => bytes);
    const blockSizes = this.#historyBlocks.map(({ length }) => length);
    const packedRequest: PackedRequest = { ...request, blockSizes, entryCount: history.length };
    this.#serializedRequest = serialize(packedRequest);
    this.#targetModule = request.targetModule;
    this.#timeoutMs = request.timeoutMs;
    this.#onDone = onDone;
    this.#startThread();
  }

  /** Releases all threads, and returns the results. A check without a result is `unknown` for the reason `why`. */
  close(why: string): CheckResult[] {
    clearTimeout(this.#handoverTimer);
    for (const thread of this.#threads) thread.release();
    return this.#checkerNames.flatMap((name) =>
      this.#results.has(name)
        ? (this.#results.get(name) ?? [])
        : unfinishedResult(name, why, this.#elapsedMs),
    );
  }

  get #elapsedMs(): number {
    return performance.now() - this.#beganMs;
  }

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
              this.#dropThread(thread, undefined, 'the check could not begin');
            }
            break;
          case 'result':
            this.#addResult(message.checker, message.result);
        }
      },
      onEnded: (why) => this.#dropThread(thread, currentChecker, `the check ended early: ${why}`),
    });
    this.#threads.add(thread);
    this.#newestThread = thread;
  }

  #scheduleHandover(): void {
    clearTimeout(this.#handoverTimer);
    const delayMs = Math.min(HANDOVER_MS_MAX, this.#remainingMs * HANDOVER_TIME_SHARE);
    this.#handoverTimer = setTimeout(() => this.#startThread(), delayMs);
  }

  /** Keeps the first result for each checker. */
  #addResult(checker: string, result: CheckResult | undefined): void {
    if (!this.#results.has(checker)) this.#results.set(checker, result);
    if (this.#results.size === this.#checkerNames.length) this.#onDone('');
  }

  /**
   * Releases a thread that has died or is not needed any more. A thread that died before its first checker is not
   * replaced, because the next thread would fail in the same way.
   */
  #dropThread(thread: CheckThread, currentChecker: string | undefined, why: string): void {
    thread.release();
    this.#threads.delete(thread);
    if (currentChecker !== undefined) {
      this.#addResult(currentChecker, unfinishedResult(currentChecker, why, this.#elapsedMs));
      if (thread === this.#newestThread) this.#startThread();
    }
    if (this.#threads.size === 0) this.#onDone(why);
  }
}

/** Returns the checkers that have something to check in this run (`Checker.applies`). */
export function filterApplicable(
  checkers: Iterable<Checker>,
  history: History,
  logs?: CheckContext['logs'],
  watched?: CheckContext['watched'],
): Checker[] {
  // A system that did not start has given the other checkers nothing to judge.
  if (findFailedStart(history) !== undefined) return [...checkers].filter(({ name }) => name === STARTUP);
  return [...checkers].filter((checker) => checker.applies?.(history, logs, watched) ?? true);
}

/**
 * Runs one checker in this thread, and makes its verdict fit for a report: a pass without evidence becomes `unknown`,
 * and secrets are hidden. Never rejects: an error of the checker becomes `unknown` with the error's message.
 */
export async function runChecker(
  checker: Checker,
  history: History,
  context: CheckContext,
): Promise<CheckResult> {
  const beganMs = performance.now();
  try {
    const rawVerdict = await checkAllowingForClientBugs(checker, history, context);
    // If the run was cut short, the checker may only miss something that was about to happen, such as a delivery.
    const needsCompleteRun = rawVerdict.valid === false && !isPrefixClosed(checker);
    const cut = needsCompleteRun ? findCut(history) : undefined;
    if (cut !== undefined) return unfinishedResult(checker.name, cut.why, performance.now() - beganMs);
    const verdict = hideInTexts(
      requireEvidence(rawVerdict),
      findSecretsOfRun(rawVerdict.valid === true ? [] : history),
    );
    const problems = verdict.problems.map(sanitizeProblem);
    const tookMs = Math.round(performance.now() - beganMs);
    const hasUsedAllTime = tookMs >= context.timeoutMs;
    return { checker: checker.name, ...withTimeUp({ ...verdict, problems }, hasUsedAllTime), tookMs };
  } catch (error) {
    const why =
      error instanceof RangeError && isOutOfMemory(error)
        ? OUT_OF_MEMORY
        : describeThrown(error, Reflect.get(checker, 'check'));
    return unfinishedResult(checker.name, `the checker failed: ${why}`, performance.now() - beganMs);
  }
}

/**
 * Returns the checker's verdict, or `unknown` if the user's client has caused the violation. A *misreport* is an
 * outcome that contradicts the client's recorded traffic, such as a success without a response. A failed check is
 * repeated with those outcomes as unknown, to see whether the violation depends on them.
 */
async function checkAllowingForClientBugs(
  checker: Checker,
  history: History,
  context: CheckContext,
): Promise<Verdict> {
  const verdict = await checker.check(history, context);
  assertVerdict(verdict);
  const { misreports = [] } = context;
  if (verdict.valid !== false || misreports.length === 0) return verdict;
  const secondVerdict = await checker.check(withUnknownOutcomes(history, misreports), context);
  assertVerdict(secondVerdict);
  if (secondVerdict.valid === false) return secondVerdict;

  const problems = verdict.problems.map(sanitizeProblem);
  const namedInProblem = findNamedMisreport(misreports, problems, history);
  const provenCause = namedInProblem?.misreport ?? misreports.find(({ isCertain }) => isCertain);
  // An unknown second verdict does not clear the system by itself, because that check may only have run out of time.
  if (provenCause === undefined && secondVerdict.valid !== true) return verdict;
  const cause = provenCause ?? misreports.find(({ reported }) => reported === 'ok') ?? misreports[0];
  const problem = explainMisreport(cause, problems.at(0), namedInProblem?.call);
  return { valid: 'unknown', summary: cause.sentence, problems: [problem] };
}

/** Throws a TypeError unless a checker has returned a well-formed verdict. */
function assertVerdict(verdict: unknown): asserts verdict is Verdict {
  const fields: Readonly<Record<string, unknown>> = isJsonObject(verdict) ? verdict : {};
  const { valid, summary, problems, examined, notes = [] } = fields;
  if (!Array.isArray(notes) || notes.some((note) => typeof note !== 'string'))
    throw new TypeError(`expected notes: a list of sentences, got ${JSON.stringify(notes)}`);
  if (examined !== undefined && !examinedShape.safeParse(examined).success)
    throw new TypeError(
      `expected examined: { judged, what?, leftOut?, remedy? }, got ${JSON.stringify(examined)}`,
    );
  const hasValidity = typeof valid === 'boolean' || valid === 'unknown';
  if (hasValidity && typeof summary === 'string' && Array.isArray(problems)) return;
  throw new TypeError(
    `expected the checker to return { valid, summary, problems }, got ${JSON.stringify(verdict)}`,
  );
}

/** Returns the `unknown` result of a check that ended without a verdict. */
export function unfinishedResult(checker: string, why: string, tookMs: number): CheckResult {
  const problem = { title: `${checker} gave no verdict`, explanation: why };
  return { checker, valid: 'unknown', summary: why, problems: [problem], tookMs: Math.round(tookMs) };
}

/** Returns the result as `results.json` will hold it. Evidence that is not JSON is dropped, but the verdict stays. */
export function toStorableResult(result: CheckResult): CheckResult {
  try {
    return JSON.parse(JSON.stringify(result)) as CheckResult;
  } catch (error) {
    const { checker, valid, tookMs, brokenEarly } = result;
    const summary = `${result.summary} (Evidence omitted, because it is not valid JSON: ${messageOf(error)})`;
    const problems = result.problems.map(({ title, explanation }) => ({ title, explanation }));
    return { checker, valid, summary, problems, tookMs, ...(brokenEarly && { brokenEarly }) };
  }
}

/**
 * Returns the logs as checkers should see them: an error that an injected fault explains becomes a warning. For
 * example, a program whose disk a fault has filled may log an error and exit. The node is then down, as after a kill,
 * and the fault restarts it when it heals. That violates no claim.
 *
 * @param faults each lists in `errors` the texts that its nodes are expected to log
 * @param harnessProblems local nodes share the harness's disk, so they are not to blame if that disk was full
 */
export function downgradeExpectedErrors(
  logs: CheckContext['logs'],
  faults: readonly Pick<FaultRecord, 'nodes' | 'errors'>[],
  harnessProblems: readonly { readonly explanation: string }[] = [],
): CheckContext['logs'] {
  const wasDiskFull = harnessProblems.some(({ explanation }) => tellsOfFullDisk(explanation));
  return Object.fromEntries(
    Object.entries(logs).map(([node, log]) => {
      const expectedTexts = faults.flatMap(({ nodes, errors = [] }) => (nodes.includes(node) ? errors : []));
      if (wasDiskFull) expectedTexts.push('ENOSPC');
      if (expectedTexts.length === 0) return [node, log];
      return [node, log.map((entry) => downgradeIfExpected(entry, expectedTexts))];
    }),
  );
}

function downgradeIfExpected(entry: LogEntry, expectedTexts: readonly string[]): LogEntry {
  if (entry.level !== 'error') {
    // The empty text is part of every error, so a fault that lists it allows any error.
    const isAnyErrorExpected = expectedTexts.includes('');
    // An external system's output has no levels, and some servers word a deliberate abort as a failed assertion. The
    // mark tells the checkers not to take such a line for a bug.
    return entry.event === 'output' && isAnyErrorExpected ? { ...entry, mayAbort: true } : entry;
  }
  const line = canonical(entry);
  // A silent exit has no text to compare.
  const isExpected = entry.event === SILENT_EXIT || expectedTexts.some((text) => line.includes(text));
  return isExpected ? { ...entry, level: 'warn' } : entry;
}
