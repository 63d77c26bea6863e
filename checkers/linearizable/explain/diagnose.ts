/**
 * Says in one sentence what is wrong with a history that has no order. Most failures are of a few kinds: a read missed
 * a write, saw an older value than an earlier read, or shows an element twice. Each rule here recognizes one kind from
 * the core (minimize.ts) and the longest order. If no rule applies, the sentence names the culprit, which is the call
 * that fits nowhere, and the state that forbids it.
 *
 * The rules only choose words. The verdict and the core do not depend on them.
 */
import { plural, spanWords } from '../../../harness/base/words.ts';
import { show } from '../../../harness/history/words.ts';
import { canonical, equal, isJsonObject, setElements, type Json } from '../../../harness/base/json.ts';
import { guarded } from '../../models/guard.ts';
import { describeOperation, type CellAccess } from '../../models/model.ts';
import type { Calls } from '../calls.ts';
import { contrastState, findCounterpart, statesAlong } from './longest-order.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import { insertExcerpt, isShort, showDifference, showElements } from '../../common/excerpt.ts';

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

/** What the explanation found. Calls are named by their positions. */
interface Evidence {
  readonly culprit: number;
  readonly core: readonly number[];
  /** A monitor's reason why the core is impossible. May be empty. */
  readonly reason: string;
  /** The longest order, if it reaches the culprit. */
  readonly order: readonly number[] | undefined;
}

/** A rule's result. `witness` is the call that the culprit contradicts, and `source` wrote what the culprit saw. */
interface Finding extends Pick<Diagnosis, 'kind' | 'subject' | 'predicate' | 'mismatch'> {
  readonly witness?: number | undefined;
  readonly source?: number | undefined;
  readonly inForce?: string;
  /** The element that the culprit repeats or lacks. */
  readonly element?: Access;
}

/** What an operation, or one step of a transaction, added or read. Only steps of transactions have a `list`. */
interface Access {
  readonly list: Json | undefined;
  readonly value: Json;
}

const SHOWN_MAX = 5;
const STATE_MAX = 80;
const ADDS = ['append', 'add'];
export const READS = ['read', 'get', 'r'];

export function diagnose(calls: Calls, machine: StateMachine, evidence: Evidence): Diagnosis {
  const { culprit, core } = evidence;
  const { invoked, returned, process } = calls.columns;
  const rules = new Rules(calls, machine, evidence);
  const { witness, source, inForce, element, ...words } =
    rules.duplicatedElement() ??
    rules.missingElement() ??
    rules.earlierState() ??
    rules.replacedValue() ??
    rules.disagreeingReads() ??
    rules.impossibleStep();
  const witnessWriter = witness === undefined ? undefined : rules.writerOf(witness);
  const mostRelevantFirst = new Set([culprit, witness, ...core.toReversed(), source, witnessWriter]);
  const shown = [...mostRelevantFirst].filter((call) => call !== undefined).slice(0, SHOWN_MAX);
  const isMiss = witness !== undefined && (words.kind === 'stale read' || words.kind === 'lost write');
  const missed = isMiss ? (witnessWriter ?? witness) : undefined;
  const missedAgain = missed === undefined ? [] : rules.listLaterMisses(missed).map((call) => invoked[call]);
  const longReads = shown.filter((call) => rules.listLongReads(call).length > 0);
  const labels = Object.fromEntries(longReads.map((call) => [invoked[call], rules.text(call, element)]));
  const rejection = rules.findRejection();
  return {
    ...words,
    ...(rejection !== undefined && { rejection }),
    ...(longReads.length > 0 && { labels }),
    ...(missed !== undefined && { missed: invoked[missed] }),
    ...(missedAgain.length > 0 && { missedAgain }),
    culprit: { invoked: invoked[culprit], process: process[culprit] },
    ...(witness !== undefined &&
      inForce !== undefined && { inForce: { since: invoked[witness], words: inForce } }),
    ...(words.kind === 'impossible answer' && { hidden: rules.countUpdatesAmong(shown) }),
    shown: shown.map((call) => ({
      invoked: invoked[call],
      returned: calls.hasCrashed(call) ? null : returned[call],
      text: rules.text(call, element),
    })),
  };
}

/** The headline of a diagnosis. `actor` is its subject with a node or a process, such as `Read on n5`. */
export function formatDiagnosis(actor: string, { predicate, missedAgain, rejection }: Diagnosis): string {
  const loss =
    missedAgain && ` The write was lost: ${plural(missedAgain.length, 'later read')} missed it too.`;
  return `${actor} ${predicate}.${loss ?? ''}${rejection === undefined ? '' : ` The model says: ${rejection}.`}`;
}

/** A state in words, without the middle if it is long. */
export function stateWords(machine: StateMachine, state: number): string {
  return shorten(machine.describe(state));
}

function shorten(words: string): string {
  return words.length <= STATE_MAX
    ? words
    : `${words.slice(0, STATE_MAX / 4)} … ${words.slice(-STATE_MAX / 2)}`;
}

/** Each rule returns a finding if it recognizes the failure. `impossibleStep` always does, so it comes last. */
class Rules {
  readonly #calls: Calls;
  readonly #machine: StateMachine;
  readonly #evidence: Evidence;
  /** The state before each call of the order, and after the last one. */
  readonly #states: readonly number[];
  readonly #subject: string;

  constructor(calls: Calls, machine: StateMachine, evidence: Evidence) {
    this.#calls = calls;
    this.#machine = machine;
    this.#evidence = evidence;
    this.#states = evidence.order === undefined ? [] : statesAlong(calls, machine, evidence.order);
    const { f } = calls.operation(evidence.culprit);
    if (f === 'txn') this.#subject = 'a transaction';
    else this.#subject = READS.includes(f) ? f : this.text(evidence.culprit);
  }

  /** Matches if the culprit shows an element twice although only one call added it. */
  duplicatedElement(): Finding | undefined {
    const { culprit, core } = this.#evidence;
    if (core.length > 1) return undefined;
    for (const { list, value } of this.#accesses(culprit, READS)) {
      const repeats = [...Map.groupBy(elementsOf(value), canonical).values()].find(
        ({ length }) => length > 1,
      );
      if (repeats === undefined) continue;
      const element = { list, value: repeats[0] };
      const adders = this.#allCalls().flatMap((call) =>
        this.#accesses(call, ADDS)
          .filter((step) => isSame(step, element))
          .map(() => call),
      );
      if (adders.length !== 1) continue;
      const times = repeats.length === 2 ? 'twice' : `${repeats.length} times`;
      return {
        kind: 'duplicated write',
        subject: this.#subject,
        predicate: `saw ${elementWords(element)} ${times}, though it was added only once`,
        mismatch: { expected: `${show(element.value)} once`, got: `${show(element.value)} ${times}` },
        witness: adders[0],
        element,
      };
    }
    return undefined;
  }

  /** Matches if the culprit lacks an element that an earlier call had added or seen. */
  missingElement(): Finding | undefined {
    // A counter has `add` too, but no elements.
    if (typeof this.#machine.initialValue === 'number') return undefined;
    const { culprit, core } = this.#evidence;
    const all = this.#allCalls();
    const onlyGrows = all.every((call) => this.#isPure(call) || this.#accesses(call, ADDS).length > 0);
    // If other calls can remove elements, the element may be missing for a good reason.
    if (!onlyGrows && core.length !== 2) return undefined;
    const added = this.#findLackedElement(onlyGrows ? [...core, ...all] : core, (call) =>
      this.#accesses(call, ADDS),
    );
    const found =
      added ??
      this.#findLackedElement(onlyGrows ? core : [], (call) => this.#accesses(call, READS).flatMap(itemsOf));
    if (found === undefined) return undefined;
    const { witness, element } = found;
    const lastRead = all.findLast((call) =>
      this.#accesses(call, READS).some(({ list }) => list === element.list),
    );
    const isLost =
      onlyGrows &&
      lastRead !== undefined &&
      this.#precedes(culprit, lastRead) &&
      this.#createLackTest(lastRead)(element);
    const kind = isLost ? 'lost write' : 'stale read';
    const { result = null } = this.#calls.operation(culprit);
    // Only a collection has elements. Any other object, such as a string or a user's counter, misses an operation.
    if (added !== undefined && (result === null || typeof result === 'string')) {
      const expected = `a result that includes ${this.text(witness)}`;
      const got = result === null ? valueWords(result) : showElements(result, [element.value]);
      return { ...this.#staleRead(witness, expected), mismatch: { expected, got }, kind, element };
    }
    const by = added === undefined ? 'which another read had seen' : 'which had been added';
    return {
      kind,
      subject: this.#subject,
      predicate: `missed ${elementWords(element)}, ${by} ${this.#timeBeforeCulprit(witness)}`,
      mismatch: { expected: `a result with ${elementWords(element)}`, got: 'a result without it' },
      witness,
      element,
      inForce: `has ${elementWords(element)}`,
    };
  }

  /** The first of these calls that precedes the culprit and has an element that the culprit lacks. */
  #findLackedElement(
    calls: readonly number[],
    elementsIn: (call: number) => Access[],
  ): { witness: number; element: Access } | undefined {
    const { culprit } = this.#evidence;
    const lacks = this.#createLackTest(culprit);
    for (const witness of calls) {
      const element = this.#precedes(witness, culprit) ? elementsIn(witness).find(lacks) : undefined;
      if (element !== undefined) return { witness, element };
    }
    return undefined;
  }

  /** Matches if the culprit fits an earlier state of the order, which a call replaced before the culprit began. */
  earlierState(): Finding | undefined {
    const { culprit, core, order = [] } = this.#evidence;
    const needs = this.#cell(culprit)?.needs;
    const lastFitting = this.#states.findLastIndex((state) => this.#allowsCulprit(state));
    if (lastFitting < 0 || (needs === undefined && !this.#isPure(culprit))) return undefined;
    const source = order.slice(0, lastFitting).findLast((call) => !this.#isPure(call));
    const later = order.slice(lastFitting).filter((call) => this.#precedes(call, culprit));
    // Other orders are possible, so only the core and real time can prove that a call comes after the earlier state.
    const overwrites = (call: number): boolean =>
      this.#cell(call)?.leaves !== undefined && (source === undefined || this.#precedes(source, call));
    const provenLater =
      core.length === 2 || needs !== undefined ? later.filter((call) => core.includes(call)) : [];
    const witness =
      provenLater.findLast((call) => !this.#isPure(call)) ?? later.findLast(overwrites) ?? provenLater.at(-1);
    if (witness === undefined || core.length === 1) return undefined;
    const after = this.#states[order.indexOf(witness) + 1];
    const value = this.#valueAfter(witness);
    const state = value === undefined || !isShort(value) ? this.#contrast(after) : valueWords(value);
    const expected = after === this.#states.at(-1) ? state : `${state} or a later value`;
    return { ...this.#staleRead(witness, expected), source: needs === undefined ? undefined : source };
  }

  /** Like `earlierState`, but from the core alone, for a register whose history is too long to find an order. */
  replacedValue(): Finding | undefined {
    const { culprit, core, order } = this.#evidence;
    const needs = this.#cell(culprit)?.needs;
    if (order !== undefined || needs === undefined || core.length > SHOWN_MAX) return undefined;
    for (const witness of core.filter((call) => this.#precedes(call, culprit)).toReversed()) {
      const value = this.#valueAfter(witness);
      if (value !== undefined && !equal(value, needs))
        return this.#staleRead(witness, `${valueWords(value)} or a later value`);
    }
    return undefined;
  }

  #staleRead(witness: number, expected: string): Finding {
    const value = this.#valueAfter(witness);
    const finished = `${this.text(witness)}, which had finished`;
    const seen =
      value === undefined
        ? `contradicts ${finished}`
        : `missed the value ${show(value)}, which had been read`;
    return {
      kind: 'stale read',
      subject: this.#subject,
      predicate: `${this.#isPure(witness) ? seen : `missed ${finished}`} ${this.#timeBeforeCulprit(witness)}`,
      mismatch: this.#mismatch(expected),
      witness,
      inForce: expected,
    };
  }

  /** The state that the culprit had to find, against its own result. Only a plain read returns a state. */
  #mismatch(state: string): NonNullable<Finding['mismatch']> {
    const { culprit } = this.#evidence;
    const { f, argument, result = null } = this.#calls.operation(culprit);
    const { needs, lacks } = this.#cell(culprit) ?? {};
    if (lacks !== undefined) return { expected: `a match with ${state}`, got: 'no match' };
    const long = f === 'txn' ? undefined : this.listLongReads(culprit).at(0);
    if (needs !== undefined && long === undefined)
      return { expected: state, got: `${f === 'cas' ? 'a match with ' : ''}${valueWords(needs)}` };
    const isPlainRead = READS.includes(f) && argument === null;
    return {
      expected: isPlainRead ? state : `a result that fits the state ${state}`,
      got: long === undefined ? shorten(valueWords(result)) : this.#excerpt(culprit, long),
    };
  }

  #valueAfter(call: number): Json | undefined {
    const { needs, leaves = needs } = this.#cell(call) ?? {};
    return leaves;
  }

  /** Matches if two reads saw different values, and no call can have changed one into the other. */
  disagreeingReads(): Finding | undefined {
    const { culprit, core } = this.#evidence;
    const [firstValue, secondValue] = core.map((call) =>
      this.#isPure(call) ? this.#cell(call)?.needs : undefined,
    );
    if (core.length !== 2 || !core.includes(culprit) || firstValue === undefined || secondValue === undefined)
      return undefined;
    const mayExplainBoth = (call: number): boolean => {
      const isBeforeBoth = core.every((read) => this.#precedes(call, read));
      const isAfterBoth = core.every((read) => this.#precedes(read, call));
      if (this.#isPure(call) || isBeforeBoth || isAfterBoth) return false;
      // A call that does not declare its value may have written either.
      const { leaves = firstValue } = this.#cell(call) ?? {};
      return equal(leaves, firstValue) || equal(leaves, secondValue);
    };
    if (equal(firstValue, secondValue) || this.#allCalls().some(mayExplainBoth)) return undefined;
    const witness = core[1 - core.indexOf(culprit)];
    return {
      kind: 'impossible answer',
      subject: this.text(culprit),
      predicate: `contradicts ${this.text(witness)}: neither value was written during or between the two`,
      witness,
      source: this.writerOf(culprit),
    };
  }

  impossibleStep(): Finding {
    const { culprit, core, reason, order = [] } = this.#evidence;
    const base = { kind: 'impossible answer', subject: this.text(culprit) } as const;
    const last = this.#states.at(-1);
    if (last === undefined || this.#allowsCulprit(last))
      return { ...base, predicate: `is impossible in any order of the operations${reason && `: ${reason}`}` };
    const state = this.#contrast(last);
    const needs = this.#cell(culprit)?.needs;
    const isSwap = needs !== undefined && !this.#isPure(culprit);
    const alone = core.length === 1 ? ', or in any other state possible at that time' : '';
    return {
      ...base,
      predicate:
        `${isSwap ? 'succeeded, which ' : ''}is impossible ` +
        `when the ${this.#machine.model.name} state is ${state}${alone}`,
      ...(needs === undefined || isSwap ? {} : { mismatch: this.#mismatch(state) }),
      witness: order.findLast((call) => !this.#isPure(call)),
      source: this.writerOf(culprit),
      inForce: state,
    };
  }

  /** The model's reason for rejecting the culprit after the longest order. */
  findRejection(): string | undefined {
    const last = this.#states.at(-1);
    const operationClass = this.#machine.classesOf(this.#calls)[this.#evidence.culprit];
    return last === undefined ? undefined : this.#machine.findRejection(last, operationClass);
  }

  /** The last call that can have written the value which this call read. */
  writerOf(reader: number): number | undefined {
    const needs = this.#isPure(reader) ? this.#cell(reader)?.needs : undefined;
    if (needs === undefined) return undefined;
    return this.#allCalls().findLast((call) => {
      const leaves =
        this.#precedes(reader, call) || this.#isPure(call) ? undefined : this.#cell(call)?.leaves;
      return leaves !== undefined && equal(leaves, needs);
    });
  }

  /**
   * The reads after the culprit, if they show that this acknowledged write is lost: all of them found the culprit's old
   * value, and no call can have written that value again. Otherwise empty, because the write may have survived.
   */
  listLaterMisses(write: number): number[] {
    const { culprit } = this.#evidence;
    const old = this.#cell(culprit)?.needs;
    if (old === undefined || this.#cell(write)?.leaves === undefined || !this.#precedes(write, culprit))
      return [];
    const isOld = (value: Json | undefined): boolean => value !== undefined && equal(value, old);
    const reads: number[] = [];
    for (const call of this.#allCalls().filter((other) => !this.#precedes(other, write))) {
      const { needs, lacks, leaves } = this.#cell(call) ?? {};
      if (!this.#isPure(call) && isOld(leaves)) return [];
      if (this.#calls.hasCrashed(call) || this.#precedes(call, culprit)) continue;
      if (isOld(lacks) || (needs !== undefined && !isOld(needs))) return [];
      if (isOld(needs) && this.#precedes(culprit, call)) reads.push(call);
    }
    return reads;
  }

  /** The number of other calls that may have changed the state from the first of these calls to the culprit. */
  countUpdatesAmong(shown: readonly number[]): number {
    const { culprit } = this.#evidence;
    const first = Math.min(...shown);
    const isAmong = (call: number): boolean => !this.#precedes(call, first) && !this.#precedes(culprit, call);
    return this.#allCalls().filter((call) => isAmong(call) && !shown.includes(call) && !this.#isPure(call))
      .length;
  }

  /** The call in words. A long read keeps `element`, or else the part that contradicts the other calls. */
  text(call: number, element?: Access): string {
    return this.listLongReads(call).reduce(
      (text, read) => insertExcerpt(text, read.value, this.#excerpt(call, read, element)),
      this.#describe(call),
    );
  }

  listLongReads(call: number): Access[] {
    return this.#accesses(call, READS).filter(({ value }) => !isShort(value));
  }

  /**
   * Shortens a long read to the most telling part: the given element, elements that the core adds, the difference from
   * another read, an element that nothing added, or the difference from the state, in this order.
   */
  #excerpt(call: number, { list, value }: Access, element?: Access): string {
    if (element !== undefined)
      return element.list === list ? showElements(value, [element.value]) : show(value);
    const listValues = (calls: readonly number[], functions: readonly string[]): Json[] =>
      calls
        .flatMap((other) => this.#accesses(other, functions))
        .filter((step) => step.list === list)
        .map((step) => step.value);
    const others = this.#evidence.core.filter((other) => other !== call);
    const addedInCore = listValues(others, ADDS).slice(-SHOWN_MAX);
    if (addedInCore.length > 0) return showElements(value, addedInCore);
    const otherRead = listValues(others, READS).at(-1);
    if (otherRead !== undefined) return showDifference(value, otherRead);
    const begun = this.#allCalls().filter((other) => !this.#precedes(call, other));
    const initial = elementsOf(findCounterpart(this.#machine, this.#machine.initial, value));
    const added = new Set([...initial, ...listValues(begun, ADDS)].map(canonical));
    const unexpected = elementsOf(value).find((item) => !added.has(canonical(item)));
    if (unexpected !== undefined && added.size > 0) return showElements(value, [unexpected]);
    const state = this.#states.at(-1) ?? this.#machine.initial;
    return showDifference(value, findCounterpart(this.#machine, state, value));
  }

  /** A state in words that show how it differs from the culprit's result. */
  #contrast(state: number): string {
    return shorten(contrastState(this.#machine, state, this.#calls.operation(this.#evidence.culprit).result));
  }

  #describe(call: number): string {
    const { model } = this.#machine;
    const operation = this.#calls.operation(call);
    // An object with one value has one key, which would only lengthen the sentence.
    const { key: _, ...keyless } = operation;
    return guarded(model, 'describe', operation, () =>
      describeOperation(model, model.cell === undefined ? operation : keyless),
    );
  }

  #cell(call: number): CellAccess | undefined {
    const { model } = this.#machine;
    const operation = this.#calls.operation(call);
    return guarded(model, 'cell', operation, () => model.cell?.(operation));
  }

  #allCalls(): number[] {
    return [...this.#calls.columns.invoked.keys()];
  }

  #isPure(call: number): boolean {
    return this.#machine.isPure(this.#machine.classesOf(this.#calls)[call]);
  }

  #allowsCulprit(state: number): boolean {
    return (
      this.#machine.step(state, this.#machine.classesOf(this.#calls)[this.#evidence.culprit]) !== ILLEGAL
    );
  }

  #precedes(call: number, other: number): boolean {
    return this.#calls.columns.returned[call] < this.#calls.columns.invoked[other];
  }

  /** How long before the culprit began this call returned. Gives no duration if the times are only indices. */
  #timeBeforeCulprit(call: number): string {
    const { invoked, returned, invokedAt, returnedAt } = this.#calls.columns;
    const { culprit } = this.#evidence;
    const nanos = invokedAt[culprit] - returnedAt[call];
    return nanos > invoked[culprit] - returned[call] ? `${spanWords(nanos)} earlier` : 'earlier';
  }

  /** What the call added, or what it read. */
  #accesses(call: number, functions: readonly string[]): Access[] {
    const { f, argument, result } = this.#calls.operation(call);
    const value = functions === READS ? result : argument;
    if (f !== 'txn') return value !== undefined && functions.includes(f) ? [{ list: undefined, value }] : [];
    const steps = elementsOf(value ?? null).map(elementsOf);
    return steps.flatMap(([name, list, stepValue = null]) =>
      functions.some((wanted) => wanted === name) ? [{ list, value: stepValue }] : [],
    );
  }

  /** Returns a test of whether the list, set or text that the call read lacks an element. */
  #createLackTest(call: number): (element: Access) => boolean {
    const reads = this.#accesses(call, READS).map((read) => ({
      ...read,
      has: new Set(elementsOf(read.value).map(canonical)),
    }));
    return (element) =>
      reads.some(({ list, value, has }) => {
        if (list !== element.list) return false;
        if (typeof value === 'string')
          return typeof element.value === 'string' && !value.includes(element.value);
        return (value === null || Array.isArray(value) || has.size > 0) && !has.has(canonical(element.value));
      });
  }
}

export function elementsOf(value: Json): readonly Json[] {
  if (Array.isArray(value)) return value as readonly Json[];
  return (isJsonObject(value) ? setElements(value) : undefined) ?? [];
}

function itemsOf({ list, value }: Access): Access[] {
  return elementsOf(value).map((item) => ({ list, value: item }));
}

const isSame = (a: Access, b: Access): boolean => a.list === b.list && equal(a.value, b.value);

const valueWords = (value: Json): string => (value === null ? 'nothing' : show(value));

function elementWords({ list, value }: Access): string {
  return `element ${show(value)}${list === undefined ? '' : ` of list ${show(list)}`}`;
}
