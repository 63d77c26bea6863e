/**
 * Fills in `examined` for checkers that recognise operations by name. A user's workload may have operations of its own,
 * and these usually do no harm. But if the history lacks a function that the checker needs, an unknown function may be
 * that one under another name. Then it could change the verdict.
 */
import type { Verdict } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { isClient, type History } from '../../harness/history/operation.ts';
import { formatList } from '../../harness/base/words.ts';

export interface Vocabulary {
  /** What the checker judges, in the plural. */
  readonly what: string;
  /** The functions that the checker needs to find a violation. Each inner list has the synonyms of one function. */
  readonly needed: readonly (readonly string[])[];
  /** The synonyms of a function whose results can clear a suspected violation. */
  readonly excusing?: readonly string[];
  /** Further functions that the checker reads, or knows to be harmless. */
  readonly others?: readonly string[];
}

/** Adds `examined` to the verdict, and makes the verdict `unknown` if that evidence is too weak. */
export function examinedBy(words: Vocabulary, history: History, judged: number, verdict: Verdict): Verdict {
  const { what, needed, excusing = [], others = [] } = words;
  const known = new Set([...needed.flat(), ...excusing, ...others]);
  const used = Map.groupBy(
    history.filter((entry) => entry.type === 'invoke' && isClient(entry)),
    ({ f }) => f,
  );
  const deciding = verdict.valid === false ? [excusing].filter(({ length }) => length > 0) : needed;
  const matters = deciding.some((names) => !names.some((f) => used.has(f)));
  const leftOut = [...used].flatMap(([f, { length }]) => (known.has(f) ? [] : { f, count: length, matters }));
  const names = formatList(deciding.map((same) => same.map((f) => `"${f}"`).join(' or ')));
  const remedy = `The checker needs ${names} to succeed: use these names, run longer, or inject fewer faults.`;
  return requireEvidence({
    ...verdict,
    examined: { judged, what, leftOut, ...(deciding.length > 0 && { remedy }) },
  });
}
