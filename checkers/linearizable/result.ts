/**
 * The answer of `checkLinearizable`, and its wording for people. Outcomes of searches name calls by position; the
 * evidence here names operations by their indices in the history.
 */
import { defined, type Json } from '../../harness/base/json.ts';
import type { Examined, Problem, Validity } from '../../harness/history/checker.ts';
import { guarded } from '../models/guard.ts';
import { capitalized, plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { describeOperation, type Model } from '../models/model.ts';
import type { Calls } from './calls.ts';
import { formatDiagnosis, type Diagnosis } from './explain/diagnose.ts';
import type { PartOutcome } from './part-search.ts';
import type { Algorithm } from './search.ts';
import { sizeOf, type Part } from './split.ts';

/** One operation that a result cites as evidence. */
export interface OperationEvidence {
  /** The number of the client process that performed the operation. */
  readonly process: number;
  /** The operation in words, such as `read → 3`. */
  readonly text: string;
  /** The index of the invocation in the history. */
  readonly invoked: number;
  /** The index of the completion in the history. Null if the outcome is unknown. */
  readonly returned: number | null;
}

/** An operation that could come next according to its timing, but whose result the model rejects. */
export interface StuckEvidence extends OperationEvidence {
  /** Why the model rejects the operation at this point. */
  readonly why: string;
}

/** A prefix of a history that is not linearizable. */
export interface FailingPrefix {
  /** The index of the prefix's last entry. Operations that are still open there count as having unknown outcomes. */
  readonly end: number;
  /** True if no shorter prefix fails. False if the checker stopped looking for a shorter prefix. */
  readonly exact: boolean;
}

/** The verdict on one key, with its evidence. */
export interface KeyResult {
  /** The key that was checked. Null if the history has no keys. */
  readonly key: Json;
  /** Whether the operations on this key are linearizable. */
  readonly valid: Validity;
  /** Why the verdict is `unknown`. Otherwise null. */
  readonly why: string | null;
  /** The name of the monitor or search that gave the verdict. Empty if there is no verdict. */
  readonly by: string;
  /** The number of operations that ended with `ok`. */
  readonly completed: number;
  /** The number of operations with an unknown outcome. */
  readonly crashed: number;
  /** Number of completed operations in `linearization`. */
  readonly explained: number;
  /**
   * For a failing key: the longest order of operations that the model allows, as indices of invocations. For a passing
   * key: a complete order, if you set `witness`.
   */
  readonly linearization: readonly number[];
  /** The last few operations of `linearization`. */
  readonly last: readonly OperationEvidence[];
  /** The state after `linearization`, in words. */
  readonly state: string;
  /** For a failing key: the candidates for the step after `linearization`. The model rejects each candidate. */
  readonly stuck: readonly StuckEvidence[];
  /** For a failing key: the shortest prefix of the history that fails. Null if the checker did not find it. */
  readonly prefix: FailingPrefix | null;
  /**
   * For a failing key: a few operations that are enough to show the failure. Empty if the checker found no such
   * operations in a reasonable number of steps.
   */
  readonly core: readonly OperationEvidence[];
  /**
   * True if the failure needs every operation in `core`. The checker assumes that an operation outside `core` may or
   * may not have taken effect, with any result.
   */
  readonly coreIsMinimal: boolean;
  /** A remark for the report, if `core` is not proved to be minimal. It has no final full stop. */
  readonly coreNote?: string;
  /** Why the operations in `core` contradict each other, without a final full stop. Null if no reason is known. */
  readonly reason: string | null;
  /** For a failing key: what is wrong, in plain words. Absent if `explain` is false. */
  readonly diagnosis?: Diagnosis;
  /** The start and end of the failure, in nanoseconds since the start of the test. Null if there is no failure. */
  readonly window: readonly [number, number] | null;
  /** The effort of the search: how many combinations of applied operations and resulting state it tried. */
  readonly configurations: number;
}

/** The verdict on a history. */
export interface LinearizableResult {
  /** True if every key is linearizable, false if some key is not, and otherwise `unknown`. */
  readonly valid: Validity;
  /** The model's name. */
  readonly model: string;
  /** The algorithm that the options selected. The field `by` of each key names the algorithm that decided it. */
  readonly algorithm: Algorithm;
  /** Why the whole history has no verdict, such as a bug in the model. Otherwise null. */
  readonly why: string | null;
  /** The number of operations checked. It excludes operations that failed or that carry no information. */
  readonly operations: number;
  /** Counts the completed operations whose results could have shown a violation, on the keys with a verdict. */
  readonly examined: Examined;
  /** The sum of `configurations` over all keys, which measures the effort of the search. */
  readonly configurations: number;
  /** The real time that the check took. */
  readonly tookMs: number;
  /** The verdict and the evidence for each key. */
  readonly keys: readonly KeyResult[];
}

/** How many stuck operations the text names besides the first. The table lists all of them. */
const OTHERS_SHOWN = 2;
/** A core with more operations is not listed in words. */
const CORE_SHOWN = 6;
const SHORT_TEXT_MAX = 40;
const NOT_MINIMAL_NOTE = 'these operations are impossible together; some may be unnecessary';
/** Number of operations shown from the end of a linearization. */
const LAST_SHOWN = 5;
const NO_REASON = 'the check did not finish';
const ADVICE = 'more time or memory to check, fewer clients or more keys';

function toEvidence(model: Model, calls: Calls, call: number): OperationEvidence {
  const { process, invoked, returned } = calls.columns;
  const operation = calls.operation(call);
  return {
    process: process[call],
    text: guarded(model, 'describe', operation, () => describeOperation(model, operation)),
    invoked: invoked[call],
    returned: calls.hasCrashed(call) ? null : returned[call],
  };
}

export function keyResult(model: Model, part: Part, outcome: PartOutcome): KeyResult {
  const { valid, why = null, by, state, coreIsMinimal, configurations } = outcome;
  const { length, completed } = sizeOf(part);
  const withoutEvidence: KeyResult = {
    key: part.key ?? null,
    valid,
    why,
    by,
    completed,
    crashed: length - completed,
    explained: completed,
    linearization: [],
    last: [],
    state,
    stuck: [],
    prefix: null,
    core: [],
    coreIsMinimal,
    reason: null,
    window: null,
    configurations,
  };
  const hasEvidence = valid !== true || outcome.order.length > 0;
  return hasEvidence ? withEvidence(withoutEvidence, model, part.calls, outcome) : withoutEvidence;
}

function withEvidence(base: KeyResult, model: Model, calls: Calls, outcome: PartOutcome): KeyResult {
  const { order, stuck, core, valid, failedAt, failedAtIsExact, reason } = outcome;
  const inWords = (call: number): OperationEvidence => {
    const operation = toEvidence(model, calls, call);
    return { ...operation, text: outcome.diagnosis?.labels?.[operation.invoked] ?? operation.text };
  };
  const { invoked, returned } = calls.columns;
  // If the step budget ended the order before the culprit, its stuck calls are unrelated to the failure.
  const reachesCulprit = stuck.some(({ call }) => invoked[call] === outcome.diagnosis?.culprit.invoked);
  const failingCalls = reachesCulprit || core.length === 0 ? stuck.map(({ call }) => call) : core;
  return {
    ...base,
    explained: valid === true ? base.completed : order.filter((call) => !calls.hasCrashed(call)).length,
    linearization: order.map((call) => invoked[call]),
    last: valid === true ? [] : order.slice(-LAST_SHOWN).map(inWords),
    stuck: stuck.map(({ call, why: whyNot }) => ({ ...inWords(call), why: whyNot })),
    prefix: failedAt === undefined ? null : { end: returned[failedAt], exact: failedAtIsExact },
    core: core.map(inWords),
    reason: reason === '' ? null : reason,
    window: windowOf(calls, failingCalls),
    ...(core.length > 0 && !outcome.coreIsMinimal && { coreNote: NOT_MINIMAL_NOTE }),
    ...(outcome.diagnosis !== undefined && { diagnosis: outcome.diagnosis }),
  };
}

/** From the earliest invocation among these calls to the return of the first in the list. */
function windowOf({ columns }: Calls, calls: readonly number[]): readonly [number, number] | null {
  const { invokedAt, returnedAt } = columns;
  if (calls.length === 0) return null;
  const from = calls.reduce((earliest, call) => Math.min(earliest, invokedAt[call]), Infinity);
  return [from, Math.max(from, returnedAt[calls[0]])];
}

export function summaryOf({ valid, model, operations, keys, why }: LinearizableResult): string {
  if (why !== null) return `Not checked: ${why}.`;
  const total = plural(operations, 'operation');
  const onKeys = keys.length > 1 ? ` on ${plural(keys.length, 'key')}` : '';
  if (valid === true) return `Linearizable: ${total}${onKeys} fit the model ${model}.`;
  const keysWithVerdict = keys.filter((key) => key.valid === valid);
  const where = keys.length > 1 ? ` on ${keysWithVerdict.length} of ${keys.length} keys` : '';
  const scope = `(model ${model}, ${total})`;
  if (valid === 'unknown')
    return `Linearizability is unknown${where}: ${keysWithVerdict[0].why ?? NO_REASON} ${scope}.`;
  const unknownKeys = keys.filter((key) => key.valid === 'unknown').length;
  const unknownNote =
    unknownKeys === 0 ? '' : `; ${unknownKeys} ${unknownKeys === 1 ? 'was' : 'were'} not fully checked`;
  return `No order of the operations explains their results${where}${unknownNote} ${scope}.`;
}

/**
 * The problems of a result: the invalid keys or, if there are none, the undecided keys. Keys whose failure shows in
 * the fewest operations come first, because they are understood soonest.
 */
export function problemsOf(
  result: LinearizableResult,
  explain: (key: KeyResult) => Problem = problemOf,
): Problem[] {
  if (result.why !== null) return [{ title: 'The model is at fault', explanation: `${result.why}.` }];
  return wrongKeys(result).map((key) => explain(key));
}

/** The keys that have problems, in the order of their problems. */
export function wrongKeys(result: LinearizableResult): KeyResult[] {
  const keys = result.keys.filter((key) => key.valid === result.valid && key.valid !== true);
  const coreSize = ({ core }: KeyResult): number =>
    core.length === 0 ? Number.MAX_SAFE_INTEGER : core.length;
  return keys.sort((left, right) => coreSize(left) - coreSize(right));
}

export function problemOf(key: KeyResult): Problem {
  return key.valid === false ? failureProblem(key) : unknownProblem(key);
}

function failureProblem(key: KeyResult): Problem {
  // The strongest evidence comes first, because the rest is cut off where there is little room.
  const quote = createQuoter(key.diagnosis?.labels);
  const rejection = describeRejection(key, quote);
  const evidence = [...rejection, ...describeCore(key, quote), ...describePrefix(key)];
  const orderReachesCulprit = rejection.length > 0;
  if (orderReachesCulprit) evidence.push(...describeDeadEnd(key, quote));
  const explanation = [
    ...(evidence.length > 0 ? evidence : ['No order of the operations explains their results.']),
    'A single server that runs one operation at a time could not have returned these results.',
  ];
  return {
    title: `${nameOf(key)} is not linearizable`,
    explanation: explanation.join(' '),
    operations: indicesOf([...key.core, ...key.last, ...key.stuck]),
    ...defined({ window: key.window ?? undefined, key: key.key ?? undefined }),
    ...(key.diagnosis === undefined ? {} : diagnosisFields(key.diagnosis, key.core)),
  };
}

function diagnosisFields(diagnosis: Diagnosis, core: KeyResult['core']): Partial<Problem> {
  const { kind, culprit, subject, mismatch, shown, labels, missed, missedAgain } = diagnosis;
  return {
    kind,
    // If later reads missed the write too, it is lost. Shrinking may drop those reads, so the name by which a known
    // failure is recognized (`namedAs`) keeps the original kind.
    ...(missedAgain && { kind: 'lost write', namedAs: kind }),
    sentence: formatDiagnosis(`${capitalized(subject)} by process ${culprit.process}`, diagnosis),
    culprit: culprit.invoked,
    operations: indicesOf([...core, ...shown]),
    ...defined({ mismatch, labels, missed }),
  };
}

/** A sentence on why the culprit cannot follow the longest order. Empty if that order does not reach the culprit. */
function describeRejection({ stuck, diagnosis }: KeyResult, quote: Quoter): string[] {
  const culprit = stuck.find(({ invoked }) => invoked === diagnosis?.culprit.invoked);
  return culprit === undefined ? [] : [`${capitalized(quote(culprit))} is ${culprit.why}.`];
}

/** Sentences on the core: the few operations that are impossible by themselves. */
function describeCore({ core, reason, coreNote, diagnosis }: KeyResult, quote: Quoter): string[] {
  if (core.length === 0) return [];
  // The problem's operations include some that only help to understand the core.
  const shownCount = new Set([...core, ...(diagnosis?.shown ?? [])].map(({ invoked }) => invoked)).size;
  const subject =
    shownCount > core.length
      ? `${core.length} of the ${shownCount} operations shown`
      : plural(core.length, 'operation');
  const verb = core.length === 1 ? 'is impossible' : 'are impossible together';
  const list = core.length > CORE_SHOWN ? '' : `: ${core.map(quote).join('; ')}`;
  return [
    `${subject} ${verb}, given the timing of the others${list}.`,
    ...(coreNote === undefined ? [] : ['A subset of them may be enough to show the violation.']),
    ...(reason === null ? [] : [`${capitalized(reason)}.`]),
  ];
}

function describePrefix({ prefix }: KeyResult): string[] {
  if (prefix === null) return [];
  return [
    `The history up to index ${prefix.end} is enough to show the violation` +
      (prefix.exact ? ', and no shorter prefix is.' : '.'),
  ];
}

/** The end of the longest order, and the operations that cannot follow it. */
function describeDeadEnd(key: KeyResult, quote: Quoter): string[] {
  return [
    `${describeLongestOrder(key, quote)}.`,
    ...(key.stuck.length > 1 ? [describeAlternatives(key.stuck.slice(1), quote)] : []),
  ];
}

function indicesOf(
  operations: readonly Pick<OperationEvidence, 'invoked' | 'returned'>[],
): readonly number[] {
  const indices = operations.flatMap(({ invoked, returned }) => [invoked, returned ?? invoked]);
  return [...new Set(indices)].sort((a, b) => a - b);
}

function unknownProblem(key: KeyResult): Problem {
  const tried = `${plural(key.configurations, 'configuration')} tried`;
  const why = key.why ?? NO_REASON;
  const reason = capitalized(why);
  const title = `${nameOf(key)} could not be decided`;
  // No search ran: either the model has a bug, or no monitor applies.
  if (key.configurations === 0) return { title, explanation: `${reason}.` };
  const state = key.state === '' ? 'the initial state' : key.state;
  const soFar = `${describeLongestOrder(key, createQuoter())}; the state is ${state}. No violation was found so far`;
  return { title, explanation: `${reason} (${tried}). ${soFar}; ${ADVICE} would help.` };
}

function describeLongestOrder({ explained, completed, last }: KeyResult, quote: Quoter): string {
  const order = 'The longest valid order found';
  const end = last.at(-1);
  if (end === undefined) return `${order} is empty`;
  const covered = `${explained} of ${plural(completed, 'completed operation')}`;
  return `${order} covers ${covered} and ends with ${quote(end)}`;
}

function describeAlternatives(alternatives: readonly OperationEvidence[], quote: Quoter): string {
  const more = alternatives.length - OTHERS_SHOWN;
  const named = alternatives.slice(0, OTHERS_SHOWN).map(quote).join('; ');
  return `Other operations cannot come next either: ${named}${more > 0 ? `; and ${more} more` : ''}.`;
}

type Quoter = (operation: OperationEvidence) => string;

/**
 * Names the operations of one explanation, as in `process 4's read → 5 (index 86–88)`. The quoter remembers whether it
 * has quoted a long text, and leaves out later ones, because the reads of a long list all look alike.
 */
function createQuoter(excerpts: Diagnosis['labels'] = {}): Quoter {
  let longTexts = 0;
  return ({ process, text, invoked, returned }) => {
    const isLong = text.length > SHORT_TEXT_MAX || invoked in excerpts;
    if (isLong) longTexts++;
    const isOmitted = isLong && longTexts > 1;
    const where = returned === null ? `${invoked}, crashed` : `${invoked}–${returned}`;
    return `process ${process}'s ${isOmitted ? 'operation' : text} (index ${where})`;
  };
}

function nameOf({ key }: KeyResult): string {
  return key === null ? 'The history' : `Key ${show(key)}`;
}
