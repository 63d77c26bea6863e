/**
 * Abbreviates a long list, set or string around the element that a problem is about. `show` keeps only the ends of a
 * value, and a terminal cuts even those, so evidence about an element uses an excerpt instead.
 */
import { asList, equal, isJsonObject, setElements, type Json } from '../../harness/base/json.ts';
import { hideSecrets } from '../../harness/base/passwords.ts';
import { plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';

/** The columns that the terminal's table of evidence has for a result. */
const WIDTH = 48;
/** The neighbours shown on each side of an offending element, if they fit. */
const NEIGHBOURS = { items: 3, characters: 8 };

type Sequence = string | readonly Json[];
type Range = [from: number, to: number];

export function showAround(value: Json, place: number): string {
  return showRanges(value, [[place, place + 1]]);
}

/** The value around its first difference from another value. */
export function showDifference(value: Json, other: Json): string {
  const sequence = toSequence(value);
  const otherSequence = toSequence(other);
  const shared = Math.min(sequence.length, otherSequence.length);
  let place = 0;
  while (place < shared && equal(sequence[place], otherSequence[place])) place++;
  return shared === 0 ? show(value) : showAround(value, Math.min(place, sequence.length - 1));
}

/** The value around the first and last copy of each element. If it lacks an element, the excerpt says so. */
export function showElements(value: Json, elements: readonly Json[]): string {
  if (isShort(value)) return show(value);
  const sequence = toSequence(value);
  const copies = elements.map((element) => findCopies(sequence, hideSecrets(element)));
  const missing = elements.filter((_, at) => copies[at].length === 0);
  const present =
    missing.length < elements.length
      ? showRanges(value, copies.flat())
      : plural(sequence.length, typeof sequence === 'string' ? 'character' : 'element');
  return missing.length === 0 ? present : `${present} without ${missing.map(show).join(', ')}`;
}

/** Puts an excerpt in place of a value that a model has quoted with `show`. */
export function insertExcerpt(text: string, value: Json, excerpt: string): string {
  return text.replace(show(value), () => excerpt);
}

/** Whether the value needs no excerpt: it has no elements, or `show` gives all of it in a few columns. */
export function isShort(value: Json): boolean {
  const sequence = toSequence(value);
  const whole = JSON.stringify(sequence);
  return sequence.length === 0 || (whole.length <= WIDTH && show(sequence) === whole);
}

/** Hides secrets first, because an excerpt may leave out the name by which a secret is recognized. */
function toSequence(given: Json): Sequence {
  const value = hideSecrets(given);
  if (typeof value === 'string') return value;
  return isJsonObject(value) ? (setElements(value) ?? []) : asList(value);
}

function findCopies(sequence: Sequence, element: Json): Range[] {
  const toRanges = (places: number[], length: number): Range[] =>
    places.filter((place) => place >= 0).map((place) => [place, place + length]);
  if (typeof sequence === 'string') {
    if (typeof element !== 'string') return [];
    const length = Math.min(element.length, WIDTH);
    return toRanges([sequence.indexOf(element), sequence.lastIndexOf(element)], length);
  }
  const isCopy = (item: Json): boolean => equal(item, element);
  return toRanges([sequence.findIndex(isCopy), sequence.findLastIndex(isCopy)], 1);
}

/** Drops neighbours until the excerpt fits. The ranges themselves always stay. */
function showRanges(value: Json, ranges: readonly Range[]): string {
  if (isShort(value)) return show(value);
  const sequence = toSequence(value);
  const isText = typeof sequence === 'string';
  const enclose = (pieces: readonly string[]): string => {
    if (isText) return `"${pieces.join('')}"`;
    return isJsonObject(value) ? `#{${pieces.join(', ')}}` : `[${pieces.join(', ')}]`;
  };
  for (let neighbours = NEIGHBOURS[isText ? 'characters' : 'items']; ; neighbours--) {
    const excerpt = enclose(listPieces(sequence, widen(ranges, neighbours)));
    if (excerpt.length <= WIDTH || neighbours === 0) return excerpt;
  }
}

function widen(ranges: readonly Range[], neighbours: number): Range[] {
  const merged: Range[] = [];
  for (const [from, to] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const last = merged.at(-1);
    if (last !== undefined && from - neighbours <= last[1]) last[1] = Math.max(last[1], to + neighbours);
    else merged.push([Math.max(0, from - neighbours), to + neighbours]);
  }
  return merged;
}

/** The contents of the ranges, and a mark for each gap. */
function listPieces(sequence: Sequence, ranges: readonly Range[]): string[] {
  const hasCounts = typeof sequence !== 'string' && ranges.length === 1;
  const markGap = (count: number): string[] => (count > 0 ? [hasCounts ? `… ${count} more …` : '…'] : []);
  return [
    ...markGap(ranges[0][0]),
    ...ranges.flatMap(([from, to], at) => [
      JSON.stringify(sequence.slice(from, to)).slice(1, -1),
      ...markGap((ranges.at(at + 1)?.[0] ?? sequence.length) - to),
    ]),
  ];
}
