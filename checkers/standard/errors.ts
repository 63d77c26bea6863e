/**
 * Groups and counts the errors of failed and indeterminate operations. Faults are meant to cause errors, so most errors
 * are no violation. Two kinds are no pass:
 *
 * - A client that threw, or that has certainly misreported an outcome, is a bug of the test. The effect of its
 *   operations is unknown.
 * - A function with more errors than the target allows while no fault is in force. That fails the run if the nodes
 *   report the errors as their own. Time-outs and the errors of a driver may be the client's mistake, so they leave the
 *   run without a verdict. Fewer such errors get a note, and so does one burst of them (bursts.ts).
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
import { getOrInsert } from '../../harness/base/collections.ts';
import { messageTemplate } from '../../harness/history/failure-name.ts';
import { explainMisreport } from '../../harness/history/external/misreports.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import { BURST_NS, type Burst, type EndedCall, findLargestBurst } from './bursts.ts';

/** The most kinds of errors that a sentence names. */
const KINDS_SHOWN = 3;
/** A fault explains errors for this long after its end, and then until the function has succeeded once. */
const AFTERMATH_NS = 5e9;
/** Fewer errors than this, or timeouts within a shorter time, may be a brief stall of the machine. */
const LEAST = { errors: 10, ns: BURST_NS };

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
 * These completions' errors with their counts, the most frequent first. Each kind is told by its most frequent text,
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
  return largestFirst(
    completions.map((completion) => errorText(completion?.error ?? 'no answer')),
    kindOf,
  );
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
    const group = getOrInsert(groups, `${type} ${kind}`, () => ({ error: kind, type, operations: [] }));
    group.operations.push(operation);
  }
  return [...groups.values()].sort((a, b) => b.operations.length - a.operations.length);
}

function clientBug({ error, operations }: ErrorGroup): Problem {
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
  let [next, calmFrom] = [0, 0];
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
 * The calls that no fault explains, by function.
 *
 * @param isByNode whether each node may take its own time to serve again after a fault
 */
function groupCalmCalls(history: History, isByNode: boolean): Map<string, EndedCall[]> {
  const working = new Set(history.filter(({ type }) => type === 'ok').map(({ f }) => f));
  // The errors of an instance that did not recover are a finding of the check `recovery`.
  const { healed = 0, lags = [] } = waitsIn(history).at(-1)?.value ?? {};
  const isLag = ({ f, time }: Operation): boolean => time >= healed && lags.some((lag) => lag.f === f);
  const isCrashed = explainByCrashes(history);
  const calls = calmParts(history).flatMap((part, faultsBefore) => {
    const served = new Set<string>();
    return pairCalls(part).flatMap(({ invoke, completion }) => {
      if (completion === undefined || isCrashed(completion) || (faultsBefore > 0 && isLag(completion)))
        return [];
      const { f, node, type } = completion;
      const place = isByNode && faultsBefore > 0 && node !== undefined ? `${f} ${node}` : f;
      if (type === 'ok') served.add(f).add(place);
      // A function that never succeeds is judged from the first success of any other function.
      const hasBegun = working.has(f) ? served.has(place) : served.size > 0;
      return hasBegun ? [{ invoke, completion }] : [];
    });
  });
  return Map.groupBy(calls, ({ completion }) => completion.f);
}

/** The calls of one function that no fault explains. */
interface CalmCalls {
  readonly f: string;
  readonly outcomes: readonly Operation[];
  readonly erred: readonly Operation[];
  /** The errors that the system reports as its own. */
  readonly own: readonly Operation[];
  readonly burst: Burst;
  readonly isApplication: boolean;
}

function listCalmCalls(history: History, answers: Answers, { logs, isExternal }: CheckContext): CalmCalls[] {
  const thrown = new Set<unknown>(listFailedRequests(logs).map(({ error }) => error));
  const isApplication = isApplicationRun(history);
  const isOwn = (outcome: Operation): boolean => {
    const { error = '' } = outcome;
    if (isServerError(error) || thrown.has(error)) return true;
    // The drivers of an application are a part of what is tested.
    return isApplication && !isRefusal(outcome) && !isTimeout(outcome);
  };
  return [...groupCalmCalls(history, isExternal === true)].map(([f, calls]) => {
    const outcomes = calls.map(({ completion }) => completion);
    const erred = outcomes.filter((one) => isError(one) && !isClientBug(one) && !answers.has(one));
    const burst = findLargestBurst(calls, new Set(erred));
    return { f, outcomes, erred, own: erred.filter(isOwn), burst, isApplication };
  });
}

function listFailedRequests(logs: CheckContext['logs']): LogEntry[] {
  return Object.values(logs).flatMap((log) => log.filter(({ event }) => event === 'request-failed'));
}

function judgeErrors(calls: CalmCalls, context: CheckContext): Validity {
  const { f, outcomes, erred, own, burst } = calls;
  const valid = judgeShare(calls, context);
  const hasEverWorked = outcomes.some(({ type }) => type === 'ok');
  if (valid === true || !hasEverWorked || findAllowedShare(context.allowedErrors, f) === 0) return valid;
  const withoutBurst = (list: readonly Operation[]): Operation[] =>
    list.filter((one) => !burst.errors.has(one));
  const rest = { outcomes: withoutBurst(outcomes), erred: withoutBurst(erred), own: withoutBurst(own) };
  if (judgeShare({ ...calls, ...rest }, context) !== true) return valid;
  // Errors that go on until the end of the run may be the start of a long outage.
  return burst.hasEnded || 'unknown';
}

function judgeShare(calls: CalmCalls, { allowedErrors, isExternal }: CheckContext): Validity {
  const { f, outcomes, erred, own, isApplication } = calls;
  const given = findAllowedShare(allowedErrors, f);
  const exceeds = ({ length }: readonly Operation[], share: number): boolean =>
    length > share * outcomes.length && length >= (given === 0 ? 1 : LEAST.errors);
  const isLasting = given === 0 || (erred.at(-1)?.time ?? 0) - (erred.at(0)?.time ?? 0) >= LEAST.ns;
  if (isExternal === true && exceeds(own, given ?? USUAL_ERRORS.own)) return false;
  const unrefused = isApplication ? erred.filter((error) => !isRefusal(error)) : [];
  // The driver of a server throws for conflicts too, so by default only a majority of such errors counts.
  const isTooMany =
    exceeds(erred, given ?? USUAL_ERRORS.doubtful) || exceeds(unrefused, given ?? USUAL_ERRORS.own);
  if (!isLasting || !isTooMany) return true;
  return 2 * own.length > erred.length ? false : 'unknown';
}

function explainErrors(
  { f, outcomes, erred, own }: CalmCalls,
  valid: Validity,
  logs: CheckContext['logs'],
): Problem {
  const [first, last] = [erred[0], erred[erred.length - 1]];
  const doubt =
    own.length > 0 && last.time - first.time < BURST_NS
      ? 'They may be one brief outage, but its end was not seen: raise --time-limit.'
      : 'The system or its client may be the cause: check the client, and raise --operation-timeout if they time out.';
  const remedy = valid === false ? "The nodes report these errors themselves: see the nodes' logs." : doubt;
  const kinds = new Set(own.map(({ error = '' }) => kindOf(error)));
  const stack = listFailedRequests(logs).find(
    (entry) => 'stack' in entry && kinds.has(kindOf(entry['error'])),
  )?.['stack'];
  return {
    ...(typeof stack === 'string' && { stack }),
    title: `${f} ${2 * erred.length > outcomes.length ? 'usually ' : ''}fails even without a fault`,
    kind: 'errors without a fault',
    origin: `${f}: ${messageTemplate(kindsIn(erred)[0][0])}`,
    sentence: `${erred.length} of ${outcomes.length} operations "${f}" ended in an error while no fault was active.`,
    explanation:
      `The errors were ${errorWords(erred)}. No fault explains them. ${remedy} ` +
      "If they are expected, raise the target's `allowedErrors`.",
    operations: [...new Set([first.index, last.index])],
    culprit: first.index,
  };
}

/** The simulator loses the messages of node programs without any fault, which explains their timeouts. */
function noteErrors({ f, outcomes, erred, own }: CalmCalls, { isExternal }: CheckContext): string[] {
  const told = isExternal === true ? erred : own;
  if (told.length === 0) return [];
  const share = `${formatCount(told.length)} of ${formatCount(outcomes.length)}`;
  return [`Without a fault, ${share} operations "${f}" ended in an error: ${commonestError(told)}.`];
}

/** An application that mostly refuses has had few writes to get wrong. */
function noteRefusals(history: History, answers: Answers): string[] {
  const refused = Map.groupBy(
    history.filter((entry) => answers.has(entry)),
    ({ f }) => f,
  );
  const counts = refused.size === 0 ? {} : countOutcomes(history);
  return [...refused].flatMap(([f, own]) => {
    const { ok } = counts[f];
    const error = commonestError(own);
    return own.length > ok
      ? `Most operations "${f}" were refused, and ${formatCount(ok)} succeeded: ${error}.`
      : [];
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
  check(whole, context) {
    // The check `recovery` judges the failures in the audit.
    const history = beforeAudit(whole);
    const hasAuditErrors = whole.slice(history.length).some((entry) => entry.error !== undefined);
    const groups = groupErrors(history);
    const { misreports = [] } = context;
    const misreported = misreports
      .filter(({ isCertain }) => isCertain)
      .map((certain) =>
        explainMisreport(certain, undefined, callsAt(certain.operations.slice(0, 1), whole).at(0)),
      );
    const bugs = [...misreported, ...groups.filter(isClientBug).map(clientBug)];
    const answers = new Answers();
    for (const entry of history) answers.add(entry);
    const calm = groups.length === 0 ? [] : listCalmCalls(history, answers, context);
    const judged = calm.map((calls) => ({ calls, valid: judgeErrors(calls, context) }));
    const found = [false, 'unknown']
      .flatMap((wanted) => judged.filter(({ valid }) => valid === wanted))
      .map(({ calls, valid }) => ({ valid, problem: explainErrors(calls, valid, context.logs) }));
    const notes = [
      ...judged.flatMap(({ calls, valid }) => (valid === true ? noteErrors(calls, context) : [])),
      ...noteRefusals(history, answers),
    ];
    return {
      valid: worst([...found.map(({ valid }) => valid), bugs.length === 0 || 'unknown']),
      summary:
        found.at(0)?.problem.sentence ?? misreported.at(0)?.sentence ?? summaryOf(groups, hasAuditErrors),
      problems: [...found.map(({ problem }) => problem), ...bugs],
      examined: {
        judged: history.reduce((sum, entry) => sum + Number(isClient(entry) && entry.type !== 'invoke'), 0),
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
