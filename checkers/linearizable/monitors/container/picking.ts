/**
 * Derives contents from others: a subset of the elements, or the same elements with some assigned to crashed removes.
 */
import { ABSENT } from '../../calls.ts';
import { orderBy } from '../order.ts';
import { newElements, newSightings, type Contents, type Elements, type Sightings } from './contents.ts';

/** Assigns elements to crashed removes. An element can then leave at any time after its remove was invoked. */
export function withTaken(
  contents: Contents,
  taken: Iterable<readonly [element: number, crashedRemove: number]>,
): Contents {
  const { elements, crashedRemoves } = contents;
  const remove = Int32Array.from(elements.remove);
  const removeFirst = Int32Array.from(elements.removeFirst);
  for (const [element, crashedRemove] of taken) {
    remove[element] = crashedRemoves.call[crashedRemove];
    removeFirst[element] = crashedRemoves.first[crashedRemove];
  }
  return { ...contents, elements: { ...elements, remove, removeFirst } };
}

export function pickContents(
  contents: Contents,
  elements: readonly number[],
  sightings: readonly number[],
): Contents {
  const places = new Map(elements.map((element, place) => [element, place]));
  places.set(ABSENT, ABSENT);
  const seen = sightings.filter((sighting) => places.has(contents.sightings.element[sighting]));
  const picked: Contents = {
    ...contents,
    elements: pickColumns(contents.elements, newElements(elements.length), elements),
    sightings: pickColumns(contents.sightings, newSightings(seen.length), seen),
    crashedRemoves: { ...contents.crashedRemoves, first: Int32Array.from(contents.crashedRemoves.first) },
  };
  for (let place = 0; place < seen.length; place++) {
    picked.sightings.element[place] = places.get(picked.sightings.element[place]) ?? ABSENT;
  }
  return { ...picked, end: renumber(picked) };
}

function pickColumns<Columns extends Elements | Sightings>(
  from: Columns,
  to: Columns,
  rows: readonly number[],
): Columns {
  for (const name of Object.keys(to) as (keyof Columns)[]) {
    const source = from[name];
    const target = to[name];
    if (!(source instanceof Int32Array) || !(target instanceof Int32Array)) continue;
    for (let place = 0; place < rows.length; place++) target[place] = source[rows[place]];
  }
  return to;
}

/** Renumbers the moments in place, without those at which nothing begins or ends. Returns the new `end`. */
function renumber({ elements, sightings, crashedRemoves, end }: Contents): number {
  const { insertFirst, insertLast, removeFirst, removeLast } = elements;
  const columns = [
    insertFirst,
    insertLast,
    removeFirst,
    removeLast,
    sightings.first,
    sightings.last,
    crashedRemoves.first,
  ];
  // Concatenate `end` and all columns, replace each moment by its rank among the distinct ones, and copy them back.
  const moments = new Int32Array(1 + columns.reduce((sum, column) => sum + column.length, 0));
  moments[0] = end;
  let filled = 1;
  for (const column of columns) {
    moments.set(column, filled);
    filled += column.length;
  }
  const newMoments = new Int32Array(moments.length);
  let newMoment = -1;
  let previous = -1;
  for (const place of orderBy(moments)) {
    if (moments[place] !== previous) newMoment++;
    previous = moments[place];
    newMoments[place] = newMoment;
  }
  filled = 1;
  for (const column of columns) {
    column.set(newMoments.subarray(filled, filled + column.length));
    filled += column.length;
  }
  return newMoments[0];
}
