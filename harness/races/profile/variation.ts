/**
 * Decides which words of a stored text are noise. If equal runs write `Invoice 8f3a2c for Ann` and `Invoice 91bd07 for
 * Ann`, word 1 gets the mask `FRESH`.
 *
 * A mask can hide a bug, so a difference needs an explanation: a time, a sequence, a random token or a generated name.
 * The balances 110 and 120 are not masked, because the search must notice if a cache has kept the earlier one.
 */
import type { ColumnRoles } from '../../databases/change.ts';
import type { Observation } from '../observation/observation.ts';
import {
  FRESH,
  UNKNOWN,
  isNumber,
  isTime,
  looksRandom,
  parseTime,
  splitWords,
} from '../observation/words.ts';

/** Times count as a fixed offset from the present, such as "in 30 days", if their offsets differ by less than this. */
const OFFSET_TOLERANCE_MS = 60_000;
/** A text counts as a generated name if it differs in this many runs. Two runs may just differ in a status. */
const GENERATED_NAME_RUNS_MIN = 3;
/** The key in a `Variation` for noise that covers the whole text, and not a single word. */
export const WHOLE_TEXT = -1;

/** `FRESH` is for an id or a token, whose value does not matter. `UNKNOWN` is for a value that cannot be compared. */
type Mask = typeof FRESH | typeof UNKNOWN;
/** `relative`: the times have a fixed offset from the present. `any`: they do not. */
type TimeNoise = 'relative' | 'any';
/** For each of the equal runs: its texts, or its words. A run has several if it has written several similar rows. */
type Samples = readonly (readonly string[])[];

/** The facts about the runs and the column that may explain a difference. */
export interface Circumstances {
  readonly spans: readonly Observation['span'][];
  /** Whether the instances were restarted before each run, so that no cache can explain a difference. */
  readonly isCacheRuledOut: boolean;
  /** Whether there are three runs, of which only the second has got other ids from the databases' sequences. */
  readonly hasOtherIds: boolean;
  readonly isNewRow: boolean;
  /** What the database's schema says about the column. */
  readonly role: ColumnRoles[string];
}

/** How the words at one index of a text differ between equal runs. */
export interface WordNoise {
  /** The mask for words that are not times. Absent if only times have differed. */
  mask?: Mask;
  /** Absent if no time has differed. */
  times?: TimeNoise;
  /** For each word that was seen: whether all equal runs had it equally often. If so, the word is not masked. */
  readonly agreed: Map<string, boolean>;
}

/** The noise in a text, by the index of the word, or by `WHOLE_TEXT`. Empty if the text has no noise. */
export type Variation = Map<number, WordNoise>;

/**
 * Adds to `variation` what the texts of the equal runs show.
 *
 * @param knownVariations what other runs of these requests have shown in this column. Their masks are taken over.
 */
export function learnVariation(
  variation: Variation,
  textsByRun: Samples,
  circumstances: Circumstances,
  knownVariations: readonly Variation[],
): void {
  // Runs that have written different numbers of values differ by more than noise.
  if (!haveSameLength(textsByRun)) return;
  const findKnownMask = (wordIndex: number): Mask | undefined =>
    [variation, ...knownVariations].flatMap((known) => known.get(wordIndex)?.mask ?? []).at(0);

  let hasUnexplainedWord = false;
  for (const [wordIndex, wordsByRun] of groupByWordIndex(textsByRun).entries()) {
    // Times have their own masks, so they are learned apart from the other words.
    const timesByRun = wordsByRun.map((words) => words.filter(isTime));
    const timeNoise = classifyTimes(timesByRun, circumstances.spans);
    if (timeNoise !== undefined) setTimeNoise(getOrCreateNoise(variation, wordIndex), timeNoise);

    const plainWordsByRun = wordsByRun.map((words) => words.filter((word) => !isTime(word)));
    const agreement = findAgreement(plainWordsByRun);
    const differingWords = [...agreement.keys()].filter((word) => agreement.get(word) === false);
    const mask = findKnownMask(wordIndex) ?? chooseMask(differingWords, plainWordsByRun, circumstances);
    if (mask !== undefined) setMask(getOrCreateNoise(variation, wordIndex), mask, agreement);
    else if (differingWords.length > 0) hasUnexplainedWord = true;
  }

  // If a word has no explanation by itself, the whole text may still be a generated name.
  const isGeneratedName = hasUnexplainedWord && areGeneratedNames(textsByRun, circumstances);
  if (isGeneratedName || findKnownMask(WHOLE_TEXT) !== undefined)
    setMask(getOrCreateNoise(variation, WHOLE_TEXT), UNKNOWN, findAgreement(textsByRun));
}

function setTimeNoise(noise: WordNoise, times: TimeNoise): void {
  // Times that have once lacked a fixed offset stay `any`, even if later runs agree on an offset.
  if (noise.times !== 'any') noise.times = times;
}

function getOrCreateNoise(variation: Variation, wordIndex: number): WordNoise {
  return variation.getOrInsertComputed(wordIndex, (): WordNoise => ({ agreed: new Map() }));
}

function setMask(noise: WordNoise, mask: Mask, agreement: ReadonlyMap<string, boolean>): void {
  noise.mask = mask;
  // A word that has differed once stays masked, even if later runs agree on it.
  for (const [word, isAgreed] of agreement)
    if (noise.agreed.get(word) !== false) noise.agreed.set(word, isAgreed);
}

/** Returns undefined unless the runs have equally many times, and those differ. */
function classifyTimes(timesByRun: Samples, spans: Circumstances['spans']): TimeNoise | undefined {
  if (!haveSameLength(timesByRun) || haveSameWords(timesByRun)) return undefined;
  const offsetsByRun = timesByRun.map((times, runIndex) => {
    const [runBegunMs] = spans[runIndex];
    const timesMs = times.flatMap((time) => parseTime(time) ?? []);
    return Float64Array.from(timesMs, (timeMs) => timeMs - runBegunMs).sort();
  });
  const [firstOffsetsMs] = offsetsByRun;
  const hasFixedOffset = offsetsByRun.every((offsetsMs) =>
    offsetsMs.every((offsetMs, index) => Math.abs(offsetMs - firstOffsetsMs[index]) < OFFSET_TOLERANCE_MS),
  );
  return hasFixedOffset ? 'relative' : 'any';
}

/** Returns the mask for words that differ. Returns undefined if none differ, or if the difference is unexplained. */
function chooseMask(
  differingWords: readonly string[],
  wordsByRun: Samples,
  { isCacheRuledOut, hasOtherIds, isNewRow, role }: Circumstances,
): Mask | undefined {
  if (differingWords.length === 0 || !haveSameLength(wordsByRun)) return undefined;
  // A word comes from a sequence if it differs only in the run that has got other ids.
  const [firstRun, , thirdRun] = wordsByRun;
  if (hasOtherIds && haveSameWords([firstRun, thirdRun])) return FRESH;
  if (isNewRow && role === 'generated') return FRESH;
  // A long number may be an id that the application has generated. In a new row, that is assumed unless the column may
  // hold an amount. In an existing row, it is assumed only for a foreign key, because the number may be a balance.
  const mayNumberBeId = isNewRow ? role !== 'amount' : role === 'reference';
  const possibleIds = mayNumberBeId ? differingWords : differingWords.filter((word) => !isNumber(word));
  if (possibleIds.some(looksRandom)) return FRESH;
  // Without a cache to blame, a number or a short code that differs is random, as a PIN is.
  const hasDigits = differingWords.some((word) => /\d/.test(word));
  return isCacheRuledOut && hasDigits ? UNKNOWN : undefined;
}

/** Whether the texts look like names that the application picks at random, such as `Brave Otter`. */
function areGeneratedNames(textsByRun: Samples, { isCacheRuledOut, isNewRow }: Circumstances): boolean {
  const agreement = findAgreement(textsByRun);
  const differingByRun = textsByRun.map((texts) => texts.filter((text) => agreement.get(text) === false));
  // A cached amount also differs in each run, and so does a list in an existing row that keeps growing in a cache.
  const mayComeFromCache = !isNewRow || differingByRun.flat().some(isNumber);
  if (mayComeFromCache && !isCacheRuledOut) return false;
  const distinctResults = new Set(differingByRun.map((texts) => texts.toSorted().join()));
  return distinctResults.size >= GENERATED_NAME_RUNS_MIN;
}

/** Splits the texts into words. Element `i` of the result has each run's words at index `i` of their texts. */
function groupByWordIndex(textsByRun: Samples): Samples[] {
  const samplesByWordIndex: string[][][] = [];
  for (const [runIndex, texts] of textsByRun.entries())
    for (const text of texts)
      for (const [wordIndex, word] of splitWords(text).entries()) {
        samplesByWordIndex[wordIndex] ??= textsByRun.map(() => []);
        samplesByWordIndex[wordIndex][runIndex].push(word);
      }
  return samplesByWordIndex;
}

/** Returns, for each word or text in the samples, whether all runs have it equally often. */
function findAgreement(samples: Samples): Map<string, boolean> {
  const countsByWord = new Map<string, number[]>();
  for (const [runIndex, words] of samples.entries())
    for (const word of words) countsByWord.getOrInsertComputed(word, () => samples.map(() => 0))[runIndex]++;
  const areEqual = (counts: readonly number[]): boolean => counts.every((count) => count === counts[0]);
  return new Map(countsByWord.entries().map(([word, counts]) => [word, areEqual(counts)]));
}

function haveSameLength(samples: Samples): boolean {
  return samples.every(({ length }) => length === samples[0].length);
}

function haveSameWords(samples: Samples): boolean {
  return [...findAgreement(samples).values()].every(Boolean);
}
