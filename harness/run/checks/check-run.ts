/**
 * Checks a run's history. The checkers work in a thread of their own (check-worker.ts), so that the time and memory
 * limits hold whatever a checker does: at the deadline the thread is ended from outside, and every check that it had
 * not finished is `unknown`. A checker that throws is `unknown` as well, never a pass. The thread has its own
 * process, because V8 aborts the whole process if one large allocation overflows a heap.
 *
 * One checker must not hide another's violation. So when a checker ends its thread or takes long, a further thread goes
 * on with the checkers after it. The slow one keeps all of its time, and the deadline stays as it is.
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
  /**
   * URL of the module whose default export is the target. A thread cannot be sent functions, but it can load a module.
   */
  readonly targetModule: string;
  readonly variant?: string | undefined;
  readonly workload: string;
  /** URL of a module that exports `standardCheckers`, which run with every workload. */
  readonly standardModule: string;
  /** With the plan, a violation counts if it precedes the faults that a claim does not cover (early-violations.ts). */
  readonly plan?: ClaimedPlan;
  readonly history: History | PackedHistory;
  readonly logs: CheckContext['logs'];
  /** Milliseconds since the epoch at time 0 of the history, if the test began. */
  readonly startedMs?: number | undefined;
  readonly watched?: CheckContext['watched'];
  readonly misreports?: CheckContext['misreports'];
  /** The run's faults and known failures, for known-failures.ts. */
  readonly faults?: readonly FaultRecord[];
  readonly known?: readonly string[] | undefined;
  /** A verdict that may be due to one of these gaps becomes `unknown`. */
  readonly gaps?: readonly Gap[];
  /** Milliseconds for all checks together. */
  readonly timeoutMs: number;
}

/** The history follows as the thread's input, in blocks of these sizes. */
export interface PackedRequest extends Omit<CheckRequest, 'history'> {
  readonly blockSizes: readonly number[];
  readonly entryCount: number;
}

/** Default time limit for all checks of a run together. */
export const CHECK_LIMIT_MS = 120_000;
/** The name of the placeholder result that stands for all checks if none has begun. */
export const ALL_CHECKERS = 'checkers';
/** Checkers stop by themselves after this share of the time. The rest is for sending their findings. */
const OWN_SHARE = 0.9;
/** After a checker has used this share of the remaining time, another thread takes the checkers after it. */
const WAIT_SHARE = 0.25;
/** A longer time limit must not delay those checkers. */
const WAIT_MS_MAX = 30_000;

/** Every checker's result, in order. Never rejects because of a checker; ends early when the signal aborts. */
export async function checkRun(request: CheckRequest, signal?: AbortSignal): Promise<CheckResult[]> {
  const { promise: ended, resolve: end } = Promise.withResolvers<string>();
  releaseMemory(request.history);
  const checks = new Checks(request, end);
  const { timeoutMs } = request;
  const deadline = setTimeout(end, timerMs(timeoutMs), `${TIMED_OUT} after ${timeoutMs / 1000} s`);
  const interrupt = (): void =>
    end('interrupted before the check finished; `splitbrain check` can check what was recorded');
  signal?.addEventListener('abort', interrupt);
  const why = await ended;
  clearTimeout(deadline);
  signal?.removeEventListener('abort', interrupt);
  return checks.close(why);
}

/** The threads that check one run, and their results so far. */
class Checks {
  readonly #targetModule: string;
  readonly #request: Uint8Array;
  readonly #blocks: readonly Uint8Array[];
  readonly #timeoutMs: number;
  readonly #end: (why: string) => void;
  readonly #begun = performance.now();
  readonly #threads = new Set<CheckThread>();
  readonly #results = new Map<string, CheckResult | undefined>();
  #planned: readonly string[] = [ALL_CHECKERS];
  /** The thread that goes on to further checkers, and the index of the first one that has not begun. */
  #newest: CheckThread | undefined;
  #next = 0;
  #waiting: NodeJS.Timeout | undefined;

  /** Calls `end` when no further result can come. */
  constructor({ history, ...request }: CheckRequest, end: (why: string) => void) {
    const blocks = history instanceof PackedHistory ? history.pack() : pack(history);
    this.#blocks = blocks.map(({ bytes }) => bytes);
    const blockSizes = this.#blocks.map(({ length }) => length);
    this.#request = serialize({ ...request, blockSizes, entryCount: history.length } satisfies PackedRequest);
    this.#targetModule = request.targetModule;
    this.#timeoutMs = request.timeoutMs;
    this.#end = end;
    this.#addThread();
  }

  /** Releases all threads. Checks without a result are `unknown` for this reason. */
  close(why: string): CheckResult[] {
    clearTimeout(this.#waiting);
    for (const thread of this.#threads) thread.release();
    return this.#planned.flatMap((name) =>
      this.#results.has(name) ? (this.#results.get(name) ?? []) : unfinishedResult(name, why, this.#tookMs),
    );
  }

  get #tookMs(): number {
    return performance.now() - this.#begun;
  }

  get #leftMs(): number {
    return Math.max(1, this.#timeoutMs - this.#tookMs);
  }

  /** Starts a thread, unless every checker is taken. */
  #addThread(): void {
    clearTimeout(this.#waiting);
    if (this.#next >= this.#planned.length) return;
    let last: string | undefined;
    const work = { request: this.#request, first: this.#next, timeoutMs: this.#leftMs * OWN_SHARE };
    const thread = startCheck({
      targetModule: this.#targetModule,
      work,
      blocks: this.#blocks,
      onMessage: (message) => {
        if (message.kind === 'plan') this.#planned = message.checkers;
        else if (message.kind === 'result') this.#take(message.checker, message.result);
        else if (thread !== this.#newest) this.#lost(thread, undefined, 'the check could not begin');
        else {
          this.#next++;
          last = message.checker;
          clearTimeout(this.#waiting);
          this.#waiting = setTimeout(
            () => this.#addThread(),
            Math.min(WAIT_MS_MAX, this.#leftMs * WAIT_SHARE),
          );
        }
      },
      onEnded: (why) => this.#lost(thread, last, `the check ended early: ${why}`),
    });
    this.#threads.add(thread);
    this.#newest = thread;
  }

  #take(checker: string, result: CheckResult | undefined): void {
    if (!this.#results.has(checker)) this.#results.set(checker, result);
    if (this.#results.size === this.#planned.length) this.#end('');
  }

  /** Drops a thread that died or was overtaken. One that began no check is not replaced: the next would fail too. */
  #lost(thread: CheckThread, last: string | undefined, why: string): void {
    thread.release();
    this.#threads.delete(thread);
    if (last !== undefined) {
      this.#take(last, unfinishedResult(last, why, this.#tookMs));
      if (thread === this.#newest) this.#addThread();
    }
    if (this.#threads.size === 0) this.#end(why);
  }
}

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

/** Runs one checker in this thread. Never rejects: an error of the checker becomes `unknown` with its message. */
export async function runChecker(
  checker: Checker,
  history: History,
  context: CheckContext,
): Promise<CheckResult> {
  const begun = performance.now();
  try {
    const answer = await checkPastMisreports(checker, history, context);
    // What this checker misses may have been about to happen.
    const cut = answer.valid === false && !isPrefixClosed(checker) ? findCut(history) : undefined;
    if (cut !== undefined) return unfinishedResult(checker.name, cut.why, performance.now() - begun);
    const verdict = hideInTexts(
      requireEvidence(answer),
      findSecretsOfRun(answer.valid === true ? [] : history),
    );
    const problems = verdict.problems.map(sanitizeProblem);
    const tookMs = Math.round(performance.now() - begun);
    return {
      checker: checker.name,
      ...withTimeUp({ ...verdict, problems }, tookMs >= context.timeoutMs),
      tookMs,
    };
  } catch (error) {
    const why =
      error instanceof RangeError && isOutOfMemory(error)
        ? OUT_OF_MEMORY
        : describeThrown(error, Reflect.get(checker, 'check'));
    return unfinishedResult(checker.name, `the checker failed: ${why}`, performance.now() - begun);
  }
}

/** The checker's verdict, unless the client has caused the violation (history/external/misreports.ts). */
async function checkPastMisreports(
  checker: Checker,
  history: History,
  context: CheckContext,
): Promise<Verdict> {
  const verdict = await checker.check(history, context);
  assertVerdict(verdict);
  const { misreports = [] } = context;
  if (verdict.valid !== false || misreports.length === 0) return verdict;
  const cautious = await checker.check(withUnknownOutcomes(history, misreports), context);
  assertVerdict(cautious);
  if (cautious.valid === false) return cautious;
  const problems = verdict.problems.map(sanitizeProblem);
  const named = findNamedMisreport(misreports, problems, history);
  const proven = named?.misreport ?? misreports.find(({ isCertain }) => isCertain);
  // A check that has no verdict may only have run out of time.
  if (proven === undefined && cautious.valid !== true) return verdict;
  const cause = proven ?? misreports.find(({ reported }) => reported === 'ok') ?? misreports[0];
  const problem = explainMisreport(cause, problems.at(0), named?.call);
  return { valid: 'unknown', summary: cause.sentence, problems: [problem] };
}

/** Users write checkers too, so an answer that is not a verdict must not count as a pass. */
function assertVerdict(verdict: unknown): asserts verdict is Verdict {
  const fields: Readonly<Record<string, unknown>> = isJsonObject(verdict) ? verdict : {};
  const { valid, summary, problems, examined, notes = [] } = fields;
  if (!Array.isArray(notes) || notes.some((note) => typeof note !== 'string'))
    throw new TypeError(`expected notes: a list of sentences, got ${JSON.stringify(notes)}`);
  if (examined !== undefined && !examinedShape.safeParse(examined).success)
    throw new TypeError(
      `expected examined: { judged, what?, leftOut?, remedy? }, got ${JSON.stringify(examined)}`,
    );
  const known = valid === true || valid === false || valid === 'unknown';
  if (known && typeof summary === 'string' && Array.isArray(problems)) return;
  throw new TypeError(
    `expected the checker to return { valid, summary, problems }, got ${JSON.stringify(verdict)}`,
  );
}

/** The result of a check that was ended before it gave a verdict. */
export function unfinishedResult(checker: string, why: string, tookMs: number): CheckResult {
  const problem = { title: `${checker} gave no verdict`, explanation: why };
  return { checker, valid: 'unknown', summary: why, problems: [problem], tookMs: Math.round(tookMs) };
}

/**
 * The logs as checkers see them: an error that an injected fault explains counts as a warning. A program that finds no
 * free descriptor, or whose disk is full, may log an error and end itself. The node is then down, as after a kill, and
 * the fault restarts it when it heals: no promise was broken.
 *
 * @param problems failures of the harness. Local nodes share its disk, so they are not to blame if that was full.
 */
export function downgradeExpectedErrors(
  logs: CheckContext['logs'],
  faults: readonly Pick<FaultRecord, 'nodes' | 'errors'>[],
  problems: readonly { readonly explanation: string }[] = [],
): CheckContext['logs'] {
  const wasFull = problems.some(({ explanation }) => tellsOfFullDisk(explanation));
  return Object.fromEntries(
    Object.entries(logs).map(([node, log]) => {
      const texts = faults.flatMap(({ nodes, errors = [] }) => (nodes.includes(node) ? errors : []));
      if (wasFull) texts.push('ENOSPC');
      return [node, texts.length === 0 ? log : log.map((entry) => downgradeIfExpected(entry, texts))];
    }),
  );
}

function downgradeIfExpected(entry: LogEntry, texts: readonly string[]): LogEntry {
  // The output of an external system has no levels, and some servers word a deliberate abort as a failed assertion.
  if (entry.event === 'output' && entry.level !== 'error' && texts.includes(''))
    return { ...entry, mayAbort: true };
  if (entry.level !== 'error') return entry;
  const line = canonical(entry);
  // A silent exit has no text to compare.
  const isExplained = entry.event === SILENT_EXIT || texts.some((text) => line.includes(text));
  return isExplained ? { ...entry, level: 'warn' } : entry;
}

/** The result as `results.json` will hold it. Evidence that is not JSON, such as a cycle, must not lose the verdict. */
export function asJson(result: CheckResult): CheckResult {
  try {
    return JSON.parse(JSON.stringify(result)) as CheckResult;
  } catch (error) {
    const { checker, valid, tookMs, brokenEarly } = result;
    const summary = `${result.summary} (Evidence omitted, because it is not valid JSON: ${messageOf(error)})`;
    const problems = result.problems.map(({ title, explanation }) => ({ title, explanation }));
    return { checker, valid, summary, problems, tookMs, ...(brokenEarly && { brokenEarly }) };
  }
}
