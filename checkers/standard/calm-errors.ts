/**
 * Judges the errors in calm times (README.md), function by function. Too many system errors fail the run. Too many
 * other errors make it unknown, because timeouts and the errors of a driver may be the client's fault.
 */
import { formatCount } from '../../harness/base/words.ts';
import type { CheckContext, LogEntry, Validity } from '../../harness/history/checker.ts';
import { type Answers, DEFAULT_ALLOWED_ERRORS, findAllowedShare } from '../../harness/history/errors.ts';
import { isClientBug, isError, isRefusal, isServerError, isTimeout } from '../../harness/history/errors.ts';
import { isApplicationRun } from '../../harness/history/external/background.ts';
import { explainByCrashes } from '../../harness/history/external/crashes.ts';
import { messageTemplate } from '../../harness/history/failure-name.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import { pairCalls, type History, type Operation } from '../../harness/history/operation.ts';
import { listRecoveryWaits } from '../../harness/history/recovery.ts';
import { BURST_NS, type Burst, type EndedCall, findLargestBurst } from './bursts.ts';
import { commonestError, errorWords, groupByKind, kindOf } from './error-kinds.ts';
import type { Finding } from './outages.ts';

/** A fault explains errors for this long after its end, and then until the function has succeeded once. */
const AFTERMATH_NS = 5e9;
/** Fewer errors than this may come from a brief stall of the machine. */
const ERRORS_MIN = 10;

/** The findings, with violations first, and notes about the functions whose errors are within the limit. */
export function judgeCalmErrors(
  history: History,
  answers: Answers,
  context: CheckContext,
): { findings: Finding[]; notes: string[] } {
  const findings: Finding[] = [];
  const notes: string[] = [];
  for (const calls of classifyCalmCalls(history, answers, context)) {
    const valid = judgeErrors(calls, context);
    if (valid === true) notes.push(...noteErrors(calls, context));
    else findings.push({ valid, problem: explainErrors(calls, valid, context.logs) });
  }
  findings.sort((a, b) => Number(b.valid === false) - Number(a.valid === false));
  return { findings, notes };
}

/** The calm entries before the first fault, and then those after each fault. A part may be empty. */
function calmParts(history: History): History[] {
  const parts: Operation[][] = [[]];
  const faults = faultSpans(history);
  let next = 0;
  let calmFrom = 0;
  for (const entry of history) {
    for (; next < faults.length && faults[next].start <= entry.time; next++) {
      calmFrom = Math.max(calmFrom, faults[next].end + AFTERMATH_NS);
      parts.push([]);
    }
    if (entry.time >= calmFrom) parts[parts.length - 1].push(entry);
  }
  return parts;
}

/**
 * The calls that no fault explains, by function. In each calm part they count from the function's first success on,
 * because the system may still have been starting or recovering before it.
 */
function groupCalmCalls(history: History, { isExternal }: CheckContext): Map<string, EndedCall[]> {
  const everSucceeded = new Set(history.filter(({ type }) => type === 'ok').map(({ f }) => f));
  // The errors of an instance that did not recover are a finding of the check `recovery`.
  const { healed = 0, lags = [] } = listRecoveryWaits(history).at(-1)?.value ?? {};
  const isUnrecovered = ({ f, time }: Operation): boolean =>
    time >= healed && lags.some((lag) => lag.f === f);
  const isFromCrash = explainByCrashes(history);
  const calls: EndedCall[] = [];
  for (const [faultsBefore, part] of calmParts(history).entries()) {
    const followsFault = faultsBefore > 0;
    // After a fault, each node of an external system may take its own time to serve again.
    const isByNode = followsFault && isExternal === true;
    const served = new Set<string>();
    for (const { invoke, completion } of pairCalls(part)) {
      if (completion === undefined || isFromCrash(completion)) continue;
      if (followsFault && isUnrecovered(completion)) continue;
      const { f, node, type } = completion;
      const scope = isByNode && node !== undefined ? `${f} ${node}` : f;
      if (type === 'ok') served.add(f).add(scope);
      // A function that never succeeds is judged from the first success of any other function.
      const isServing = everSucceeded.has(f) ? served.has(scope) : served.size > 0;
      if (isServing) calls.push({ invoke, completion });
    }
  }
  return Map.groupBy(calls, ({ completion }) => completion.f);
}

interface CalmCalls {
  readonly f: string;
  readonly outcomes: readonly Operation[];
  /** The outcomes that are errors, other than a client's bugs and the refusals that `Answers` knows as regular. */
  readonly failures: readonly Operation[];
  readonly systemErrors: readonly Operation[];
  readonly burst: Burst;
  readonly isApplication: boolean;
}

function classifyCalmCalls(history: History, answers: Answers, context: CheckContext): CalmCalls[] {
  const loggedErrors = new Set<unknown>(listFailedRequests(context.logs).map(({ error }) => error));
  const isApplication = isApplicationRun(history);
  const isSystemError = (outcome: Operation): boolean => {
    const { error = '' } = outcome;
    if (isServerError(error) || loggedErrors.has(error)) return true;
    // The drivers of an application are a part of what is tested.
    return isApplication && !isRefusal(outcome) && !isTimeout(outcome);
  };
  return [...groupCalmCalls(history, context)].map(([f, calls]) => {
    const outcomes = calls.map(({ completion }) => completion);
    const failures = outcomes.filter(
      (outcome) => isError(outcome) && !isClientBug(outcome) && !answers.has(outcome),
    );
    const burst = findLargestBurst(calls, new Set(failures));
    return { f, outcomes, failures, systemErrors: failures.filter(isSystemError), burst, isApplication };
  });
}

function listFailedRequests(logs: CheckContext['logs']): LogEntry[] {
  return Object.values(logs).flatMap((log) => log.filter(({ event }) => event === 'request-failed'));
}

/** Like `judgeShare`, but excuses the largest burst if the errors without it are within the limit. */
function judgeErrors(calls: CalmCalls, context: CheckContext): Validity {
  const { f, outcomes, failures, systemErrors, burst } = calls;
  const valid = judgeShare(calls, context);
  const hasEverWorked = outcomes.some(({ type }) => type === 'ok');
  const mayExcuseBurst = hasEverWorked && findAllowedShare(context.allowedErrors, f) !== 0;
  if (valid === true || !mayExcuseBurst) return valid;
  const isOutsideBurst = (outcome: Operation): boolean => !burst.errors.has(outcome);
  const withoutBurst = {
    ...calls,
    outcomes: outcomes.filter(isOutsideBurst),
    failures: failures.filter(isOutsideBurst),
    systemErrors: systemErrors.filter(isOutsideBurst),
  };
  if (judgeShare(withoutBurst, context) !== true) return valid;
  // Errors that continue until the end of the run may be the start of a long outage.
  return burst.hasEnded ? true : 'unknown';
}

/** Compares the share of errors with the target's `allowedErrors`, or else with the defaults. */
function judgeShare(calls: CalmCalls, { allowedErrors, isExternal }: CheckContext): Validity {
  const { f, outcomes, failures, systemErrors, isApplication } = calls;
  const allowedShare = findAllowedShare(allowedErrors, f);
  const allowsNone = allowedShare === 0;
  const areTooMany = (errors: History, defaultShare: number): boolean => {
    const isAboveShare = errors.length > (allowedShare ?? defaultShare) * outcomes.length;
    return isAboveShare && (allowsNone || errors.length >= ERRORS_MIN);
  };
  const { own: strictShare, doubtful: lenientShare } = DEFAULT_ALLOWED_ERRORS;
  if (isExternal === true && areTooMany(systemErrors, strictShare)) return false;

  const isOneBriefOutage = spanOf(failures) < BURST_NS;
  if (isOneBriefOutage && !allowsNone) return true;
  // The driver of a server throws for mere conflicts too, so errors in general get the lenient limit. Those of an
  // application get the strict limit, unless they are refusals.
  const unrefused = isApplication ? failures.filter((error) => !isRefusal(error)) : [];
  if (!areTooMany(failures, lenientShare) && !areTooMany(unrefused, strictShare)) return true;
  const areMostlySystemErrors = 2 * systemErrors.length > failures.length;
  return areMostlySystemErrors ? false : 'unknown';
}

const spanOf = (entries: History): number => (entries.at(-1)?.time ?? 0) - (entries.at(0)?.time ?? 0);

function explainErrors(calls: CalmCalls, valid: Validity, logs: CheckContext['logs']): Finding['problem'] {
  const { f, outcomes, failures, systemErrors } = calls;
  const first = failures[0];
  const last = failures[failures.length - 1];
  const whyUnknown =
    systemErrors.length > 0 && spanOf(failures) < BURST_NS
      ? 'They may be one brief outage, but its end was not seen: raise --time-limit.'
      : 'The system or its client may be the cause: check the client, and raise --operation-timeout if they time out.';
  const remedy =
    valid === false ? "The nodes report these errors themselves: see the nodes' logs." : whyUnknown;
  const kinds = new Set(systemErrors.map(({ error = '' }) => kindOf(error)));
  const logged = listFailedRequests(logs).find(
    (entry) => 'stack' in entry && kinds.has(kindOf(entry['error'])),
  );
  const stack = logged?.['stack'];
  const [[commonestText]] = groupByKind(failures);
  return {
    ...(typeof stack === 'string' && { stack }),
    title: `${f} ${2 * failures.length > outcomes.length ? 'usually ' : ''}fails even without a fault`,
    kind: 'errors without a fault',
    origin: `${f}: ${messageTemplate(commonestText)}`,
    sentence: `${failures.length} of ${outcomes.length} operations "${f}" ended in an error while no fault was active.`,
    explanation:
      `The errors were ${errorWords(failures)}. No fault explains them. ${remedy} ` +
      "If they are expected, raise the target's `allowedErrors`.",
    operations: [...new Set([first.index, last.index])],
    culprit: first.index,
  };
}

/** The simulator loses the messages of node programs without any fault, which explains their timeouts. */
function noteErrors(calls: CalmCalls, { isExternal }: CheckContext): string[] {
  const { f, outcomes, failures, systemErrors } = calls;
  const notable = isExternal === true ? failures : systemErrors;
  if (notable.length === 0) return [];
  const share = `${formatCount(notable.length)} of ${formatCount(outcomes.length)}`;
  return [`Without a fault, ${share} operations "${f}" ended in an error: ${commonestError(notable)}.`];
}
