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
import { newElements, newSightings, type Contents, type Elements, type CrashedRemoves } from './contents.ts';
import { momentsOf, type Moments } from './moments.ts';

/** Every container also has `peek`, which returns the element that a remove would return. */
export interface ContainerNames {
  readonly insert: string;
  /** Returns the element that it removed, or nil if there was none. */
  readonly remove: string;
}

const UNSUPPORTED = 0;
const INSERT = 1;
const REMOVE = 2;
const PEEK = 3;

/**
 * The states of a value in `valueStates`. The first pass marks it RETURNED if a call returned it. When the second pass
 * meets its insert, a returned value gets FIRST_ELEMENT plus the element's number, and any other ONLY_INSERTED.
 */
const UNKNOWN = 0;
const RETURNED = 1;
const FIRST_ELEMENT = 2;
const ONLY_INSERTED = -1;

/**
 * What is known about each value, by its id. The array is reused: all parts of a history share one large table of
 * values, and allocating an array for each part would cost more than checking the part.
 */
let valueStates = new Int32Array(0);

/** The contents, or a verdict if the calls already contradict each other or the monitors do not apply. */
export function readContents(
  calls: Calls,
  initial: unknown,
  names: ContainerNames,
): Contents | MonitorVerdict {
  const roles = rolesOf(calls.functions, names);
  if (!Array.isArray(initial)) return inapplicable('the initial state is not a list of elements');
  const initialValues = initial.map((element: Json) => calls.values.idOf(element));
  if (valueStates.length < calls.values.size) valueStates = new Int32Array(2 * calls.values.size);
  try {
    return new ContentsReader(calls, roles, initialValues).read();
  } finally {
    for (const value of initialValues) valueStates[value] = UNKNOWN;
    for (let call = 0; call < calls.length; call++) {
      valueStates[calls.columns.argument[call]] = UNKNOWN;
      const result = calls.columns.result[call];
      if (result !== ABSENT) valueStates[result] = UNKNOWN;
    }
  }
}

function rolesOf(functions: readonly string[], { insert, remove }: ContainerNames): Uint8Array {
  return Uint8Array.from(functions, (f) => {
    if (f === insert) return INSERT;
    if (f === remove) return REMOVE;
    return f === 'peek' ? PEEK : UNSUPPORTED;
  });
}

class ContentsReader {
  readonly #calls: Calls;
  readonly #roles: Uint8Array;
  readonly #initialValues: readonly number[];
  readonly #moments: Moments;
  #insertCount = 0;
  #sightingCount = 0;
  #crashedRemoveCount = 0;

  constructor(calls: Calls, roles: Uint8Array, initialValues: readonly number[]) {
    this.#calls = calls;
    this.#roles = roles;
    this.#initialValues = initialValues;
    this.#moments = momentsOf(calls, initialValues.length);
  }

  read(): Contents | MonitorVerdict {
    const refused = this.#countCalls();
    if (refused !== undefined) return refused;
    const elements = this.#readInserts();
    if ('valid' in elements) return elements;
    const sightings = newSightings(this.#sightingCount);
    const crashedRemoves = this.#listCrashedRemoves();
    const contents = { calls: this.#calls, elements, sightings, crashedRemoves, end: this.#moments.end };
    return this.#readResults(contents) ?? findImpossiblePeek(contents) ?? contents;
  }

  /** First pass: classifies the calls, and marks the values that calls returned. */
  #countCalls(): MonitorVerdict | undefined {
    const { f, argument, result, returned } = this.#calls.columns;
    for (let call = 0; call < this.#calls.length; call++) {
      const role = this.#roles[f[call]];
      if (role === UNSUPPORTED)
        return inapplicable(`the monitor does not support ${this.#calls.nameOf(call)}`);
      if (role === INSERT) {
        if (argument[call] === NIL) return inapplicable('nil is not a valid element');
        this.#insertCount++;
      } else if (returned[call] === NEVER) {
        if (role === REMOVE) this.#crashedRemoveCount++;
      } else {
        if (role === PEEK || result[call] === NIL) this.#sightingCount++;
        valueStates[result[call]] = RETURNED;
      }
    }
    return undefined;
  }

  /** Second pass: creates the elements. The initial ones come first, and have no insert call. */
  #readInserts(): Elements | MonitorVerdict {
    const { f, argument, returned } = this.#calls.columns;
    const inserts = new Int32Array(this.#initialValues.length + this.#insertCount).fill(ABSENT);
    let count = this.#initialValues.length;
    for (let call = 0; call < this.#calls.length; call++) {
      if (this.#roles[f[call]] !== INSERT) continue;
      const isNeeded = returned[call] !== NEVER || valueStates[argument[call]] === RETURNED;
      if (isNeeded) inserts[count++] = call;
    }
    const elements = newElements(count);
    for (let element = 0; element < count; element++) {
      const call = inserts[element];
      const value = call === ABSENT ? this.#initialValues[element] : argument[call];
      if (value === NIL) return inapplicable('nil is not a valid element');
      const valueState = valueStates[value];
      if (valueState !== UNKNOWN && valueState !== RETURNED) {
        return inapplicable(`${show(this.#calls.values.at(value))} is inserted twice`);
      }
      valueStates[value] = valueState === RETURNED ? FIRST_ELEMENT + element : ONLY_INSERTED;
      this.#insert(elements, element, value, call);
    }
    return elements;
  }

  #insert(elements: Elements, element: number, value: number, call: number): void {
    elements.value[element] = value;
    elements.insert[element] = call;
    // The first moments are reserved for the initial elements, one each.
    elements.insertFirst[element] = call === ABSENT ? element : this.#moments.first[call];
    elements.insertLast[element] = call === ABSENT ? element : this.#moments.last[call];
    elements.removeFirst[element] = this.#moments.end;
    elements.removeLast[element] = this.#moments.end;
  }

  #listCrashedRemoves(): CrashedRemoves {
    const { f, returned } = this.#calls.columns;
    const crashedRemoves = {
      length: this.#crashedRemoveCount,
      call: new Int32Array(this.#crashedRemoveCount),
      first: new Int32Array(this.#crashedRemoveCount),
    };
    let crashedRemove = 0;
    for (let call = 0; crashedRemove < crashedRemoves.length && call < this.#calls.length; call++) {
      if (returned[call] !== NEVER || this.#roles[f[call]] !== REMOVE) continue;
      crashedRemoves.call[crashedRemove] = call;
      crashedRemoves.first[crashedRemove++] = this.#moments.first[call];
    }
    return crashedRemoves;
  }

  /** Third pass: matches removes and peeks with the elements that they returned. */
  #readResults({ elements, sightings }: Contents): MonitorVerdict | undefined {
    const { f, result, returned } = this.#calls.columns;
    const { first, last } = this.#moments;
    let sighting = 0;
    for (let call = 0; call < this.#calls.length; call++) {
      const role = this.#roles[f[call]];
      if (role === INSERT || returned[call] === NEVER) continue;
      const value = result[call];
      const foundEmpty = value === NIL;
      if (!foundEmpty && valueStates[value] < FIRST_ELEMENT) return neverInserted(this.#calls, call);
      const element = foundEmpty ? ABSENT : valueStates[value] - FIRST_ELEMENT;
      if (role === PEEK || foundEmpty) {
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
      if (last[call] < elements.insertFirst[element])
        return returnedBeforeInsert(this.#calls, elements, element, call);
    }
    return undefined;
  }
}

function showResult({ values, columns }: Calls, call: number): string {
  return show(values.at(columns.result[call]));
}

function neverInserted(calls: Calls, call: number): MonitorVerdict {
  const result = showResult(calls, call);
  return invalid([call], `${calls.nameOf(call)} returned ${result}, which was never inserted`);
}

function removedTwice(
  calls: Calls,
  { insert, remove }: Elements,
  element: number,
  call: number,
): MonitorVerdict {
  const conflict = [insert[element], remove[element], call];
  return invalid(conflict, `${showResult(calls, call)} was inserted once and removed twice`);
}

function returnedBeforeInsert(
  calls: Calls,
  { insert }: Elements,
  element: number,
  call: number,
): MonitorVerdict {
  const reason = `${calls.nameOf(call)} returned ${showResult(calls, call)} before it was inserted`;
  return invalid([insert[element], call], reason);
}

/** A peek that returned an element before its insert began, or after its remove had ended. */
function findImpossiblePeek({ calls, elements, sightings }: Contents): MonitorVerdict | undefined {
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    if (element === ABSENT) continue;
    const call = sightings.call[sighting];
    if (sightings.last[sighting] < elements.insertFirst[element]) {
      return returnedBeforeInsert(calls, elements, element, call);
    }
    if (sightings.first[sighting] > elements.removeLast[element]) {
      const conflict = [elements.insert[element], elements.remove[element], call];
      const reason = `${calls.nameOf(call)} returned ${showResult(calls, call)} after it was removed`;
      return invalid(conflict, reason);
    }
  }
  return undefined;
}
