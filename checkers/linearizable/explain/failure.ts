/** The questions that the rules of diagnose.ts ask about the calls of a failing history, and these calls in words. */
import { canonical, equal, isJsonObject, setElements, type Json } from '../../../harness/base/json.ts';
import { spanWords } from '../../../harness/base/words.ts';
import { show } from '../../../harness/history/words.ts';
import { insertExcerpt, isShort, showDifference, showElements } from '../../common/excerpt.ts';
import { guarded } from '../../models/guard.ts';
import { describeOperation, type CellAccess } from '../../models/model.ts';
import type { Calls } from '../calls.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import { contrastState, findCounterpart, statesAlong } from './longest-order.ts';

/** What the explanation found. Calls are named by their positions. */
export interface Evidence {
  readonly culprit: number;
  readonly core: readonly number[];
  /** A monitor's reason why the core is impossible. May be empty. */
  readonly reason: string;
  /** The longest order, if it reaches the culprit. */
  readonly order: readonly number[] | undefined;
}

/** What an operation, or one step of a transaction, added or read. Only steps of transactions have a `list`. */
export interface Access {
  readonly list: Json | undefined;
  readonly value: Json;
}

/** The most operations that a diagnosis shows, and the most characters of a state. */
export const SHOWN_MAX = 5;
const STATE_MAX = 80;
const ADDS = ['append', 'add'];
export const READS = ['read', 'get', 'r'];

export class Failure {
  readonly calls: Calls;
  readonly machine: StateMachine;
  readonly evidence: Evidence;
  /** The state before each call of the order, and after the last one. */
  readonly states: readonly number[];
  /** The culprit as the subject of a sentence. */
  readonly subject: string;

  constructor(calls: Calls, machine: StateMachine, evidence: Evidence) {
    this.calls = calls;
    this.machine = machine;
    this.evidence = evidence;
    this.states = evidence.order === undefined ? [] : statesAlong(calls, machine, evidence.order);
    const { f } = calls.operation(evidence.culprit);
    if (f === 'txn') this.subject = 'a transaction';
    else this.subject = READS.includes(f) ? f : this.text(evidence.culprit);
  }

  /** The value of a cell after the call: the one that it wrote, or else the one that it found. */
  valueAfter(call: number): Json | undefined {
    const { needs, leaves = needs } = this.cell(call) ?? {};
    return leaves;
  }

  /** The model's reason for rejecting the culprit after the longest order. */
  findRejection(): string | undefined {
    const last = this.states.at(-1);
    const operationClass = this.machine.classesOf(this.calls)[this.evidence.culprit];
    return last === undefined ? undefined : this.machine.findRejection(last, operationClass);
  }

  /** The value of a cell that the call found, unless the call can change the value. */
  valueRead(call: number): Json | undefined {
    return this.isPure(call) ? this.cell(call)?.needs : undefined;
  }

  /** The last call that can have written the value which this call read. */
  writerOf(reader: number): number | undefined {
    const needs = this.valueRead(reader);
    if (needs === undefined) return undefined;
    return this.allCalls().findLast((call) => {
      if (this.precedes(reader, call) || this.isPure(call)) return false;
      const leaves = this.cell(call)?.leaves;
      return leaves !== undefined && equal(leaves, needs);
    });
  }

  /**
   * The reads after the culprit, if they show that this acknowledged write is lost: all of them found the culprit's old
   * value, and no call can have written that value again. Otherwise empty, because the write may have survived.
   */
  listLaterMisses(write: number): number[] {
    const { culprit } = this.evidence;
    const old = this.cell(culprit)?.needs;
    if (old === undefined || this.cell(write)?.leaves === undefined || !this.precedes(write, culprit))
      return [];
    const isOld = (value: Json | undefined): boolean => value !== undefined && equal(value, old);
    const reads: number[] = [];
    for (const call of this.allCalls().filter((other) => !this.precedes(other, write))) {
      const { needs, lacks, leaves } = this.cell(call) ?? {};
      if (!this.isPure(call) && isOld(leaves)) return [];
      if (this.calls.hasCrashed(call) || this.precedes(call, culprit)) continue;
      // This call saw that the old value was gone, so the write may have taken effect.
      if (isOld(lacks) || (needs !== undefined && !isOld(needs))) return [];
      if (isOld(needs) && this.precedes(culprit, call)) reads.push(call);
    }
    return reads;
  }

  /** The number of other calls that may have changed the state from the first of these calls to the culprit. */
  countUpdatesAmong(shown: readonly number[]): number {
    const { culprit } = this.evidence;
    const first = Math.min(...shown);
    const isAmong = (call: number): boolean => !this.precedes(call, first) && !this.precedes(culprit, call);
    return this.allCalls().filter((call) => isAmong(call) && !shown.includes(call) && !this.isPure(call))
      .length;
  }

  /** The call in words. A long read keeps `element`, or else the part that contradicts the other calls. */
  text(call: number, element?: Access): string {
    return this.listLongReads(call).reduce(
      (text, read) => insertExcerpt(text, read.value, this.excerpt(call, read, element)),
      this.#describe(call),
    );
  }

  listLongReads(call: number): Access[] {
    return this.reads(call).filter(({ value }) => !isShort(value));
  }

  /**
   * Shortens a long read to the most telling part: the given element, elements that the core adds, the difference from
   * another read, an element that nothing added, or the difference from the state, in this order.
   */
  excerpt(call: number, { list, value }: Access, element?: Access): string {
    if (element !== undefined)
      return element.list === list ? showElements(value, [element.value]) : show(value);
    const valuesInList = (accesses: readonly Access[]): Json[] =>
      accesses.filter((access) => access.list === list).map((access) => access.value);
    const addedBy = (calls: number[]): Json[] => valuesInList(calls.flatMap((other) => this.adds(other)));
    const others = this.evidence.core.filter((other) => other !== call);
    const addedInCore = addedBy(others).slice(-SHOWN_MAX);
    if (addedInCore.length > 0) return showElements(value, addedInCore);
    const otherRead = valuesInList(others.flatMap((other) => this.reads(other))).at(-1);
    if (otherRead !== undefined) return showDifference(value, otherRead);
    const begun = this.allCalls().filter((other) => !this.precedes(call, other));
    const initial = elementsOf(findCounterpart(this.machine, this.machine.initial, value));
    const added = new Set([...initial, ...addedBy(begun)].map(canonical));
    const unexpected = elementsOf(value).find((item) => !added.has(canonical(item)));
    if (unexpected !== undefined && added.size > 0) return showElements(value, [unexpected]);
    const state = this.states.at(-1) ?? this.machine.initial;
    return showDifference(value, findCounterpart(this.machine, state, value));
  }

  /** A state in words that show how it differs from the culprit's result. */
  contrast(state: number): string {
    return shorten(contrastState(this.machine, state, this.calls.operation(this.evidence.culprit).result));
  }

  #describe(call: number): string {
    const { model } = this.machine;
    const operation = this.calls.operation(call);
    // An object with one value has one key, which would only lengthen the sentence.
    const { key: _, ...keyless } = operation;
    return guarded(model, 'describe', operation, () =>
      describeOperation(model, model.cell === undefined ? operation : keyless),
    );
  }

  cell(call: number): CellAccess | undefined {
    const { model } = this.machine;
    const operation = this.calls.operation(call);
    return guarded(model, 'cell', operation, () => model.cell?.(operation));
  }

  allCalls(): number[] {
    return [...this.calls.columns.invoked.keys()];
  }

  isPure(call: number): boolean {
    return this.machine.isPure(this.machine.classesOf(this.calls)[call]);
  }

  allowsCulprit(state: number): boolean {
    return this.machine.step(state, this.machine.classesOf(this.calls)[this.evidence.culprit]) !== ILLEGAL;
  }

  precedes(call: number, other: number): boolean {
    return this.calls.columns.returned[call] < this.calls.columns.invoked[other];
  }

  /** How long before the culprit began this call returned. A history without times has its indices in their place. */
  timeBeforeCulprit(call: number): string {
    const { invoked, returned, invokedAt, returnedAt } = this.calls.columns;
    const { culprit } = this.evidence;
    const nanos = invokedAt[culprit] - returnedAt[call];
    const hasRealTimes = nanos > invoked[culprit] - returned[call];
    return hasRealTimes ? `${spanWords(nanos)} earlier` : 'earlier';
  }

  adds(call: number): Access[] {
    const { f, argument } = this.calls.operation(call);
    return listAccesses(f, argument, ADDS);
  }

  reads(call: number): Access[] {
    const { f, result } = this.calls.operation(call);
    return listAccesses(f, result, READS);
  }

  /** Returns a test of whether the list, set or text that the call read lacks an element. */
  createLackTest(call: number): (element: Access) => boolean {
    const reads = this.reads(call).map((read) => ({
      ...read,
      elements: new Set(elementsOf(read.value).map(canonical)),
    }));
    return (element) =>
      reads.some(({ list, value, elements }) => {
        if (list !== element.list) return false;
        if (typeof value === 'string')
          return typeof element.value === 'string' && !value.includes(element.value);
        const isCollection = value === null || Array.isArray(value) || elements.size > 0;
        return isCollection && !elements.has(canonical(element.value));
      });
  }
}

/** The accesses by these functions. The value of a transaction is a list of steps `[function, list, value]`. */
function listAccesses(f: string, value: Json | undefined, functions: readonly string[]): Access[] {
  if (value === undefined) return [];
  if (f !== 'txn') return functions.includes(f) ? [{ list: undefined, value }] : [];
  const steps = elementsOf(value).map(elementsOf);
  return steps.flatMap(([name, list, stepValue = null]) =>
    functions.some((wanted) => wanted === name) ? [{ list, value: stepValue }] : [],
  );
}

export function stateWords(machine: StateMachine, state: number): string {
  return shorten(machine.describe(state));
}

export function shorten(words: string): string {
  return words.length <= STATE_MAX
    ? words
    : `${words.slice(0, STATE_MAX / 4)} … ${words.slice(-STATE_MAX / 2)}`;
}

export function elementsOf(value: Json): readonly Json[] {
  if (Array.isArray(value)) return value as readonly Json[];
  return (isJsonObject(value) ? setElements(value) : undefined) ?? [];
}
