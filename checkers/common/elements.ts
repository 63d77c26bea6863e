/**
 * Tracks the elements that clients put into an object. An element may appear only if an attempt to add it had begun
 * and did not fail. Jepsen's checkers are weaker: they also accept an element whose attempt failed.
 */
import { assert } from './assert.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Examined, Problem } from '../../harness/history/checker.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';
import { equal, isJsonObject, setElements, type Json } from '../../harness/base/json.ts';
import { entriesOf } from './calls.ts';
import { Values } from './values.ts';
import { show } from '../../harness/history/words.ts';
import { blame, labelRead } from './blame.ts';

/** One element, with the attempts to put it into the object. */
export class Element {
  readonly value: Json;
  /** The first attempt that may have had an effect. */
  begun: Call | undefined;
  /** The attempt whose success was reported first. */
  confirmed: Call | undefined;
  failed: Call | undefined;
  /** A call that shows the element though it cannot be in the object. */
  unexpectedIn: Answered | undefined;

  constructor(value: Json) {
    this.value = value;
  }

  /** Records the next attempt. Attempts must come in order of invocation. */
  attempt(call: Call): void {
    const { completion } = call;
    if (completion?.type === 'fail') {
      this.failed ??= call;
      return;
    }
    this.begun ??= call;
    if (completion?.type === 'ok' && completion.index < returnOf(this.confirmed)) this.confirmed = call;
  }

  /** Records a call that shows the element. Returns whether the element can be in the object. */
  appear(call: Answered): boolean {
    if (this.whyAbsent(returnOf(call)) === undefined) return true;
    this.unexpectedIn ??= call;
    return false;
  }

  /** Why the element cannot have been in the object before this history index. Undefined if it may have been. */
  whyAbsent(before: number): string | undefined {
    if (this.begun !== undefined && this.begun.invoke.index < before) return undefined;
    const { failed } = this;
    if (failed !== undefined && failed.invoke.index < before) {
      return `its ${failed.invoke.f} at operation ${failed.invoke.index} failed`;
    }
    if (this.begun === undefined) return 'no client had added it';
    const { f, index } = this.begun.invoke;
    return `its ${f} at operation ${index} had not begun`;
  }
}

/** Explains an element that a call shows though it cannot be in the object. `noun` is the word for an element. */
export function unexpected(noun: string, element: Element, words: string = show(element.value)): Problem {
  const { value, unexpectedIn: call, begun, failed } = element;
  assert(call !== undefined, 'an unexpected element must come from a call');
  // The explanation names the operations, and the shorter sentence does not.
  const why = element.whyAbsent(returnOf(call)) ?? '';
  const attempt = failed ?? begun;
  const how = failed === undefined ? 'had not begun' : 'failed';
  const reason = attempt === undefined ? 'no client had added it' : `its ${attempt.invoke.f} ${how}`;
  return {
    ...blame(`unexpected ${noun.toLowerCase()}`, call, `returned ${words}, but ${reason}`),
    title: `${noun} ${show(value)} was unexpected`,
    explanation: `The ${call.invoke.f} at operation ${call.invoke.index} returned the value, but ${why}.`,
    operations: entriesOf([attempt, call].filter((evidence) => evidence !== undefined)),
    ...(!equal(call.completion.value, value) && { labels: labelRead(call, `has ${words}`) }),
  };
}

/** Index of the entry that reports the success of this call. Infinity if there is none. */
export function returnOf(call: Call | undefined): number {
  return call?.completion?.type === 'ok' ? call.completion.index : Infinity;
}

/** Index of the first success of a call that is not a read. Infinity if there is none. */
export function firstChangeIndex(calls: readonly Call[]): number {
  const changes = calls.filter(({ invoke }) => invoke.f !== 'read');
  return changes.reduce((first, call) => Math.min(first, returnOf(call)), Infinity);
}

/** One `Kind` for each distinct value, created on first use. */
export class Elements<Kind extends Element> {
  readonly #make: new (value: Json) => Kind;
  readonly #values = new Values();
  readonly #elements: (Kind | undefined)[] = [];

  constructor(make: new (value: Json) => Kind) {
    this.#make = make;
  }

  of(value: Json): Kind {
    const id = this.#values.idOf(value);
    // New values get consecutive ids. Only the id of nil exists from the start, and it may stay unused.
    while (this.#elements.length <= id) this.#elements.push(undefined);
    return (this.#elements[id] ??= new this.#make(value));
  }

  all(): readonly Kind[] {
    return this.#elements.filter((element) => element !== undefined);
  }
}

export function callsOf(calls: readonly Call[], f: string): readonly Call[] {
  return calls.filter(({ invoke }) => invoke.f === f);
}

export type Answered = Call & { readonly completion: Operation };

export function hasAnswer(call: Call): call is Answered {
  return call.completion?.type === 'ok' && call.completion.value !== null;
}

export function isBlank({ completion }: Call): boolean {
  return completion?.type === 'ok' && completion.value === null;
}

export function answered(calls: readonly Call[], f: string): readonly Answered[] {
  return callsOf(calls, f).filter(hasAnswer);
}

export function readsExamined(judged: number): Examined {
  const remedy =
    'Only reads that succeed with a result can be checked. End the test with a read after all faults are healed.';
  return { judged, what: 'reads', remedy };
}

/** The items of a list or a set. Undefined for any other value. */
export function itemsIn(value: Json): readonly Json[] | undefined {
  if (Array.isArray(value)) return value as readonly Json[];
  return isJsonObject(value) ? setElements(value) : undefined;
}

/** The elements that a call returned. Throws a UsageError if its result is neither a list nor a set. */
export function elementsIn({ completion: { f, index, value } }: Answered): readonly Json[] {
  const elements = itemsIn(value);
  if (elements !== undefined) return elements;
  throw new UsageError(`operation ${index}: expected ${f} to return a list or a set, got ${show(value)}`);
}

/** Invocations and successful returns, in the order of the history. The calls must be in order of invocation. */
export function* listInvokesAndReturns(
  calls: readonly Call[],
): Generator<{ readonly call: Call; readonly isReturn: boolean }, void> {
  const returning = calls.filter((call) => returnOf(call) < Infinity);
  returning.sort((a, b) => returnOf(a) - returnOf(b));
  let next = 0;
  for (const call of calls) {
    for (; next < returning.length && returnOf(returning[next]) < call.invoke.index; next++) {
      yield { call: returning[next], isReturn: true };
    }
    yield { call, isReturn: false };
  }
  for (const call of returning.slice(next)) yield { call, isReturn: true };
}
