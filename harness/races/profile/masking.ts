/**
 * Masks the noise in a changed row: `Invoice 8f3a2c for Ann` becomes `Invoice <fresh> for Ann`. A mask can hide a bug,
 * so a word that all equal runs agreed on stays visible, and a time keeps its offset from the present.
 *
 * An update that only moves times along with the clock counts as no change. That covers a time of last use, and a
 * sliding expiry, which each request sets to "now + 1 hour" again.
 */
import { type Json, canonical } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import type { Observation } from '../observation/observation.ts';
import { type Row, isUpdated, toTableKey } from '../observation/state.ts';
import {
  NOW,
  UNKNOWN,
  WORD,
  hasMask,
  isNumber,
  listTimes,
  maskTimes,
  parseTime,
  renderValue,
} from '../observation/words.ts';
import type { CellNoise } from './data.ts';
import { type Variation, WHOLE_TEXT, type WordNoise } from './variation.ts';

/** A stored time may be cut or rounded to whole seconds, so it may lie this far outside the run that has stored it. */
const ROUNDING_MS = 1000;
/**
 * An offset from the present is rounded to 15 minutes. That is longer than any run takes, and still fine enough to
 * tell whether a subscription was extended once or twice.
 */
const OFFSET_STEP_MS = 900_000;

type Span = Observation['span'];
type TextMask = (text: string) => string;

/** What is needed to tell whether a time in one column has only moved along with the clock. */
interface ClockContext {
  readonly span: Span;
  readonly searchStartedMs: number;
  readonly mayBeSlidingExpiry: boolean;
}

/**
 * Returns a column's new value as a masked text, or undefined if the value counts as unchanged. `before` is undefined
 * in a new row.
 */
export type CellMask = (value: Json, before: Json | undefined) => string | undefined;

/** Returns the row with its masked values, or undefined if the change is an update of nothing but noise. */
export function maskChange(change: Change, findMask: (column: string) => CellMask): Row | undefined {
  const { kind, service, table, key, roles, constraints, before, after } = change;
  const cells = new Map<string, string>();
  let written = after === null ? 'deleted' : '';
  for (const column in after) {
    const masked = findMask(column)(after[column], before?.[column]);
    if (masked === undefined) continue;
    cells.set(column, masked);
    written += `\0${column}\0${masked}`;
  }
  if (isUpdated(change) && cells.size === 0) return undefined;
  const id = identifyRow(change, cells);
  const text = [toTableKey(change), id, written].join('\0');
  // The fields are listed because `...change` is slow, and one write may change 100,000 rows.
  return { kind, service, table, key, roles, constraints, before, after, id, cells, text };
}

/** An existing row is identified by its key, or else by all its old values. A new row needs a key without masks. */
function identifyRow({ key, before }: Change, cells: Row['cells']): Row['id'] {
  if (before !== null) return canonical(key.length === 0 ? before : key.map((column) => before[column]));
  const keyValues = key.map((column) => cells.get(column) ?? '');
  return key.length === 0 || keyValues.some(hasMask) ? undefined : canonical(keyValues);
}

/**
 * Creates the mask for one column of one row in one run.
 *
 * @param cellNoises what has been learned about that column, from each request that has noise there
 * @param searchStartedMs when the search began, in milliseconds since 1970
 */
export function createCellMask(
  cellNoises: readonly CellNoise[],
  { requests, span }: Observation,
  searchStartedMs: number,
): CellMask {
  const masksByPath = new Map<string, TextMask>();
  const listVariations = (path: string): Variation[] => cellNoises.flatMap((noise) => noise.get(path) ?? []);
  const maskText = (text: string, path: string): string =>
    masksByPath.getOrInsertComputed(path, () => createTextMask(listVariations(path), span))(text);

  // Only a noisy column may hold a sliding expiry. But a recording of the user's tests, whose runs have no `requests`,
  // is read before any noise is known, so there every column may.
  const isRecording = requests.length === 0;
  const clock = { span, searchStartedMs, mayBeSlidingExpiry: cellNoises.length > 0 || isRecording };

  return (value, before) => {
    const isUnchanged = before !== undefined && (before === value || onlyFollowsClock(before, value, clock));
    return isUnchanged ? undefined : renderValue(value, maskText);
  };
}

/** Whether the two values differ only in times, and each of those times has moved along with the clock. */
function onlyFollowsClock(before: Json, after: Json, clock: ClockContext): boolean {
  const oldValue = extractTimes(before);
  const newValue = extractTimes(after);
  if (oldValue.withoutTimes !== newValue.withoutTimes) return false;
  return newValue.timesMs.every((newMs, index) => followsClock(oldValue.timesMs[index], newMs, clock));
}

function followsClock(oldMs: number, newMs: number, clock: ClockContext): boolean {
  const { span, searchStartedMs, mayBeSlidingExpiry } = clock;
  const movedMs = newMs - oldMs;
  if (movedMs === 0 || isWithin(newMs, span)) return true;
  // If a sliding expiry has moved by 20 seconds, its old value was set 20 seconds ago. That must lie within the search.
  // An expiry that has moved by 30 days was extended on purpose.
  const [runBegunMs] = span;
  const oldValueSetMs = runBegunMs - movedMs;
  return mayBeSlidingExpiry && movedMs > 0 && isWithin(oldValueSetMs, [searchStartedMs, runBegunMs]);
}

function extractTimes(value: Json): { timesMs: number[]; withoutTimes: string } {
  const timesMs: number[] = [];
  const withoutTimes = renderValue(value, (text) => {
    timesMs.push(...listTimes(text));
    return maskTimes(text);
  });
  return { timesMs, withoutTimes };
}

/** Returns a function that masks a text as a whole if all of it is noise, and otherwise word by word. */
function createTextMask(variations: readonly Variation[], span: Span): TextMask {
  const listNoises = (wordIndex: number): WordNoise[] =>
    variations.flatMap((variation) => variation.get(wordIndex) ?? []);
  const wholeTextNoises = listNoises(WHOLE_TEXT);
  const noisesByWordIndex: WordNoise[][] = [];
  const maskWord = (wordIndex: number, word: string): string => {
    const noises = (noisesByWordIndex[wordIndex] ??= listNoises(wordIndex));
    const timeMs = parseTime(word);
    const mask = timeMs === undefined ? findWordMask(word, noises) : findTimeMask(timeMs, span, noises);
    return mask ?? word;
  };
  return (text) => {
    const wholeTextMask = findWordMask(text, wholeTextNoises);
    if (wholeTextMask !== undefined) return wholeTextMask;
    if (isNumber(text)) return maskWord(0, text);
    let wordIndex = 0;
    return text.replaceAll(WORD, (word) => maskWord(wordIndex++, word));
  };
}

/** Returns the placeholder for the word, or undefined if the word stays visible. `UNKNOWN` outranks `FRESH`. */
function findWordMask(word: string, noises: readonly WordNoise[]): string | undefined {
  // A word stays visible if equal runs have had it, and have always agreed on it.
  const noisesWithWord = noises.filter(({ agreed }) => agreed.has(word));
  const isConstant = noisesWithWord.length > 0 && noisesWithWord.every(({ agreed }) => agreed.get(word));
  if (isConstant) return undefined;
  if (noises.some(({ mask }) => mask === UNKNOWN)) return UNKNOWN;
  return noises.find(({ mask }) => mask !== undefined)?.mask;
}

/** Returns the placeholder for the time, or undefined for a fixed time, such as a date of birth. */
function findTimeMask(timeMs: number, span: Span, noises: readonly WordNoise[]): string | undefined {
  if (noises.some(({ times }) => times === 'any')) return NOW;
  // The present is masked even without known noise, because equal runs often store the same second by chance.
  if (isWithin(timeMs, span)) return NOW;
  if (!noises.some(({ times }) => times === 'relative')) return undefined;
  const [runBegunMs] = span;
  const offsetSteps = Math.round((timeMs - runBegunMs) / OFFSET_STEP_MS);
  return offsetSteps === 0 ? NOW : `<now + ${offsetSteps}>`;
}

function isWithin(timeMs: number, [begunMs, endedMs]: Span): boolean {
  return timeMs > begunMs - ROUNDING_MS && timeMs < endedMs + ROUNDING_MS;
}
