/**
 * The versions that the reads of a transaction may have seen, in a history with predicate reads and deletions.
 *
 * As in Adya's thesis ("Weak Consistency", 1999, section 3.1), a predicate read selects one version of every key: its
 * version set. It reads the selected versions that match, and depends on the writers of all. It misses a later version
 * of a key that it did not return only if that version matches. Writer 0 is the initial state, which `init` gives.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { History } from '../../../harness/history/operation.ts';
import { isRead, isWrite, stepsIn, type Step, type Transaction } from './committed.ts';
import type { Read } from './reads.ts';

export function matches(predicate: Json, value: Json): boolean {
  if (value === null || predicate === 'true') return value !== null;
  const [f, first, second] = predicate as [string, number, number];
  return f === '=' ? value === first : (value as number) % first === second;
}

/** What a step saw of one key. */
interface Look {
  readonly at: number;
  readonly key: string;
  /** Whether the step is a predicate read that did not return the key. */
  readonly isUnreturned: boolean;
  readonly fits: (value: Json) => boolean;
}

function listLooks(steps: readonly Step[], keys: readonly string[]): Look[] {
  return steps.flatMap(([f, of, result], at): Look[] => {
    if (f === 'r') return [{ at, key: of as string, isUnreturned: false, fits: (value) => value === result }];
    if (f !== 'rp') return [];
    return keys.map((key) => {
      const isUnreturned = !Object.hasOwn(result as object, key);
      const fits = (value: Json) => (isUnreturned ? !matches(of, value) : value === result[key]);
      return { at, key, isUnreturned, fits };
    });
  });
}

const writtenTo = (key: string, steps: readonly Step[]): Json[] =>
  steps.filter((step) => isWrite(step) && step[1] === key).map(([, , value]) => value);

export const initialStateOf = (history: History): Readonly<Record<string, Json>> =>
  (history.find(({ f }) => f === 'init')?.value ?? {}) as Record<string, Json>;

export const hasPredicates = (history: History): boolean =>
  history.some(
    (entry) => entry.f === 'init' || stepsIn(entry).some(([f]) => ['rp', 'insert', 'delete'].includes(f)),
  );

/** For each committed transaction and each of its looks, the reads that it may have been. */
export function listVersionSets(history: History, committed: readonly Transaction[]) {
  const initial = initialStateOf(history);
  const all = history.flatMap(stepsIn);
  const named = all.flatMap(([f, key, value]) => (f === 'rp' ? Object.keys(value ?? {}) : [key as string]));
  const keys = [...new Set([...Object.keys(initial), ...named])];
  const invocations = history.filter(({ type }) => type === 'invoke');
  const are = { committed: true, withOwnWrites: true };
  const options = committed.map(({ steps, invoked }, index) => {
    const reader = index + 1;
    const looks = listLooks(steps, keys);
    const foreignSteps = invocations.filter((entry) => entry.index !== invoked).flatMap(stepsIn);
    return looks.flatMap((look): Read[][] => {
      const { at, key, isUnreturned, fits } = look;
      const own = writtenTo(key, steps.slice(0, at));
      if (own.length > 0 && !fits(own.at(-1))) are.withOwnWrites = false;
      if (own.some(fits)) return [];
      const finals = [initial[key] ?? null, ...committed.map((other) => writtenTo(key, other.steps).at(-1))];
      const writers = [...finals.keys()].filter(
        (writer) => writer !== reader && finals[writer] !== undefined,
      );
      const changing = writers.filter((writer) => !isUnreturned || !fits(finals[writer]));
      const rivals = changing.reduce((set, writer) => set | (1 << writer), 0) & ~1;
      const nextWrite = steps.findIndex((step) => isWrite(step) && step[1] === key);
      const isLast = !looks.some(
        (other) => other.key === key && !other.isUnreturned && other.at > at && other.at < nextWrite,
      );
      const isReplaced = !isUnreturned && nextWrite > at && isLast;
      const read = { reader, key, at, isUnreturned, isReplaced };
      const sources = writers.filter((writer) => fits(finals[writer]));
      // A key is missing from the initial state only if no write at all explains its absence.
      if (sources.length === 0 && fits(null) && !writtenTo(key, foreignSteps).some(fits))
        return [[{ ...read, writer: 0, rivals: 0, isReplaced: false, missesInit: true }]];
      if (sources.length === 0) are.committed = false;
      return [sources.map((writer) => ({ ...read, writer, rivals: rivals & ~(1 << writer) }))];
    });
  });
  const isMatching = ([f, predicate, found]: Step) =>
    f !== 'rp' || Object.values(found as object).every((value) => matches(predicate, value));
  are.committed &&= committed.every(({ steps }) => steps.filter(isRead).every(isMatching));
  const withOwnWrites = are.committed && are.withOwnWrites;
  // Two versions of one key need no rule of their own: the reader has both writers in sight.
  return { options, are: { any: true, committed: are.committed, withOwnWrites, repeatable: withOwnWrites } };
}
