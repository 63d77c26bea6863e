/**
 * How the texts at one place of the data differ between equal serial runs, and what is therefore masked there. A mask
 * hides bugs, so it covers only the words that have differed. A value that all runs agree on stays visible even there,
 * and a time keeps its distance from the present.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { ColumnRoles } from '../../external/databases/change.ts';
import type { Observation } from '../observation.ts';
import { WORD, isNumber, isTime, looksRandom, parseTime, splitWords } from './words.ts';

/** An id or a token. Which one a run gets does not matter. */
export const FRESH = '<fresh>';
/** An amount or a name that does not repeat. It may matter, but cannot be compared. */
export const UNKNOWN = '<unknown>';
export const NOW = '<now>';

export const hasMask = (text: string): boolean => /<(?:fresh|unknown|now)\b/.test(text);

/** A time in whole seconds lies up to that much before the moment at which it was taken. */
const SECOND_MS = 1000;
/** Coarser than any trial is long, and fine enough to tell one extension of a subscription from two. */
const TIME_STEP_MS = 900_000;
/** Distances from the present that differ by more are random, or do not depend on the present. */
const JITTER_MS = 60_000;
/** A status may differ between two runs. A text that is new so often is a generated name. */
const NAMES_MIN = 3;

type Span = Observation['span'];

/** What each of several equal runs has written to a place. */
export type Samples = readonly { readonly texts: readonly string[]; readonly span: Span }[];

export interface Circumstances {
  /** Whether the instances have been restarted, so that no cache explains a difference. */
  readonly isCacheRuledOut: boolean;
  /** Whether the second run has got other ids from a sequence than the first, and the third the same. */
  readonly hasOtherIds: boolean;
  /** Whether the place lies in rows that the runs have added. */
  readonly isNew: boolean;
  readonly role: ColumnRoles[string];
}

interface Varying {
  mask?: typeof FRESH | typeof UNKNOWN;
  times?: 'relative' | 'any';
  /** For each word of this starting state: whether all equal runs have had it equally often. */
  readonly agreed: Map<string, boolean>;
}

/** Stands for the whole text among the positions of its words. */
const WHOLE = -1;

export class Variation {
  readonly #positions = new Map<number, Varying>();

  get isEmpty(): boolean {
    return this.#positions.size === 0;
  }

  /** An id that is fresh in one starting state can be old in another. */
  forgetWords(): void {
    for (const { agreed } of this.#positions.values()) agreed.clear();
  }

  /** @param known what other requests have shown at this place */
  learn(samples: Samples, circumstances: Circumstances, known: readonly Variation[]): void {
    if (samples.some(({ texts }) => texts.length !== samples[0].texts.length)) return;
    const inherit = (position: number): Varying['mask'] =>
      [this, ...known].map((one) => one.#positions.get(position)?.mask).find(Boolean);
    const whole = samples.map(({ texts }) => texts);
    let isExplained = true;
    for (const [position, words] of groupByPosition(samples).entries()) {
      const spans = samples.map(({ span }) => span);
      const times = words.map((own) => own.filter(isTime));
      const others = words.map((own) => own.filter((word) => !isTime(word)));
      this.#learnTimes(position, times, spans);
      const agreed = findAgreement(others);
      const differing = [...agreed.keys()].filter((word) => agreed.get(word) === false);
      const mask = inherit(position) ?? explain(differing, others, circumstances);
      if (mask !== undefined) this.#note(position, mask, agreed);
      else isExplained &&= differing.length === 0;
    }
    if (inherit(WHOLE) !== undefined || (!isExplained && areNames(whole, circumstances)))
      this.#note(WHOLE, UNKNOWN, findAgreement(whole));
  }

  /** Even without a variation the present is masked, because two runs often get the same second by chance. */
  static createMask(variations: readonly Variation[], span: Span): (text: string) => string {
    const listAt = (position: number): Varying[] =>
      variations.flatMap((one) => one.#positions.get(position) ?? []);
    const whole = listAt(WHOLE);
    const positions: Varying[][] = [];
    const maskAt = (position: number, word: string): string => {
      const all = (positions[position] ??= listAt(position));
      const time = parseTime(word);
      return (time === undefined ? maskWord(word, all) : maskTime(time, span, all)) ?? word;
    };
    return (text) => {
      let position = 0;
      return (
        maskWord(text, whole) ??
        (isNumber(text) ? maskAt(0, text) : text.replaceAll(WORD, (word) => maskAt(position++, word)))
      );
    };
  }

  #learnTimes(position: number, times: readonly string[][], spans: readonly Span[]): void {
    if (times.some(({ length }) => length !== times[0].length)) return;
    if ([...findAgreement(times).values()].every(Boolean)) return;
    const distances = times.map((own, run) =>
      Float64Array.from(own, (word) => (parseTime(word) as number) - spans[run][0]).sort(),
    );
    const isRelative = distances.every((own) =>
      own.every((distance, at) => Math.abs(distance - distances[0][at]) < JITTER_MS),
    );
    const varying = this.#findVarying(position);
    varying.times = isRelative && varying.times !== 'any' ? 'relative' : 'any';
  }

  #note(position: number, mask: NonNullable<Varying['mask']>, agreed: ReadonlyMap<string, boolean>): void {
    const varying = this.#findVarying(position);
    varying.mask = mask;
    for (const [word, isAgreed] of agreed)
      varying.agreed.set(word, isAgreed && varying.agreed.get(word) !== false);
  }

  #findVarying(position: number): Varying {
    return getOrInsert(this.#positions, position, (): Varying => ({ agreed: new Map() }));
  }
}

export function isPresent(time: number, [begunMs, endedMs]: Span): boolean {
  return time > begunMs - SECOND_MS && time < endedMs + SECOND_MS;
}

function maskWord(word: string, all: readonly Varying[]): string | undefined {
  const votes = all.map(({ agreed }) => agreed.get(word));
  if (votes.includes(true) && !votes.includes(false)) return undefined;
  return (all.find(({ mask }) => mask === UNKNOWN) ?? all.find(({ mask }) => mask))?.mask;
}

function maskTime(time: number, span: Span, all: readonly Varying[]): string | undefined {
  if (all.some(({ times }) => times === 'any')) return NOW;
  if (isPresent(time, span)) return NOW;
  if (!all.some(({ times }) => times === 'relative')) return undefined;
  const steps = Math.round((time - span[0]) / TIME_STEP_MS);
  return steps === 0 ? NOW : `<now + ${steps}>`;
}

/** For each position in a text: the words that each run has there. */
function groupByPosition(samples: Samples): string[][][] {
  const positions: string[][][] = [];
  for (const [run, { texts }] of samples.entries())
    for (const text of texts)
      for (const [position, word] of splitWords(text).entries())
        (positions[position] ??= samples.map(() => []))[run].push(word);
  return positions;
}

/** For each word: whether all runs have it equally often. */
function findAgreement(runs: readonly (readonly string[])[]): Map<string, boolean> {
  const counts = new Map<string, number[]>();
  for (const [run, words] of runs.entries())
    for (const word of words) getOrInsert(counts, word, () => runs.map(() => 0))[run]++;
  const agreed = new Map<string, boolean>();
  for (const [word, own] of counts)
    agreed.set(
      word,
      own.every((count) => count === own[0]),
    );
  return agreed;
}

/** Undefined if nothing differs, or if a cache that has outlived the undo may be the reason. */
function explain(
  differing: readonly string[],
  runs: readonly string[][],
  { isCacheRuledOut, hasOtherIds, isNew, role }: Circumstances,
): Varying['mask'] {
  if (differing.length === 0 || runs.some(({ length }) => length !== runs[0].length)) return undefined;
  const followsIds = hasOtherIds && [...findAgreement([runs[0], runs[2]]).values()].every(Boolean);
  // A long number may be an id that the application has made, but not where it replaces a balance.
  const mayBeId = role === 'reference' || (isNew && role !== 'amount');
  const isToken = (word: string): boolean => looksRandom(word) && (mayBeId || !isNumber(word));
  if (followsIds || (role === 'generated' && isNew) || differing.some(isToken)) return FRESH;
  return isCacheRuledOut && differing.some((word) => /\d/.test(word)) ? UNKNOWN : undefined;
}

function areNames(runs: readonly (readonly string[])[], { isCacheRuledOut, isNew }: Circumstances): boolean {
  const agreed = findAgreement(runs);
  const own = runs.map((texts) => texts.filter((text) => agreed.get(text) === false));
  // An amount that a cache holds differs each time too, and so does a list that grows in one.
  if (!isCacheRuledOut && (!isNew || own.flat().some(isNumber))) return false;
  return new Set(own.map((texts) => texts.toSorted().join())).size >= NAMES_MIN;
}
