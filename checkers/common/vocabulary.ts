/**
 * Fills in `examined` for checkers that recognise operations by name. Operations that the checker does not know are
 * usually harmless. But if the history lacks a function that the checker needs, one of them may be that function under
 * another name, so the verdict is `unknown`. The same holds if the checker cannot read a response.
 */
import type { Verdict } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { callsAt, isClient, type History, type Operation } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { formatList } from '../../harness/base/words.ts';
import { withUnusable } from './calls.ts';

export interface Vocabulary {
  /** What the checker judges, in the plural. */
  readonly what: string;
  /** The functions that the checker needs to find a violation. Each inner list has the synonyms of one function. */
  readonly needed: readonly (readonly string[])[];
  /** The synonyms of a function whose results can clear a suspected violation. */
  readonly excusing?: readonly string[];
  /** Further functions that the checker reads, or knows to be harmless. */
  readonly others?: readonly string[];
  /** For each function whose results the checker needs, whether it can read a result. */
  readonly results?: Readonly<Record<string, (result: Json) => boolean>>;
}

/** Adds `examined` to the verdict, and makes the verdict `unknown` if that evidence is too weak. */
export function withExamined(
  vocabulary: Vocabulary,
  history: History,
  judged: number,
  verdict: Verdict,
): Verdict {
  const { what, needed, excusing = [], others = [] } = vocabulary;
  const known = new Set([...needed.flat(), ...excusing, ...others]);
  const invocations = history.filter((entry) => entry.type === 'invoke' && isClient(entry));
  const used = Map.groupBy(invocations, ({ f }) => f);
  // A missing function could hide a violation from a pass, or could have excused the violation of a failure.
  const excusingFunctions = excusing.length > 0 ? [excusing] : [];
  const decisive = verdict.valid === false ? excusingFunctions : needed;
  const matters = decisive.some((synonyms) => !synonyms.some((f) => used.has(f)));
  const leftOut = [...used].flatMap(([f, { length }]) => (known.has(f) ? [] : { f, count: length, matters }));
  const names = formatList(decisive.map((synonyms) => synonyms.map((f) => `"${f}"`).join(' or ')));
  const remedy = `The checker needs ${names} to succeed: use these names, run longer, or inject fewer faults.`;
  const examined = { judged, what, leftOut, ...(decisive.length > 0 && { remedy }) };
  return requireEvidence(withUnreadable({ ...verdict, examined }, history, vocabulary.results));
}

export function hasNumbers(result: Json | undefined, ...fields: readonly string[]): boolean {
  return isJsonObject(result) && fields.every((field) => typeof result[field] === 'number');
}

/** Adds the successes whose results the checker cannot read. */
export function withUnreadable(
  verdict: Verdict,
  history: History,
  results: Vocabulary['results'] = {},
): Verdict {
  const isUnreadable = ({ type, f, value }: Operation): boolean =>
    type === 'ok' && Object.hasOwn(results, f) && !results[f](value);
  const entries = history.filter((entry) => isUnreadable(entry) && isClient(entry));
  if (entries.length === 0) return verdict;
  const [{ f, index, value }] = entries;
  const remedy =
    `The checker cannot read ${show(value)}, the result of the ${f} at operation ${index}. ` +
    'Make the client return the result that the checker describes, or report the operation as failed.';
  const indices = entries.map((entry) => entry.index);
  return withUnusable(verdict, callsAt(indices, history), remedy);
}
