/**
 * How the texts at one place of the data differ between equal serial runs, and what is therefore masked there. A mask
 * hides bugs, so it covers only the words that have differed. A value that all runs agree on stays visible even there,
 * and a time keeps its distance from the present.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { ColumnRoles } from '../../databases/change.ts';
import type { Observation } from '../observation/observation.ts';
import {
  FRESH,
  NOW,
  UNKNOWN,
  WORD,
  isNumber,
  isTime,
  looksRandom,
  parseTime,
  splitWords,
} from '../observation/words.ts';

/** A time in whole seconds lies up to that much before the moment at which it was taken. */
const SECOND_MS = 1000;
/** Coarser than any trial is long, and fine enough to tell one extension of a subscription from two. */
const TIME_STEP_MS = 900_000;
/** Distances from the present that differ by more are random, or do not depend on the present. */
const JITTER_MS = 60_000;
/** A status may differ between two runs. A text that is new so often is a generated name. */
const NAMES_MIN = 3;
/** Stands for the whole text among the positions of its words. */
const WHOLE = -1;

type Span = Observation['span'];
/** For each of several equal runs: its texts or words at one place. */
type Samples = readonly (readonly string[])[];

export interface Circumstances {
  readonly spans: readonly Span[];
  /** Whether the instances have been restarted, so that no cache explains a difference. */
  readonly isCacheRuledOut: boolean;
  /** Whether the second run has got other ids from a sequence than the first, and the third the same ids. */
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

/** By the position of a word in the text. */
export type Variation = Map<number, Varying>;

/** @param known what other requests have shown at this place */
export function learnVariation(
  variation: Variation,
  texts: Samples,
  circumstances: Circumstances,
  known: readonly Variation[],
): void {
  if (!haveOneLength(texts)) return;
  const inherit = (position: number): Varying['mask'] =>
    [variation, ...known].map((positions) => positions.get(position)?.mask).find(Boolean);
  const findVarying = (position: number): Varying =>
    getOrInsert(variation, position, (): Varying => ({ agreed: new Map() }));
  const addMask = (
    position: number,
    mask: NonNullable<Varying['mask']>,
    agreed: ReadonlyMap<string, boolean>,
  ): void => {
    const varying = Object.assign(findVarying(position), { mask });
    for (const [word, isAgreed] of agreed)
      if (varying.agreed.get(word) !== false) varying.agreed.set(word, isAgreed);
  };
  let isExplained = true;
  for (const [position, words] of groupByPosition(texts).entries()) {
    const times = classifyTimes(
      words.map((ofRun) => ofRun.filter(isTime)),
      circumstances.spans,
    );
    if (times !== undefined && findVarying(position).times !== 'any') findVarying(position).times = times;
    const others = words.map((ofRun) => ofRun.filter((word) => !isTime(word)));
    const agreed = findAgreement(others);
    const differing = [...agreed.keys()].filter((word) => agreed.get(word) === false);
    const mask = inherit(position) ?? explain(differing, others, circumstances);
    if (mask !== undefined) addMask(position, mask, agreed);
    else if (differing.length > 0) isExplained = false;
  }
  const areGenerated = !isExplained && areNames(texts, circumstances);
  if (areGenerated || inherit(WHOLE) !== undefined) addMask(WHOLE, UNKNOWN, findAgreement(texts));
}

/** Even without a variation the present is masked, because two runs often get the same second by chance. */
export function createTextMask(variations: readonly Variation[], span: Span): (text: string) => string {
  const listAt = (position: number): Varying[] =>
    variations.flatMap((positions) => positions.get(position) ?? []);
  const whole = listAt(WHOLE);
  const byPosition: Varying[][] = [];
  const maskAt = (position: number, word: string): string => {
    const varyings = (byPosition[position] ??= listAt(position));
    const time = parseTime(word);
    return (time === undefined ? maskWord(word, varyings) : maskTime(time, span, varyings)) ?? word;
  };
  return (text) => {
    let position = 0;
    return (
      maskWord(text, whole) ??
      (isNumber(text) ? maskAt(0, text) : text.replaceAll(WORD, (word) => maskAt(position++, word)))
    );
  };
}

export function isPresent(time: number, [begunMs, endedMs]: Span): boolean {
  return time > begunMs - SECOND_MS && time < endedMs + SECOND_MS;
}

const haveOneLength = (samples: Samples): boolean =>
  samples.every(({ length }) => length === samples[0].length);
const areEqual = (samples: Samples): boolean => [...findAgreement(samples).values()].every(Boolean);

/** Undefined unless the times differ. */
function classifyTimes(times: Samples, spans: readonly Span[]): Varying['times'] {
  if (!haveOneLength(times) || areEqual(times)) return undefined;
  const distances = times.map((ofRun, run) =>
    Float64Array.from(ofRun, (word) => (parseTime(word) as number) - spans[run][0]).sort(),
  );
  const isRelative = distances.every((ofRun) =>
    ofRun.every((distance, at) => Math.abs(distance - distances[0][at]) < JITTER_MS),
  );
  return isRelative ? 'relative' : 'any';
}

function maskWord(word: string, varyings: readonly Varying[]): string | undefined {
  const votes = varyings.map(({ agreed }) => agreed.get(word));
  if (votes.includes(true) && !votes.includes(false)) return undefined;
  return (varyings.find(({ mask }) => mask === UNKNOWN) ?? varyings.find(({ mask }) => mask))?.mask;
}

function maskTime(time: number, span: Span, varyings: readonly Varying[]): string | undefined {
  if (varyings.some(({ times }) => times === 'any')) return NOW;
  if (isPresent(time, span)) return NOW;
  if (!varyings.some(({ times }) => times === 'relative')) return undefined;
  const steps = Math.round((time - span[0]) / TIME_STEP_MS);
  return steps === 0 ? NOW : `<now + ${steps}>`;
}

/** For each position in a text: the words that each run has there. */
function groupByPosition(samples: Samples): string[][][] {
  const positions: string[][][] = [];
  for (const [run, texts] of samples.entries())
    for (const text of texts)
      for (const [position, word] of splitWords(text).entries())
        (positions[position] ??= samples.map(() => []))[run].push(word);
  return positions;
}

/** For each word: whether all runs have it equally often. */
function findAgreement(samples: Samples): Map<string, boolean> {
  const counts = new Map<string, number[]>();
  for (const [run, words] of samples.entries())
    for (const word of words) getOrInsert(counts, word, () => samples.map(() => 0))[run]++;
  const isAgreed = (byRun: readonly number[]): boolean => byRun.every((count) => count === byRun[0]);
  return new Map(counts.entries().map(([word, byRun]) => [word, isAgreed(byRun)]));
}

/** Undefined if nothing differs, or if a cache that has outlived the undo may be the reason. */
function explain(
  differing: readonly string[],
  samples: Samples,
  circumstances: Circumstances,
): Varying['mask'] {
  const { isCacheRuledOut, hasOtherIds, isNew, role } = circumstances;
  if (differing.length === 0 || !haveOneLength(samples)) return undefined;
  if (hasOtherIds && areEqual([samples[0], samples[2]])) return FRESH;
  if (isNew && role === 'generated') return FRESH;
  // A long number may be an id that the application has made, but not where it replaces a balance.
  const mayBeId = isNew ? role !== 'amount' : role === 'reference';
  if ((mayBeId ? differing : differing.filter((word) => !isNumber(word))).some(looksRandom)) return FRESH;
  return isCacheRuledOut && differing.some((word) => /\d/.test(word)) ? UNKNOWN : undefined;
}

function areNames(samples: Samples, { isCacheRuledOut, isNew }: Circumstances): boolean {
  const agreed = findAgreement(samples);
  const differing = samples.map((texts) => texts.filter((text) => agreed.get(text) === false));
  // An amount that a cache holds differs each time too, and so does a list that grows in a cache.
  const looksCached = !isNew || differing.flat().some(isNumber);
  if (looksCached && !isCacheRuledOut) return false;
  return new Set(differing.map((texts) => texts.toSorted().join())).size >= NAMES_MIN;
}
