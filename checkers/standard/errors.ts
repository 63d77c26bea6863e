/**
 * Groups and counts the errors of failed and indeterminate operations. Faults are meant to cause errors, so most errors
 * are not a violation. Two kinds prevent a pass:
 *
 * - A client that threw, or that certainly misreported an outcome, has a bug. The effect of its operations is unknown.
 * - A function has more errors than the target allows in *calm* times, which no fault explains. That fails the run if
 *   they are *system errors*, which the nodes report themselves. Timeouts and the errors of a driver may be the
 *   client's fault, so they make the run unknown. Fewer errors get a note, and so does one burst of them (bursts.ts).
 */
import { withRoundedMs } from '../../harness/history/words.ts';
import type { Json } from '../../harness/base/json.ts';
import {
  type CheckContext,
  type Checker,
  type LogEntry,
  type Problem,
  type Validity,
  worst,
} from '../../harness/history/checker.ts';
import {
  countOutcomes,
  isClient,
  callsAt,
  pairCalls,
  type History,
  type Operation,
} from '../../harness/history/operation.ts';
import { explainByCrashes } from '../../harness/history/external/crashes.ts';
import { beforeAudit, waitsIn } from '../../harness/history/recovery.ts';
import { isApplicationRun } from '../../harness/history/external/background.ts';
import {
  Answers,
  USUAL_ERRORS,
  errorText,
  findAllowedShare,
  isError,
  isRefusal,
  isServerError,
  isClientBug,
  isTimeout,
} from '../../harness/history/errors.ts';
import { formatCount } from '../../harness/base/words.ts';
import { messageTemplate } from '../../harness/history/failure-name.ts';
import { explainMisreport } from '../../harness/history/external/misreports.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import { BURST_NS, type Burst, type EndedCall, findLargestBurst } from './bursts.ts';

const KINDS_SHOWN = 3;
/** A fault explains errors for this long after its end, and then until the function has succeeded once. */
const AFTERMATH_NS = 5e9;
/** Fewer errors than this may come from a brief stall of the machine. */
const ERRORS_MIN = 10;

interface ErrorGroup {
  readonly error: string;
  readonly type: 'fail' | 'info';
  readonly operations: Operation[];
}

/** The kind of an error: its text without the parts that vary, such as numbers. */
function kindOf(error: Json): string {
  return errorText(error).replace(/\d+/g, '#');
}

/**
 * These completions' errors with their counts, the most frequent first. Each kind is shown by its most frequent text,
 * because its numbers may be what matters, such as a status code.
 */
export function errorWords(completions: readonly (Operation | undefined)[]): string {
  const kinds = kindsIn(completions);
  return kinds.slice(0, KINDS_SHOWN).map(kindWords).join(', ') + (kinds.length > KINDS_SHOWN ? ', …' : '');
}

/** The most frequent kind in the words of `errorWords`. Undefined if no operation has an error. */
export function commonestError(operations: readonly Operation[]): string | undefined {
  const kind = kindsIn(operations.filter(({ error }) => error !== undefined)).at(0);
  return kind && kindWords(kind);
}

function kindsIn(completions: readonly (Operation | undefined)[]): string[][] {
  const texts = completions.map((completion) => errorText(completion?.error ?? 'no answer'));
  return largestFirst(texts, kindOf);
}

function kindWords(texts: readonly string[]): string {
  const [same] = largestFirst(texts, String);
  const others = texts.length - same.length;
  return `"${withRoundedMs(same[0])}" (${same.length}${others === 0 ? '' : `, and ${others} with other numbers`})`;
}

function largestFirst(texts: readonly string[], keyOf: (text: string) => string): string[][] {
  return [...Map.groupBy(texts, keyOf).values()].sort((a, b) => b.length - a.length);
}

function groupErrors(history: History): ErrorGroup[] {
  const groups = new Map<string, ErrorGroup>();
  for (const operation of history) {
    const { type, error } = operation;
    if (!isClient(operation) || error === undefined || (type !== 'fail' && type !== 'info')) continue;
    const kind = kindOf(error);
    const group = groups.getOrInsert(`${type} ${kind}`, { error: kind, type, operations: [] });
    group.operations.push(operation);
  }
  return [...groups.values()].sort((a, b) => b.operations.length - a.operations.length);
}

function explainClientBug({ error, operations }: ErrorGroup): Problem {
  const [first] = operations;
  const thrown = typeof first.error === 'string' ? first.error : error;
  return {
    title: 'The client has a bug',
    explanation:
      `The target's client threw ${operations.length} times instead of returning a result: ${thrown}. ` +
      'It is unknown what these operations did.',
    operations: operations.map(({ index }) => index),
    sentence: `The target's client threw an unexpected error during ${first.f}, so the outcome is unknown.`,
    culprit: first.index,
  };
}

/** The parts of the history in which no fault is active or has just ended. */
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
 *
 * @param isByNode whether each node may take its own time to serve again after a fault
 */
function groupCalmCalls(history: History, isByNode: boolean): Map<string, EndedCall[]> {
  const everSucceeded = new Set(history.filter(({ type }) => type === 'ok').map(({ f }) => f));
  // The errors of an instance that did not recover are a finding of the check `recovery`.
  const { healed = 0, lags = [] } = waitsIn(history).at(-1)?.value ?? {};
  const isUnrecovered = ({ f, time }: Operation): boolean =>
    time >= healed && lags.some((lag) => lag.f === f);
  const isFromCrash = explainByCrashes(history);
  const calls = calmParts(history).flatMap((part, faultsBefore) => {
    const followsFault = faultsBefore > 0;
    const served = new Set<string>();
    return pairCalls(part).flatMap(({ invoke, completion }) => {
      if (completion === undefined || isFromCrash(completion)) return [];
      if (followsFault && isUnrecovered(completion)) return [];
      const { f, node, type } = completion;
      const scope = isByNode && followsFault && node !== undefined ? `${f} ${node}` : f;
      if (type === 'ok') served.add(f).add(scope);
      // A function that never succeeds is judged from the first success of any other function.
      const counts = everSucceeded.has(f) ? served.has(scope) : served.size > 0;
      return counts ? [{ invoke, completion }] : [];
    });
  });
  return Map.groupBy(calls, ({ completion }) => completion.f);
}

interface CalmCalls {
  readonly f: string;
  readonly outcomes: readonly Operation[];
  /** The outcomes that are errors, other than a client's bugs and refusals that are regular responses. */
  readonly failures: readonly Operation[];
  readonly systemErrors: readonly Operation[];
  readonly burst: Burst;
  readonly isApplication: boolean;
}

function listCalmCalls(history: History, answers: Answers, { logs, isExternal }: CheckContext): CalmCalls[] {
  const thrown = new Set<unknown>(listFailedRequests(logs).map(({ error }) => error));
  const isApplication = isApplicationRun(history);
  const isSystemError = (outcome: Operation): boolean => {
    const { error = '' } = outcome;
    if (isServerError(error) || thrown.has(error)) return true;
    // The drivers of an application are a part of what is tested.
    return isApplication && !isRefusal(outcome) && !isTimeout(outcome);
  };
  return [...groupCalmCalls(history, isExternal === true)].map(([f, calls]) => {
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
  if (valid === true || !hasEverWorked || findAllowedShare(context.allowedErrors, f) === 0) return valid;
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
  const exceeds = ({ length }: readonly Operation[], defaultShare: number): boolean =>
    length > (allowedShare ?? defaultShare) * outcomes.length && (allowsNone || length >= ERRORS_MIN);
  if (isExternal === true && exceeds(systemErrors, USUAL_ERRORS.own)) return false;

  const spanNs = (failures.at(-1)?.time ?? 0) - (failures.at(0)?.time ?? 0);
  if (!allowsNone && spanNs < BURST_NS) return true;
  // The driver of a server throws for conflicts too, so errors in general have the higher default limit.
  const unrefused = isApplication ? failures.filter((error) => !isRefusal(error)) : [];
  if (!exceeds(failures, USUAL_ERRORS.doubtful) && !exceeds(unrefused, USUAL_ERRORS.own)) return true;
  const areMostlySystemErrors = 2 * systemErrors.length > failures.length;
  return areMostlySystemErrors ? false : 'unknown';
}

function explainErrors(calls: CalmCalls, valid: Validity, logs: CheckContext['logs']): Problem {
  const { f, outcomes, failures, systemErrors } = calls;
  const first = failures[0];
  const last = failures[failures.length - 1];
  const whyUnknown =
    systemErrors.length > 0 && last.time - first.time < BURST_NS
      ? 'They may be one brief outage, but its end was not seen: raise --time-limit.'
      : 'The system or its client may be the cause: check the client, and raise --operation-timeout if they time out.';
  const remedy =
    valid === false ? "The nodes report these errors themselves: see the nodes' logs." : whyUnknown;
  const kinds = new Set(systemErrors.map(({ error = '' }) => kindOf(error)));
  const logged = listFailedRequests(logs).find(
    (entry) => 'stack' in entry && kinds.has(kindOf(entry['error'])),
  );
  const stack = logged?.['stack'];
  return {
    ...(typeof stack === 'string' && { stack }),
    title: `${f} ${2 * failures.length > outcomes.length ? 'usually ' : ''}fails even without a fault`,
    kind: 'errors without a fault',
    origin: `${f}: ${messageTemplate(kindsIn(failures)[0][0])}`,
    sentence: `${failures.length} of ${outcomes.length} operations "${f}" ended in an error while no fault was active.`,
    explanation:
      `The errors were ${errorWords(failures)}. No fault explains them. ${remedy} ` +
      "If they are expected, raise the target's `allowedErrors`.",
    operations: [...new Set([first.index, last.index])],
    culprit: first.index,
  };
}

/** The simulator loses the messages of node programs without any fault, which explains their timeouts. */
function noteErrors(
  { f, outcomes, failures, systemErrors }: CalmCalls,
  { isExternal }: CheckContext,
): string[] {
  const notable = isExternal === true ? failures : systemErrors;
  if (notable.length === 0) return [];
  const share = `${formatCount(notable.length)} of ${formatCount(outcomes.length)}`;
  return [`Without a fault, ${share} operations "${f}" ended in an error: ${commonestError(notable)}.`];
}

/** If an application refuses most operations, few writes were tested. */
function noteRefusals(history: History, answers: Answers): string[] {
  const allRefusals = history.filter((entry) => answers.has(entry));
  const refused = Map.groupBy(allRefusals, ({ f }) => f);
  const counts = refused.size === 0 ? {} : countOutcomes(history);
  return [...refused].flatMap(([f, refusals]) => {
    const { ok } = counts[f];
    if (refusals.length <= ok) return [];
    return `Most operations "${f}" were refused, and ${formatCount(ok)} succeeded: ${commonestError(refusals)}.`;
  });
}

function summaryOf(groups: readonly ErrorGroup[], hasAuditErrors: boolean): string {
  const when = hasAuditErrors ? ' before the audit' : '';
  const most = groups.at(0);
  if (most === undefined) return `No operation ended with an error${when}.`;
  const total = groups.reduce((sum, { operations }) => sum + operations.length, 0);
  const kinds = groups.length === 1 ? '1 kind' : `${groups.length} kinds`;
  const ended = `${formatCount(total)} operations ended with an error${when}`;
  return `${ended}, of ${kinds}; most often ${errorWords(most.operations)}.`;
}

/**
 * Groups the operations that failed or have unknown outcomes by their error. Does not pass if a client threw, or if no
 * fault explains them.
 */
export const errors: Checker = {
  name: 'errors',
  check(fullHistory, context) {
    // The check `recovery` judges the failures in the audit.
    const history = beforeAudit(fullHistory);
    const hasAuditErrors = fullHistory.slice(history.length).some((entry) => entry.error !== undefined);
    const groups = groupErrors(history);
    const { misreports = [] } = context;
    const misreported = misreports
      .filter(({ isCertain }) => isCertain)
      .map((certain) =>
        explainMisreport(certain, undefined, callsAt(certain.operations.slice(0, 1), fullHistory).at(0)),
      );
    const bugs = [...misreported, ...groups.filter(isClientBug).map(explainClientBug)];
    const answers = new Answers();
    for (const entry of history) answers.add(entry);
    const calm = groups.length === 0 ? [] : listCalmCalls(history, answers, context);
    const judged = calm.map((calls) => ({ calls, valid: judgeErrors(calls, context) }));
    const found = [
      ...judged.filter(({ valid }) => valid === false),
      ...judged.filter(({ valid }) => valid === 'unknown'),
    ].map(({ calls, valid }) => ({ valid, problem: explainErrors(calls, valid, context.logs) }));
    const notes = [
      ...judged.flatMap(({ calls, valid }) => (valid === true ? noteErrors(calls, context) : [])),
      ...noteRefusals(history, answers),
    ];
    return {
      valid: worst([...found.map(({ valid }) => valid), bugs.length === 0 ? true : 'unknown']),
      summary:
        found.at(0)?.problem.sentence ?? misreported.at(0)?.sentence ?? summaryOf(groups, hasAuditErrors),
      problems: [...found.map(({ problem }) => problem), ...bugs],
      examined: {
        judged: history.filter((entry) => isClient(entry) && entry.type !== 'invoke').length,
        what: 'operation outcomes',
      },
      ...(notes.length > 0 && { notes }),
      details: {
        errors: groups.map(({ error, type, operations }) => ({
          error,
          example: errorText(operations[0].error ?? null),
          type,
          count: operations.length,
          first: operations[0].index,
        })),
      },
    };
  },
};
