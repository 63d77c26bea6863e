/**
 * Says in one sentence what is wrong with a history that has no order. Most failures are of a few kinds: a read missed
 * a write, saw an older value than an earlier read, or shows an element twice. Each rule here recognizes one kind from
 * the core (minimize.ts) and the longest order. If no rule applies, the sentence names the culprit, which is the call
 * that fits nowhere, and the state that forbids it.
 *
 * The rules only choose words. The verdict and the core do not depend on them.
 */
import { canonical, defined, equal, type Json } from '../../../harness/base/json.ts';
import { plural } from '../../../harness/base/words.ts';
import { show } from '../../../harness/history/words.ts';
import { isShort, showElements } from '../../common/excerpt.ts';
import type { Calls } from '../calls.ts';
import type { StateMachine } from '../state-machine.ts';
import { elementsOf, Failure, READS, shorten, SHOWN_MAX, type Access, type Evidence } from './failure.ts';

/** What is wrong with a history, in words. Operations are named by the indices of their invocations. */
export interface Diagnosis {
  /** The category under which reports list the failure. */
  readonly kind: 'stale read' | 'lost write' | 'duplicated write' | 'impossible answer';
  /** The operation that the model cannot explain: the index of its invocation, and its process. */
  readonly culprit: { readonly invoked: number; readonly process: number };
  /** The start of the sentence in the report, such as `read`. The report adds the node or process after it. */
  readonly subject: string;
  /** The rest of that sentence, such as `missed write 5`. */
  readonly predicate: string;
  /** Why the model rejects the culprit, if its `step` says so with `reject`. */
  readonly rejection?: string;
  /** The result that the culprit should have had, and its actual result. */
  readonly mismatch?: { readonly expected: string; readonly got: string };
  /** The state that the culprit should have seen, in `words`. The state began when the operation `since` ended. */
  readonly inForce?: { readonly since: number; readonly words: string };
  /** The number of further updates that ran between the operations in `shown` and may have changed the state. */
  readonly hidden?: number;
  /** The write that the culprit missed. If that write is unknown, a read that saw its effect. */
  readonly missed?: number;
  /** For a stale read of a write that never came back: the later reads, which all missed the write too. */
  readonly missedAgain?: readonly number[];
  /** Excerpts of the long reads in `shown` that keep the offending element, by the index of the invocation. */
  readonly labels?: Readonly<Record<number, string>>;
  /** Up to five operations that show the failure. */
  readonly shown: readonly {
    readonly invoked: number;
    readonly returned: number | null;
    readonly text: string;
  }[];
}

/** The result of a rule. */
interface Finding extends Pick<Diagnosis, 'kind' | 'subject' | 'predicate' | 'mismatch'> {
  /** The call that the culprit contradicts. */
  readonly witness?: number | undefined;
  /** The call that wrote what the culprit saw. */
  readonly source?: number | undefined;
  /** The state after the witness, in words. */
  readonly inForce?: string;
  /** The element that the culprit repeats or lacks. */
  readonly element?: Access;
}

export function diagnose(calls: Calls, machine: StateMachine, evidence: Evidence): Diagnosis {
  const { culprit, core } = evidence;
  const { invoked, returned, process } = calls.columns;
  const failure = new Failure(calls, machine, evidence);
  const { witness, source, inForce, element, ...words } =
    matchDuplicatedElement(failure) ??
    matchMissingElement(failure) ??
    matchEarlierState(failure) ??
    matchReplacedValue(failure) ??
    matchDisagreeingReads(failure) ??
    describeImpossibleStep(failure);
  const witnessWriter = witness === undefined ? undefined : failure.writerOf(witness);
  const mostRelevantFirst = new Set([culprit, witness, ...core.toReversed(), source, witnessWriter]);
  const shown = [...mostRelevantFirst].filter((call) => call !== undefined).slice(0, SHOWN_MAX);
  const isMiss = witness !== undefined && (words.kind === 'stale read' || words.kind === 'lost write');
  const missed = isMiss ? (witnessWriter ?? witness) : undefined;
  const missedAgain =
    missed === undefined ? [] : failure.listLaterMisses(missed).map((call) => invoked[call]);
  const longReads = shown.filter((call) => failure.listLongReads(call).length > 0);
  const labels = Object.fromEntries(longReads.map((call) => [invoked[call], failure.text(call, element)]));
  const hasStateInForce = witness !== undefined && inForce !== undefined;
  return {
    ...words,
    ...defined({
      rejection: failure.findRejection(),
      labels: longReads.length > 0 ? labels : undefined,
      missed: missed === undefined ? undefined : invoked[missed],
      missedAgain: missedAgain.length > 0 ? missedAgain : undefined,
    }),
    culprit: { invoked: invoked[culprit], process: process[culprit] },
    ...defined({
      inForce: hasStateInForce ? { since: invoked[witness], words: inForce } : undefined,
      hidden: words.kind === 'impossible answer' ? failure.countUpdatesAmong(shown) : undefined,
    }),
    shown: shown.map((call) => ({
      invoked: invoked[call],
      returned: calls.hasCrashed(call) ? null : returned[call],
      text: failure.text(call, element),
    })),
  };
}

/** The headline of a diagnosis. `actor` is its subject with a node or a process, such as `Read on n5`. */
export function formatDiagnosis(actor: string, { predicate, missedAgain, rejection }: Diagnosis): string {
  const sentences = [`${actor} ${predicate}.`];
  if (missedAgain !== undefined)
    sentences.push(`The write was lost: ${plural(missedAgain.length, 'later read')} missed it too.`);
  if (rejection !== undefined) sentences.push(`The model says: ${rejection}.`);
  return sentences.join(' ');
}

/** Matches if the culprit shows an element twice although only one call added it. */
function matchDuplicatedElement(failure: Failure): Finding | undefined {
  const { culprit, core } = failure.evidence;
  const failsAlone = core.length <= 1;
  if (!failsAlone) return undefined;
  for (const { list, value } of failure.reads(culprit)) {
    const repeats = [...Map.groupBy(elementsOf(value), canonical).values()].find(({ length }) => length > 1);
    if (repeats === undefined) continue;
    const element = { list, value: repeats[0] };
    const findAdds = (call: number): Access[] => failure.adds(call).filter((add) => isSame(add, element));
    // A transaction that adds the element twice is listed twice.
    const adders = failure.allCalls().flatMap((call) => findAdds(call).map(() => call));
    if (adders.length !== 1) continue;
    const times = repeats.length === 2 ? 'twice' : `${repeats.length} times`;
    return {
      kind: 'duplicated write',
      subject: failure.subject,
      predicate: `saw ${elementWords(element)} ${times}, though it was added only once`,
      mismatch: { expected: `${show(element.value)} once`, got: `${show(element.value)} ${times}` },
      witness: adders[0],
      element,
    };
  }
  return undefined;
}

/** Matches if the culprit lacks an element that an earlier call had added or seen. */
function matchMissingElement(failure: Failure): Finding | undefined {
  // A counter has `add` too, but no elements.
  if (typeof failure.machine.initialValue === 'number') return undefined;
  const { culprit, core } = failure.evidence;
  const calls = failure.allCalls();
  const onlyGrows = calls.every((call) => failure.isPure(call) || failure.adds(call).length > 0);
  // If other calls can remove elements, only a core of the add and the culprit proves that none of them did.
  if (!onlyGrows && core.length !== 2) return undefined;
  const adders = onlyGrows ? [...core, ...calls] : core;
  const added = findLackedElement(failure, adders, (call) => failure.adds(call));
  const readers = onlyGrows ? core : [];
  const found = added ?? findLackedElement(failure, readers, (call) => failure.reads(call).flatMap(itemsOf));
  if (found === undefined) return undefined;
  const { witness, element } = found;
  const kind = onlyGrows && isMissingAtEnd(failure, element) ? 'lost write' : 'stale read';
  const { result = null } = failure.calls.operation(culprit);
  // A result that is not a collection has no elements, so the sentence names the missed operation instead.
  if (added !== undefined && (result === null || typeof result === 'string')) {
    const expected = `a result that includes ${failure.text(witness)}`;
    const got = result === null ? valueWords(result) : showElements(result, [element.value]);
    return { ...describeStaleRead(failure, witness, expected), mismatch: { expected, got }, kind, element };
  }
  const origin = added === undefined ? 'which another read had seen' : 'which had been added';
  return {
    kind,
    subject: failure.subject,
    predicate: `missed ${elementWords(element)}, ${origin} ${failure.timeBeforeCulprit(witness)}`,
    mismatch: { expected: `a result with ${elementWords(element)}`, got: 'a result without it' },
    witness,
    element,
    inForce: `has ${elementWords(element)}`,
  };
}

/** Whether the last read of the history comes after the culprit, and still lacks the element. */
function isMissingAtEnd(failure: Failure, element: Access): boolean {
  const readsList = (call: number): boolean => failure.reads(call).some(({ list }) => list === element.list);
  const lastRead = failure.allCalls().findLast(readsList);
  if (lastRead === undefined || !failure.precedes(failure.evidence.culprit, lastRead)) return false;
  return failure.createLackTest(lastRead)(element);
}

/** The first of these calls that precedes the culprit and has an element that the culprit lacks. */
function findLackedElement(
  failure: Failure,
  calls: readonly number[],
  elementsIn: (call: number) => Access[],
): { witness: number; element: Access } | undefined {
  const { culprit } = failure.evidence;
  const lacks = failure.createLackTest(culprit);
  for (const witness of calls) {
    const element = failure.precedes(witness, culprit) ? elementsIn(witness).find(lacks) : undefined;
    if (element !== undefined) return { witness, element };
  }
  return undefined;
}

/** Matches if the culprit fits an earlier state of the order, which a call replaced before the culprit began. */
function matchEarlierState(failure: Failure): Finding | undefined {
  const { culprit, core, order = [] } = failure.evidence;
  const needs = failure.cell(culprit)?.needs;
  const lastFitting = failure.states.findLastIndex((state) => failure.allowsCulprit(state));
  const isObserver = needs !== undefined || failure.isPure(culprit);
  if (lastFitting < 0 || !isObserver) return undefined;
  const source = order.slice(0, lastFitting).findLast((call) => !failure.isPure(call));
  const laterCalls = order.slice(lastFitting).filter((call) => failure.precedes(call, culprit));
  // Other orders are possible, so only the core and real time can prove that a call comes after the earlier state.
  const overwrites = (call: number): boolean =>
    failure.cell(call)?.leaves !== undefined && (source === undefined || failure.precedes(source, call));
  const coreProvesOrder = core.length === 2 || needs !== undefined;
  const provenLater = coreProvesOrder ? laterCalls.filter((call) => core.includes(call)) : [];
  // The best witness is an update in the core, then any overwrite that real time proves, then a read in the core.
  const witness =
    provenLater.findLast((call) => !failure.isPure(call)) ??
    laterCalls.findLast(overwrites) ??
    provenLater.at(-1);
  // A culprit that is a core by itself is impossible whatever came before it, so it is not merely stale.
  if (witness === undefined || core.length === 1) return undefined;
  const after = failure.states[order.indexOf(witness) + 1];
  const value = failure.valueAfter(witness);
  const state = value === undefined || !isShort(value) ? failure.contrast(after) : valueWords(value);
  const expected = after === failure.states.at(-1) ? state : `${state} or a later value`;
  return {
    ...describeStaleRead(failure, witness, expected),
    source: needs === undefined ? undefined : source,
  };
}

/** Like `matchEarlierState`, but from the core alone, for a register whose history is too long to find an order. */
function matchReplacedValue(failure: Failure): Finding | undefined {
  const { culprit, core, order } = failure.evidence;
  const needs = failure.cell(culprit)?.needs;
  if (order !== undefined || needs === undefined || core.length > SHOWN_MAX) return undefined;
  for (const witness of core.filter((call) => failure.precedes(call, culprit)).toReversed()) {
    const value = failure.valueAfter(witness);
    if (value !== undefined && !equal(value, needs))
      return describeStaleRead(failure, witness, `${valueWords(value)} or a later value`);
  }
  return undefined;
}

function describeStaleRead(failure: Failure, witness: number, expected: string): Finding {
  const value = failure.valueAfter(witness);
  const finished = `${failure.text(witness)}, which had finished`;
  const afterRead =
    value === undefined ? `contradicts ${finished}` : `missed the value ${show(value)}, which had been read`;
  const verb = failure.isPure(witness) ? afterRead : `missed ${finished}`;
  return {
    kind: 'stale read',
    subject: failure.subject,
    predicate: `${verb} ${failure.timeBeforeCulprit(witness)}`,
    mismatch: describeMismatch(failure, expected),
    witness,
    inForce: expected,
  };
}

/** The state that the culprit had to find, against its own result. Only a plain read returns a state. */
function describeMismatch(failure: Failure, state: string): NonNullable<Finding['mismatch']> {
  const { culprit } = failure.evidence;
  const { f, argument, result = null } = failure.calls.operation(culprit);
  const { needs, lacks } = failure.cell(culprit) ?? {};
  if (lacks !== undefined) return { expected: `a match with ${state}`, got: 'no match' };
  const longRead = f === 'txn' ? undefined : failure.listLongReads(culprit).at(0);
  if (needs !== undefined && longRead === undefined)
    return { expected: state, got: `${f === 'cas' ? 'a match with ' : ''}${valueWords(needs)}` };
  const isPlainRead = READS.includes(f) && argument === null;
  return {
    expected: isPlainRead ? state : `a result that fits the state ${state}`,
    got: longRead === undefined ? shorten(valueWords(result)) : failure.excerpt(culprit, longRead),
  };
}

/** Matches if two reads saw different values, and no call can have changed one into the other. */
function matchDisagreeingReads(failure: Failure): Finding | undefined {
  const { culprit, core } = failure.evidence;
  if (core.length !== 2 || !core.includes(culprit)) return undefined;
  const [firstValue, secondValue] = core.map((call) => failure.valueRead(call));
  if (firstValue === undefined || secondValue === undefined) return undefined;
  const mayExplainBoth = (call: number): boolean => {
    const isBeforeBoth = core.every((read) => failure.precedes(call, read));
    const isAfterBoth = core.every((read) => failure.precedes(read, call));
    if (failure.isPure(call) || isBeforeBoth || isAfterBoth) return false;
    // A call that does not declare its value may have written either.
    const { leaves = firstValue } = failure.cell(call) ?? {};
    return equal(leaves, firstValue) || equal(leaves, secondValue);
  };
  if (equal(firstValue, secondValue) || failure.allCalls().some(mayExplainBoth)) return undefined;
  const witness = core[0] === culprit ? core[1] : core[0];
  return {
    kind: 'impossible answer',
    subject: failure.text(culprit),
    predicate: `contradicts ${failure.text(witness)}: neither value was written during or between the two`,
    witness,
    source: failure.writerOf(culprit),
  };
}

/** The fallback: names the culprit and, if the longest order ends in a state that forbids it, that state. */
function describeImpossibleStep(failure: Failure): Finding {
  const { culprit, core, reason, order = [] } = failure.evidence;
  const base = { kind: 'impossible answer', subject: failure.text(culprit) } as const;
  const last = failure.states.at(-1);
  if (last === undefined || failure.allowsCulprit(last))
    return { ...base, predicate: `is impossible in any order of the operations${reason && `: ${reason}`}` };
  const state = failure.contrast(last);
  const needs = failure.cell(culprit)?.needs;
  const isSwap = needs !== undefined && !failure.isPure(culprit);
  const anyState = core.length === 1 ? ', or in any other state possible at that time' : '';
  return {
    ...base,
    predicate:
      `${isSwap ? 'succeeded, which ' : ''}is impossible ` +
      `when the ${failure.machine.model.name} state is ${state}${anyState}`,
    ...(needs === undefined || isSwap ? {} : { mismatch: describeMismatch(failure, state) }),
    witness: order.findLast((call) => !failure.isPure(call)),
    source: failure.writerOf(culprit),
    inForce: state,
  };
}

function itemsOf({ list, value }: Access): Access[] {
  return elementsOf(value).map((item) => ({ list, value: item }));
}

const isSame = (a: Access, b: Access): boolean => a.list === b.list && equal(a.value, b.value);

const valueWords = (value: Json): string => (value === null ? 'nothing' : show(value));

function elementWords({ list, value }: Access): string {
  return `element ${show(value)}${list === undefined ? '' : ` of list ${show(list)}`}`;
}
