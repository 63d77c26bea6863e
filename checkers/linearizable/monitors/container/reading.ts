/**
 * Reads the contents from the calls: matches each remove and each peek with the insert of the element that it
 * returned. If an element is inserted twice, it is unknown which of the two was removed, and the monitors do not
 * apply. Some histories turn out wrong here already: an element that was never inserted, or one that was removed
 * twice.
 *
 * A crashed insert whose element no call returned is left out. This is safe: from any linearization that contains it,
 * the insert can be removed together with the crashed remove that took the element. Crashed peeks have no effect.
 */
import type { Json } from '../../../../harness/base/json.ts';
import { show } from '../../../../harness/history/words.ts';
import { ABSENT, NEVER, type Calls } from '../../calls.ts';
import { NIL } from '../../../common/values.ts';
import { inapplicable, invalid, type MonitorVerdict } from '../monitor.ts';
import { newElements, newSightings, type Contents, type Elements, type Takers } from './contents.ts';
import { momentsOf, type Moments } from './moments.ts';

/** Every container also has `peek`, which returns the element that a remove would return. */
export interface ContainerNames {
  readonly insert: string;
  /** Returns the element that it removed, or nil if there was none. */
  readonly remove: string;
}

const INSERT = 1;
const REMOVE = 2;
const PEEK = 3;

/**
 * What `knowledge` holds for a value: UNKNOWN at first, and SEEN if a call returned it. Once its insert is known, it
 * holds the element's number: counted up from FIRST_ELEMENT if a call returned it, otherwise down from -1.
 */
const UNKNOWN = 0;
const SEEN = 1;
const FIRST_ELEMENT = 2;

/**
 * What is known about each value, by its id. The array is reused: all parts of a history share one large table of
 * values, and allocating an array for each part would cost more than checking the part.
 */
let knowledge = new Int32Array(0);

/** The contents, or a verdict if the calls already contradict each other or the monitors do not apply. */
export function readContents(
  calls: Calls,
  initial: unknown,
  names: ContainerNames,
): Contents | MonitorVerdict {
  const roles = rolesOf(calls.functions, names);
  if (!Array.isArray(initial)) return inapplicable('the initial state is not a list of elements');
  const first = initial.map((element: Json) => calls.values.idOf(element));
  if (knowledge.length < calls.values.size) knowledge = new Int32Array(2 * calls.values.size);
  try {
    return new Reading(calls, roles, first).read();
  } finally {
    for (const value of first) knowledge[value] = UNKNOWN;
    for (let call = 0; call < calls.length; call++) {
      knowledge[calls.columns.argument[call]] = UNKNOWN;
      const result = calls.columns.result[call];
      if (result !== ABSENT) knowledge[result] = UNKNOWN;
    }
  }
}

function rolesOf(functions: readonly string[], { insert, remove }: ContainerNames): Uint8Array {
  return Uint8Array.from(functions, (f) => {
    if (f === insert) return INSERT;
    if (f === remove) return REMOVE;
    return f === 'peek' ? PEEK : UNKNOWN;
  });
}

class Reading {
  readonly #calls: Calls;
  readonly #roles: Uint8Array;
  readonly #first: readonly number[];
  readonly #moments: Moments;
  #inserts = 0;
  #seen = 0;
  #crashed = 0;

  constructor(calls: Calls, roles: Uint8Array, first: readonly number[]) {
    this.#calls = calls;
    this.#roles = roles;
    this.#first = first;
    this.#moments = momentsOf(calls, first.length);
  }

  read(): Contents | MonitorVerdict {
    const refused = this.#look();
    if (refused !== undefined) return refused;
    const elements = this.#insertAll();
    if ('valid' in elements) return elements;
    const sightings = newSightings(this.#seen);
    const takers = this.#takers();
    const contents = { calls: this.#calls, elements, sightings, takers, end: this.#moments.end };
    return this.#observeAll(contents) ?? wrongSighting(contents) ?? contents;
  }

  /** First pass: classifies the calls, and marks the values that calls returned. */
  #look(): MonitorVerdict | undefined {
    const { f, argument, result, returned } = this.#calls.columns;
    for (let call = 0; call < this.#calls.length; call++) {
      const role = this.#roles[f[call]];
      if (role === UNKNOWN) return inapplicable(`the monitor does not support ${this.#calls.nameOf(call)}`);
      if (role === INSERT) {
        if (argument[call] === NIL) return inapplicable('nil is not a valid element');
        this.#inserts++;
      } else if (returned[call] === NEVER) {
        if (role === REMOVE) this.#crashed++;
      } else {
        if (role === PEEK || result[call] === NIL) this.#seen++;
        knowledge[result[call]] = SEEN;
      }
    }
    return undefined;
  }

  #insertAll(): Elements | MonitorVerdict {
    const { f, argument, returned } = this.#calls.columns;
    const inserts = new Int32Array(this.#first.length + this.#inserts).fill(ABSENT);
    let count = this.#first.length;
    for (let call = 0; call < this.#calls.length; call++) {
      if (this.#roles[f[call]] !== INSERT) continue;
      const isNeeded = returned[call] !== NEVER || knowledge[argument[call]] > UNKNOWN;
      if (isNeeded) inserts[count++] = call;
    }
    const elements = newElements(count);
    for (let element = 0; element < count; element++) {
      const call = inserts[element];
      const value = call === ABSENT ? this.#first[element] : argument[call];
      if (value === NIL) return inapplicable('nil is not a valid element');
      const known = knowledge[value];
      if (known !== UNKNOWN && known !== SEEN) {
        return inapplicable(`${show(this.#calls.values.at(value))} is inserted twice`);
      }
      knowledge[value] = known === SEEN ? FIRST_ELEMENT + element : -1 - element;
      this.#insert(elements, element, value, call);
    }
    return elements;
  }

  #insert(elements: Elements, element: number, value: number, call: number): void {
    elements.value[element] = value;
    elements.insert[element] = call;
    elements.insertFirst[element] = call === ABSENT ? element : this.#moments.first[call];
    elements.insertLast[element] = call === ABSENT ? element : this.#moments.last[call];
    elements.removeFirst[element] = this.#moments.end;
    elements.removeLast[element] = this.#moments.end;
  }

  #takers(): Takers {
    const { f, returned } = this.#calls.columns;
    const takers = {
      length: this.#crashed,
      call: new Int32Array(this.#crashed),
      first: new Int32Array(this.#crashed),
    };
    let taker = 0;
    for (let call = 0; taker < takers.length && call < this.#calls.length; call++) {
      if (returned[call] !== NEVER || this.#roles[f[call]] !== REMOVE) continue;
      takers.call[taker] = call;
      takers.first[taker++] = this.#moments.first[call];
    }
    return takers;
  }

  /** Matches removes and peeks with the elements that they returned. */
  #observeAll({ elements, sightings }: Contents): MonitorVerdict | undefined {
    const { f, result, returned } = this.#calls.columns;
    const { first, last } = this.#moments;
    let sighting = 0;
    for (let call = 0; call < this.#calls.length; call++) {
      const role = this.#roles[f[call]];
      if (role === INSERT || returned[call] === NEVER) continue;
      const value = result[call];
      const element = value === NIL ? ABSENT : knowledge[value] - FIRST_ELEMENT;
      if (value !== NIL && element < 0) return outOfNowhere(this.#calls, call);
      if (role === PEEK || value === NIL) {
        sightings.call[sighting] = call;
        sightings.element[sighting] = element;
        sightings.first[sighting] = first[call];
        sightings.last[sighting++] = last[call];
        continue;
      }
      if (elements.remove[element] !== ABSENT) return removedTwice(this.#calls, elements, element, call);
      elements.remove[element] = call;
      elements.removeFirst[element] = first[call];
      elements.removeLast[element] = last[call];
      if (last[call] < elements.insertFirst[element]) {
        return tooEarly(this.#calls, elements, element, call);
      }
    }
    return undefined;
  }
}

function resultOf({ values, columns }: Calls, call: number): string {
  return show(values.at(columns.result[call]));
}

function outOfNowhere(calls: Calls, call: number): MonitorVerdict {
  return invalid([call], `${calls.nameOf(call)} returned ${resultOf(calls, call)}, which was never inserted`);
}

function removedTwice(
  calls: Calls,
  { insert, remove }: Elements,
  element: number,
  call: number,
): MonitorVerdict {
  const conflict = [insert[element], remove[element], call];
  return invalid(conflict, `${resultOf(calls, call)} was inserted once and removed twice`);
}

function tooEarly(calls: Calls, { insert }: Elements, element: number, call: number): MonitorVerdict {
  const reason = `${calls.nameOf(call)} returned ${resultOf(calls, call)} before it was inserted`;
  return invalid([insert[element], call], reason);
}

/** A peek that returned an element before its insert began, or after its remove had ended. */
function wrongSighting({ calls, elements, sightings }: Contents): MonitorVerdict | undefined {
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    if (element === ABSENT) continue;
    const call = sightings.call[sighting];
    if (sightings.last[sighting] < elements.insertFirst[element]) {
      return tooEarly(calls, elements, element, call);
    }
    if (sightings.first[sighting] > elements.removeLast[element]) {
      const conflict = [elements.insert[element], elements.remove[element], call];
      return invalid(
        conflict,
        `${calls.nameOf(call)} returned ${resultOf(calls, call)} after it was removed`,
      );
    }
  }
  return undefined;
}
