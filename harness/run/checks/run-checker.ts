/**
 * Runs one checker in the calling thread, and turns what it returns into a `CheckResult` that reports can trust. Users
 * write checkers too, so the verdict becomes `unknown` if:
 *
 * - the checker throws, or returns something that is not a verdict;
 * - it passes without having examined anything (history/examined.ts);
 * - it fails on a run that was cut short, and the rest of the run might have undone the violation;
 * - it fails only because the user's client has reported a wrong outcome, or its driver has retried;
 * - it passes, but the client has reported successes that are certainly false.
 */
import { messageOf } from '../../base/errors.ts';
import type { CheckContext, Checker, Misreport, Problem, Verdict } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import {
  explainMisreport,
  findNamedMisreport,
  withDriverRetries,
  withUnknownOutcomes,
} from '../../history/external/misreports.ts';
import type { History } from '../../history/operation.ts';
import { findAudit } from '../../history/recovery.ts';
import { problemSentence } from '../../history/problem-kind.ts';
import { STARTUP, findFailedStart } from '../../history/external/startup.ts';
import { defined, isJsonObject } from '../../base/json.ts';
import { OUT_OF_MEMORY, isOutOfMemory } from '../../base/threads/memory.ts';
import { describeThrown } from '../../base/mistake.ts';
import { hideInName, hideInReport } from '../../base/secrets/hide.ts';
import { learnFromHistory } from '../../store/secrets.ts';
import { examinedShape, sanitizeProblem } from '../../store/problem-shape.ts';
import type { CheckResult } from '../../store/results.ts';
import { findCut, withTimeUp } from '../../history/time-up.ts';
import { isPrefixClosed } from './online-checks.ts';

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

/** Returns the checker's result, with the run's passwords and other secrets hidden. Never rejects. */
export async function runChecker(
  checker: Checker,
  history: History,
  context: CheckContext,
): Promise<CheckResult> {
  const beganMs = performance.now();
  try {
    const rawVerdict = await checkAllowingForClientBugs(checker, history, context);
    // If the run was cut short, the checker may only miss something that was about to happen, such as a delivery.
    // But a run that has reached its audit has made all final operations.
    const needsCompleteRun =
      rawVerdict.valid === false && !isPrefixClosed(checker) && findAudit(history) === undefined;
    const cut = needsCompleteRun ? findCut(history) : undefined;
    if (cut !== undefined) return unfinishedResult(checker.name, cut.why, performance.now() - beganMs);
    // The search for secrets reads the whole history, so it is skipped for a pass, which has no problems to show.
    if (rawVerdict.valid !== true) learnFromHistory(history);
    const verdict = hideInReport(requireEvidence(rawVerdict), 'harness');
    const problems = verdict.problems.map(sanitizeProblem).map(withStableName);
    const tookMs = Math.round(performance.now() - beganMs);
    const hasUsedAllTime = tookMs >= context.timeoutMs;
    return { checker: checker.name, ...withTimeUp({ ...verdict, problems }, hasUsedAllTime), tookMs };
  } catch (error) {
    const lacksMemory = error instanceof RangeError && isOutOfMemory(error);
    const why = lacksMemory ? OUT_OF_MEMORY : describeThrown(error, Reflect.get(checker, 'check'));
    return unfinishedResult(checker.name, `the checker failed: ${why}`, performance.now() - beganMs);
  }
}

/** Known failures match a problem's title, kind and origin, so these must not change with the run's secrets. */
function withStableName(problem: Problem): Problem {
  const { title, kind, origin } = problem;
  const parts = { kind: kind && hideInName(kind), origin: origin && hideInName(origin) };
  return { ...problem, title: hideInName(title), ...defined(parts) };
}

/**
 * Returns the checker's verdict, or `unknown` if the user's client has caused the violation. A *misreport* is an
 * outcome that contradicts the client's recorded traffic, such as a success without a response. A failed check is
 * repeated with those outcomes as unknown, to see whether the violation depends on them. If it does not, the check
 * is repeated once more with the retries of the client's driver as calls.
 */
async function checkAllowingForClientBugs(
  checker: Checker,
  history: History,
  context: CheckContext,
): Promise<Verdict> {
  const verdict = await runCheck(checker, history, context);
  const { misreports = [] } = context;
  if (verdict.valid === true) return rejectFalseSuccesses(verdict, misreports);
  if (verdict.valid !== false || misreports.length === 0) return verdict;

  // A driver's retry is a misreport too: the client has reported once what was sent several times.
  const retries = misreports.filter(({ reported }) => reported === 'once');
  const wrongOutcomes = misreports.filter(({ reported }) => reported !== 'once');
  const correctedHistory = withUnknownOutcomes(history, wrongOutcomes);
  const corrected = wrongOutcomes.length === 0 ? verdict : await runCheck(checker, correctedHistory, context);
  if (corrected.valid !== false) return blameClient(verdict, corrected, wrongOutcomes, history);
  if (retries.length === 0) return corrected;

  const withRetries = await runCheck(checker, withDriverRetries(correctedHistory, retries), context);
  if (withRetries.valid !== false || areRetriedMessages(corrected, withRetries, retries, history))
    return blameClient(corrected, withRetries, retries, history);
  // `withRetries` has the indices of another history, so only its words can be shown.
  const remaining =
    withRetries.problems.map(sanitizeProblem).map(problemSentence).at(0) ?? withRetries.summary;
  const note = `The retries of the client's driver do not explain this failure. With them, this remains: ${remaining}`;
  return { ...corrected, notes: [...(corrected.notes ?? []), note] };
}

async function runCheck(checker: Checker, history: History, context: CheckContext): Promise<Verdict> {
  const verdict = await checker.check(history, context);
  assertVerdict(verdict);
  return verdict;
}

/**
 * Whether all that remains with the retries is duplicates of the messages that were retried. The checkers of queues and
 * logs assume that no message is sent twice, so another call with the same message does not satisfy them.
 */
function areRetriedMessages(
  withoutRetries: Verdict,
  withRetries: Verdict,
  retries: readonly Misreport[],
  history: History,
): boolean {
  const isDuplicate = ({ kind }: Problem): boolean => kind === 'duplicated message';
  const isRetried = (problem: Problem): boolean =>
    findNamedMisreport(retries, [problem], history) !== undefined;
  const duplicates = withoutRetries.problems.filter(isDuplicate);
  return duplicates.length > 0 && duplicates.every(isRetried) && withRetries.problems.every(isDuplicate);
}

/** Returns `unknown` with an explanation if the misreports have caused the failure, and otherwise `verdict`. */
function blameClient(
  verdict: Verdict,
  correctedVerdict: Verdict,
  misreports: readonly Misreport[],
  history: History,
): Verdict {
  const problems = verdict.problems.map(sanitizeProblem);
  const namedInProblem = findNamedMisreport(misreports, problems, history);
  const provenCause = namedInProblem?.misreport ?? misreports.find(({ isCertain }) => isCertain);
  // The second check may be `unknown` only because it ran out of time. So the client gets the blame only if that check
  // has passed, or if a problem names a misreport, or if some misreport is certain.
  const isClientToBlame = correctedVerdict.valid === true || provenCause !== undefined;
  if (!isClientToBlame) return verdict;
  // Without a proven cause, the report shows a false success if there is one.
  const cause = provenCause ?? misreports.find(({ reported }) => reported === 'ok') ?? misreports[0];
  const problem = explainMisreport(cause, problems.at(0), namedInProblem?.call);
  return { valid: 'unknown', summary: cause.sentence, problems: [problem] };
}

/**
 * A client that turns errors into successes hides them from every checker, and from the run, which then neither waits
 * for a recovery nor retries a final read. So no check can pass.
 */
function rejectFalseSuccesses(verdict: Verdict, misreports: readonly Misreport[]): Verdict {
  const cause = misreports.find(({ reported, isCertain }) => reported === 'ok' && isCertain);
  if (cause === undefined) return verdict;
  return { valid: 'unknown', summary: cause.sentence, problems: [explainMisreport(cause)] };
}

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
