import type { Json } from '../../harness/base/json.ts';
import { errorText } from '../../harness/history/errors.ts';
import type { Operation } from '../../harness/history/operation.ts';
import { withRoundedMs } from '../../harness/history/words.ts';

const KINDS_SHOWN = 3;

/** The kind of an error: its text without the parts that vary, such as numbers. */
export function kindOf(error: Json): string {
  return errorText(error).replace(/\d+/g, '#');
}

/**
 * These completions' errors with their counts, the most frequent first. Each kind is shown by its most frequent text,
 * because its numbers may be what matters, such as a status code.
 */
export function errorWords(completions: readonly (Operation | undefined)[]): string {
  const kinds = groupByKind(completions);
  return kinds.slice(0, KINDS_SHOWN).map(kindWords).join(', ') + (kinds.length > KINDS_SHOWN ? ', …' : '');
}

/** The most frequent kind in the words of `errorWords`. Undefined if no operation has an error. */
export function commonestError(operations: readonly Operation[]): string | undefined {
  const kind = groupByKind(operations.filter(({ error }) => error !== undefined)).at(0);
  return kind && kindWords(kind);
}

/** The texts of the errors, grouped by kind, the most frequent kind first. */
export function groupByKind(completions: readonly (Operation | undefined)[]): string[][] {
  const texts = completions.map((completion) => errorText(completion?.error ?? 'no answer'));
  return largestFirst(texts, kindOf);
}

function kindWords(texts: readonly string[]): string {
  const [same] = largestFirst(texts, String);
  const others = texts.length - same.length;
  return `"${withRoundedMs(same[0])}" (${same.length}${others === 0 ? '' : `, and ${others} with other numbers`})`;
}

function largestFirst(texts: readonly string[], keyOf: (text: string) => string): string[][] {
  return [...Map.groupBy(texts, keyOf).values()].sort((a, b) => b.length - a.length);
}
