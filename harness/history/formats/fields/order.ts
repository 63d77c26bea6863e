/**
 * Sorts the entries of files that are out of order. Such files were grouped by process, written when operations
 * completed, or merged from several logs. Indices give the exact order. Times are only as good as the clocks, so they
 * are used if the user asks for it, or for a second check where they contradict the file.
 */
import { UsageError } from '../../../base/errors.ts';
import type { Json } from '../../../base/json.ts';
import type { Operation } from '../../operation.ts';
import type { Entry } from './entry-fields.ts';
import { sortedPlaces, Times } from './times.ts';

export interface PlacedEntry {
  readonly entry: Entry;
  readonly line: number;
}

export type EntryOrder = 'index' | 'time';

/** An entry is in the wrong place. Reading the whole file, to sort it by index or to regroup it, may help. */
export class OutOfOrder extends UsageError {
  constructor(cause: UsageError) {
    super(cause.message, { cause });
  }
}

export function indexIn(index: Json | undefined): number | undefined {
  const number = typeof index === 'string' && index !== '' ? Number(index) : index;
  return Number.isSafeInteger(number) ? (number as number) : undefined;
}

/** Keeps the file's order if entries lack indices or share them. `note` adds a note for the user. */
export function sortByIndex(
  entries: readonly PlacedEntry[],
  note: (sentence: string) => void,
): readonly PlacedEntry[] {
  const indices = entries.map(({ entry }) => indexIn(entry['index']) ?? NaN);
  if (indices.includes(NaN)) return entries;
  const places = sortedPlaces(indices);
  if (places.some((place, at) => at > 0 && indices[place] === indices[places[at - 1]])) return entries;
  if (indices[places[places.length - 1]] - indices[places[0]] >= entries.length) {
    note('entries were sorted by their indices, though some indices are missing');
  }
  return places.map((place) => entries[place]);
}

/** An invalid time is reported later, with its line. */
export function sortByTime(entries: readonly PlacedEntry[]): readonly PlacedEntry[] {
  const reader = new Times();
  const times = entries.map(({ entry }) => reader.read(entry['time'] ?? null) ?? 0);
  return sortedPlaces(times).map((place) => entries[place]);
}

/** Finds the first lines on which the times of clients' entries do not confirm their order in the file. */
export class Disorder {
  /** By its time, an operation began before one above it ended, so the file's order is stricter than the times. */
  overlapLine: number | undefined;
  /** An operation began at the very time at which one of another process above it ended. */
  tiedLine: number | undefined;
  /** By its time, an operation succeeded before one above it began, so the times contradict the file's order. */
  reversedLine: number | undefined;
  /** Whether some time is later than an earlier one. Handwritten histories often have the time 0 throughout. */
  doesTimePass = false;
  #latestInvokeTime = -Infinity;
  #latestCompletionTime = -Infinity;
  /** The process that completed last. Undefined if several did so at that time. */
  #latestCompleter: number | undefined;

  see({ type, time, process }: Operation, line: number): void {
    if (typeof process !== 'number') return;
    if (type === 'invoke') {
      if (time < this.#latestCompletionTime) this.overlapLine ??= line;
      else if (time === this.#latestCompletionTime && process !== this.#latestCompleter)
        this.tiedLine ??= line;
      if (time > this.#latestInvokeTime) this.#latestInvokeTime = time;
      return;
    }
    if (type === 'ok' && time < this.#latestInvokeTime) this.reversedLine ??= line;
    if (time > this.#latestCompletionTime) {
      this.doesTimePass ||= time > this.#latestInvokeTime || this.#latestCompletionTime > -Infinity;
      this.#latestCompletionTime = time;
      this.#latestCompleter = process;
    } else if (time === this.#latestCompletionTime && process !== this.#latestCompleter)
      this.#latestCompleter = undefined;
  }

  /** Converts the times so far to the unit of those that follow. */
  convert(convert: (time: number) => number | undefined): void {
    this.#latestInvokeTime = convert(this.#latestInvokeTime) ?? -Infinity;
    this.#latestCompletionTime = convert(this.#latestCompletionTime) ?? -Infinity;
  }
}
