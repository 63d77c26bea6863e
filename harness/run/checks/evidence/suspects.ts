/**
 * Selects the *suspects* for a violated invariant: the writes that may have made the row which its query returned. The
 * log does not say which rows a statement has changed, so the values in its text decide. For `{ item: 7, stock: -1 }`,
 * `UPDATE stock … WHERE item = 7` is a suspect, and `UPDATE stock … WHERE item = 8` is not.
 */
import { ownField } from '../../../base/json.ts';
import { listCallInputs, listCallResults, measureMentions } from './mentions.ts';
import { type Access, listColumnValues, mayOverlap } from './accesses.ts';

/** The search for races is quadratic, and an invariant may have last held long ago. So only the last suspects count. */
export const SUSPECTS_MAX = 2000;
/** A value that can stand in any statement by chance: a number below 1000, a boolean, or at most one character. */
const COMMON_VALUE = /^(?:-?\d{1,3}|true|false|.?)$/;

type RowFields = readonly (readonly [name: string, value: string])[];

export interface Suspects {
  /** In the order of their commits. If `mentionRow` is true, they include writes that are not recent. */
  readonly writes: readonly Access[];
  /** True if the writes were chosen because they mention the row's values, and false if only by their time. */
  readonly mentionRow: boolean;
}

/** Selects by the strictest test that some write passes since the invariant last held, or else takes all of those. */
export function selectSuspects(
  writes: readonly Access[],
  row: RowFields,
  isRecent: (write: Access) => boolean,
): Suspects {
  const testsFromStrictest: ((write: Access) => boolean)[] = [
    (write) => mentionsRow(write, row) && !picksOtherRow(write, row),
    (write) => mentionsRow(write, row),
    (write) => row.some(([, value]) => !COMMON_VALUE.test(value) && senderMentions(write, value)),
  ];
  const matchesRow = testsFromStrictest.find((test) =>
    writes.some((write) => isRecent(write) && test(write)),
  );
  const selected = writes.filter(matchesRow ?? isRecent);
  return { writes: withoutReplacedInserts(selected, writes), mentionRow: matchesRow !== undefined };
}

/**
 * Whether the write's statement has one of the row's values. A common value, such as 7, counts only in a column with a
 * similar name, unless the statement's columns are unknown.
 */
function mentionsRow({ picks, sets, statement }: Access, row: RowFields): boolean {
  const columns = [...Object.entries(picks), ...Object.entries(sets)];
  return row.some(([name, value]) =>
    COMMON_VALUE.test(value) && columns.length > 0
      ? columns.some(([column, values]) => areSimilarNames(name, column) && values.includes(value))
      : measureMentions([value], statement.text) > 0,
  );
}

/** Whether one name contains the other, apart from case and underscores, as with `itemId`, `item_id` and `id`. */
function areSimilarNames(a: string, b: string): boolean {
  const normalize = (name: string): string => name.toLowerCase().replaceAll('_', '');
  return normalize(a).includes(normalize(b)) || normalize(b).includes(normalize(a));
}

/** Whether the write selects its rows by a column of the offending row, but with none of that row's values. */
function picksOtherRow({ picks }: Access, row: RowFields): boolean {
  // The log cuts long values, and marks the cut with an ellipsis.
  const isInRow = (picked: string): boolean =>
    row.some(([, value]) => value.startsWith(picked.replace(/…$/, '')));
  return row.some(([name]) => {
    const pickedValues = ownField(picks, name.toLowerCase());
    return pickedValues !== undefined && !pickedValues.some(isInRow);
  });
}

/**
 * Whether the value occurs anywhere in the request behind the write: in its statements, its arguments or its result.
 * For background work, only the write's transaction is searched.
 */
function senderMentions({ sender: { call, statements }, transaction }: Access, value: string): boolean {
  const texts =
    call === undefined
      ? transaction.map(({ text }) => text)
      : [...statements.map(({ text }) => text), ...listCallResults(call), ...listCallInputs(call)];
  return measureMentions([value], texts.join('\n')) > 0;
}

/**
 * Leaves out each insert whose row another sender deleted or updated before the last suspect insert. For example, after
 * "follow, unfollow, follow, follow", only the last two inserts make a duplicate. Keeps at most `SUSPECTS_MAX` writes.
 */
function withoutReplacedInserts(
  suspects: readonly Access[],
  allWrites: readonly Access[],
): readonly Access[] {
  const lastInsert = suspects.findLast(({ kind }) => kind === 'insert');
  const earlierWrites = lastInsert === undefined ? [] : allWrites.slice(0, allWrites.indexOf(lastInsert));
  const changes = earlierWrites.filter(({ kind }) => kind !== 'insert');
  const replaces = (change: Access, insert: Access): boolean => {
    if (change.commitNs < insert.commitNs || change.sender === insert.sender) return false;
    const isKnownToInserter = (value: string): boolean => senderMentions(insert, value);
    return mayOverlap(change, insert) && listColumnValues(change.picks).every(isKnownToInserter);
  };
  return suspects
    .slice(-SUSPECTS_MAX)
    .filter((write) => write.kind !== 'insert' || !changes.some((change) => replaces(change, write)));
}
