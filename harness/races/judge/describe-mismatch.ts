/**
 * Puts a mismatch into words, for the sentence of a finding. Users publish reports, for example in CI, so every value
 * goes through redact.ts.
 */
import { isJsonObject, ownField, type Json, type JsonObject } from '../../base/json.ts';
import { hideSecrets, namesSecret } from '../../base/passwords.ts';
import { formatCount, plural } from '../../base/words.ts';
import {
  type Mismatch,
  type Row,
  type State,
  type TableRef,
  filterByTable,
  isDeleted,
  isInserted,
} from '../observation/state.ts';
import { hasMask, isNumber, maskGenerated, parseEmbeddedJson } from '../observation/words.ts';
import { cutTokens, redactRow, shorten } from './redact.ts';

/** A sentence has two values, and should still fit into a few lines of a terminal. */
const VALUE_LENGTH_MAX = 60;

/** The parts of a sentence such as "they left `account.balance` at 90; one after the other, they leave 80". */
interface MismatchPhrases {
  /** What the run under test has done: "left `account.balance` at 90". */
  readonly did: string;
  /** The verb of `did` in the present tense: "leave". */
  readonly verb: string;
  /** The value or the count in the other run: "80". */
  readonly instead: string;
}

export function describeMismatch(
  mismatch: Mismatch,
  found: State,
  expected: State,
  preferredColumn?: string,
): MismatchPhrases {
  const { table, row } = mismatch;
  const column = pickColumn(mismatch, preferredColumn);
  if (column === undefined) return describeRowCount(mismatch, found, expected);

  const { path, value, expectedValue } = showDifferingValues(mismatch, column);
  // Two values can look equal once they are shortened or hidden.
  const otherValue = value === expectedValue ? 'another value' : expectedValue;
  if (row.kind === 'call') {
    const field = [column, ...path].join('.');
    return { did: `called \`${table}\` with the ${field} ${value}`, instead: otherValue, verb: 'send' };
  }
  const place = [nameCell(row, column), ...path].join('.');
  // If several rows have the wrong value, the number of those rows says more than the expected value of one row.
  const wrongCell = mismatch.found?.cells.get(column);
  const hasWrongCell = ({ cells }: Row): boolean =>
    wrongCell !== undefined && cells.get(column) === wrongCell;
  const foundCount = countRows(found, row, hasWrongCell);
  if (foundCount <= 1) return { did: `left \`${place}\` at ${value}`, instead: otherValue, verb: 'leave' };
  return {
    did: `left ${plural(foundCount, row.kind)} with \`${place}\` at ${value}`,
    instead: describeExpectedCount(countRows(expected, row, hasWrongCell), foundCount),
    verb: 'leave',
  };
}

/**
 * Describes one half of a request's work: "changed `item.stock` from 5 to 4", or "did not add a row to `orders`".
 *
 * @param write if made: the trial's row against the starting state. If missing: against the expected row.
 * @param sharesTable whether the other half is in the same table, so that the words must tell the rows apart
 */
export function describeWrite(write: Mismatch, half: 'made' | 'missing', sharesTable: boolean): string {
  const { table, row } = write;
  const isMade = half === 'made';
  const conjugate = (past: string, verb: string): string => (isMade ? past : `did not ${verb}`);
  const column = pickColumn(write, undefined);
  if (column === undefined) {
    const article = sharesTable && !isMade ? 'another' : 'a';
    const aRow = `${article} ${row.kind}`;
    if (row.kind === 'call') return `${conjugate('made', 'make')} ${aRow} to \`${table}\``;
    if (isInserted(row)) return `${conjugate('added', 'add')} ${aRow} to \`${table}\``;
    return `${conjugate('deleted', 'delete')} ${aRow} of \`${table}\``;
  }
  const { path, value, expectedValue } = showDifferingValues(write, column);
  const [from, to] = isMade ? [expectedValue, value] : [value, expectedValue];
  const place = [nameCell(row, column), ...path].join('.');
  const key = row.key.map((name) => `${name} ${showValue(row, name, readCell(row.before, name))}`);
  const needsLabel = sharesTable && key.length > 0 && !isInserted(row);
  const rowLabel = needsLabel ? ` (${key.join(', ')})` : '';
  // Two values can look equal once they are shortened or hidden.
  const values = from === to ? '' : ` from ${from} to ${to}`;
  return `${conjugate('changed', 'change')} \`${place}\`${rowLabel}${values}`;
}

/** Returns undefined if no column differs, because the row exists after only one of the runs. */
function pickColumn(
  { columns, found, expected }: Mismatch,
  preferred: string | undefined,
): string | undefined {
  // A masked value, such as a time that only one run has set, says less than the status beside it.
  const isUnmasked = (column: string): boolean =>
    [found, expected].every((row) => !hasMask(row?.cells.get(column) ?? ''));
  return columns.find((column) => column === preferred) ?? columns.find(isUnmasked) ?? columns.at(0);
}

/** Describes a row that only one run has inserted or deleted. */
function describeRowCount({ table, row }: Mismatch, found: State, expected: State): MismatchPhrases {
  const isChangedAlike = isInserted(row) ? isInserted : isDeleted;
  const foundCount = countRows(found, row, isChangedAlike);
  const rows = foundCount === 0 ? `no ${row.kind}` : plural(foundCount, row.kind);
  const instead = describeExpectedCount(countRows(expected, row, isChangedAlike), foundCount);
  if (row.kind === 'call') return { did: `made ${rows} to \`${table}\``, instead, verb: 'make' };
  if (isInserted(row)) return { did: `left ${rows} in \`${table}\``, instead, verb: 'leave' };
  return { did: `deleted ${rows} of \`${table}\``, instead, verb: 'delete' };
}

function countRows(state: State, table: TableRef, isCounted: (row: Row) => boolean): number {
  return filterByTable(state, table).filter(isCounted).length;
}

/** If both runs have the same number of rows, the rows themselves differ. The expected row is then "another". */
function describeExpectedCount(expectedCount: number, foundCount: number): string {
  if (expectedCount === 0) return 'none';
  return expectedCount === foundCount ? 'another' : formatCount(expectedCount);
}

/** Formats the column's value in both runs. `path` leads to the differing property if the column holds JSON. */
function showDifferingValues(
  mismatch: Mismatch,
  column: string,
): { path: readonly string[]; value: string; expectedValue: string } {
  const { table, row } = mismatch;
  // A run that has not written the row has left its old value.
  const cells: ValueDifference = {
    path: [],
    found: readCell(mismatch.found?.after ?? row.before, column),
    expected: readCell(mismatch.expected?.after ?? row.before, column),
  };
  const isSecret = namesSecret(row.kind === 'key' ? table : column);
  const { path, found, expected } = isSecret ? cells : narrowToProperty(cells);
  const name = path.at(-1) ?? column;
  return { path, value: showValue(row, name, found), expectedValue: showValue(row, name, expected) };
}

/** Two values that differ, and the names of the JSON properties that lead to them from their column. */
interface ValueDifference {
  readonly path: readonly string[];
  readonly found: Json;
  readonly expected: Json;
}

/**
 * Two long JSON objects may be equal in the part that fits into a sentence. So this descends to the first property that
 * differs in more than generated ids and times, and that is not a secret.
 */
function narrowToProperty(difference: ValueDifference): ValueDifference {
  const found = parseEmbeddedJson(difference.found);
  const expected = parseEmbeddedJson(difference.expected);
  if (!isJsonObject(found) || !isJsonObject(expected)) return difference;
  const mask = (value: Json | undefined): string => maskGenerated(JSON.stringify(value ?? null));
  const name = Object.keys(found).find(
    (key) => !namesSecret(key) && mask(found[key]) !== mask(ownField(expected, key)),
  );
  if (name === undefined) return difference;
  return narrowToProperty({
    path: [...difference.path, cutTokens(name)],
    found: found[name],
    expected: ownField(expected, name) ?? null,
  });
}

/** Describes the row as it was before the requests ran, as in "`account.balance` at 100". */
export function describeOldValue(row: Row, column: string | undefined): string {
  if (column === undefined) return `the same ${row.kind} of \`${row.table}\``;
  return `\`${nameCell(row, column)}\` at ${showValue(row, column, readCell(row.before, column))}`;
}

/** Returns the column's value with its secrets hidden. `hideSecrets` keeps the shape of its argument. */
function readCell(values: JsonObject | null, column: string): Json {
  return (hideSecrets(values) as JsonObject | null)?.[column] ?? null;
}

/** Returns `table.column`. The value of a Redis key is named by the key alone. */
function nameCell({ kind, table }: Row, column: string): string {
  return kind === 'key' && column === 'value' ? table : `${table}.${column}`;
}

/** @param name the column or property that holds the value. The name tells whether the value is a secret. */
function showValue(row: Row, name: string, value: Json): string {
  const shown = redactRow(row, { [name]: value })[name];
  // A driver may return a decimal as a text. It is shown like a number, without quotes.
  const text = typeof shown === 'string' && isNumber(shown) ? shown : JSON.stringify(shown ?? null);
  return shorten(text, VALUE_LENGTH_MAX);
}
