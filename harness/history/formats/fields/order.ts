/**
 * Sorts the entries of files that are out of order. Such files were grouped by process, written when operations
 * completed, or merged from several logs. Indices give the exact order. Times are only as good as the clocks, so they
 * are used only if the user asks for it.
 */
import { UsageError } from '../../../base/errors.ts';
import type { Json } from '../../../base/json.ts';
import type { Entry } from './entry-fields.ts';
import { sortedPlaces, Times } from './times.ts';

/** An entry, with the line on which it begins. */
export interface PlacedEntry {
  readonly entry: Entry;
  readonly line: number;
}

export type EntryOrder = 'index' | 'time';

/** An entry is in the wrong place. Reading the whole file and sorting it by index may help. */
export class OutOfOrder extends UsageError {
  constructor(cause: UsageError) {
    super(cause.message, { cause });
  }
}

export function indexIn(index: Json | undefined): number | undefined {
  const number = typeof index === 'string' && index !== '' ? Number(index) : index;
  return Number.isSafeInteger(number) ? (number as number) : undefined;
}

/**
 * Sorts the entries. Keeps the file's order if entries lack indices or share them.
 *
 * @param note adds a note for the user
 */
export function sorted(
  entries: readonly PlacedEntry[],
  order: EntryOrder,
  note: (sentence: string) => void,
): readonly PlacedEntry[] {
  return order === 'time' ? byTime(entries, note) : byIndex(entries, note);
}

function byIndex(entries: readonly PlacedEntry[], note: (sentence: string) => void): readonly PlacedEntry[] {
  const indices = entries.map(({ entry }) => indexIn(entry['index']) ?? NaN);
  if (indices.includes(NaN)) return entries;
  const places = sortedPlaces(indices);
  if (places.some((place, at) => at > 0 && indices[place] === indices[places[at - 1]])) return entries;
  if (indices[places[places.length - 1]] - indices[places[0]] >= entries.length) {
    note('entries were sorted by their indices, though some indices are missing');
  }
  return places.map((place) => entries[place]);
}

/** Operations with equal times overlap. An invalid time is reported later, with its line. */
function byTime(entries: readonly PlacedEntry[], note: (sentence: string) => void): readonly PlacedEntry[] {
  const reader = new Times();
  const times = entries.map(({ entry }) => reader.read(entry['time'] ?? null) ?? 0);
  const places = sortedPlaces(times);
  const all = places.map((place) => entries[place]);
  for (let from = 0, to = 1; from < all.length; from = to++) {
    while (to < all.length && times[places[to]] === times[places[from]]) to++;
    if (to - from > 1) for (const placed of overlapping(all.slice(from, to), note)) all[from++] = placed;
  }
  return all;
}

/** Where an entry belongs among the entries with the same time. */
const [FIRST, BETWEEN, LAST] = [0, 1, 2];

/**
 * Orders entries with the same time. Each process keeps its own order; invocations come as early, and completions as
 * late, as that allows. If two processes each end one operation and begin the next at the same time, no order of
 * entries lets all these operations overlap.
 */
function overlapping(
  entries: readonly PlacedEntry[],
  note: (sentence: string) => void,
): readonly PlacedEntry[] {
  const ranks = new Map<PlacedEntry, number>();
  let goingOn = 0;
  for (const own of Map.groupBy(entries, ({ entry }) => entry['process']).values()) {
    const last = own.findLastIndex(isInvocation);
    for (const [place, placed] of own.entries()) {
      const isFirst = place === 0 && isInvocation(placed);
      ranks.set(placed, place > last ? LAST : isFirst ? FIRST : BETWEEN);
    }
    if (own.some((placed) => ranks.get(placed) === BETWEEN)) goingOn += 1;
  }
  if (goingOn > 1) {
    note(
      'times are too coarse: several processes ended an operation and began the next at the same time; ' +
        "these entries kept the file's order, and a violation may come from that",
    );
  }
  return entries.toSorted((a, b) => (ranks.get(a) ?? LAST) - (ranks.get(b) ?? LAST));
}

function isInvocation({ entry }: PlacedEntry): boolean {
  return entry['type'] === 'invoke';
}
