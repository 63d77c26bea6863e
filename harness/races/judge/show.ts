/**
 * Turns differences in the data into the phrases and the rows that a finding shows. A *mismatch* is one row, Redis key
 * or call that differs between two runs: the run under test (`found`), and the run that it is compared with
 * (`expected`). A *state* is the list of all rows that a run has changed.
 *
 * Users publish reports, for example in CI. So every value goes through redact.ts, which hides secrets.
 */
import { isJsonObject, ownField, type Json, type JsonObject } from '../../base/json.ts';
import { hideSecrets, namesSecret } from '../../base/passwords.ts';
import { formatCount, plural, printable } from '../../base/words.ts';
import type { Anomaly, RequestOutcome, RowDifference } from '../../history/external/races.ts';
import type { Observation } from '../observation/observation.ts';
import {
  type Mismatch,
  type Row,
  type State,
  filterByTable,
  groupByTable,
  isDeleted,
  isInserted,
} from '../observation/state.ts';
import { hasMask, isNumber, maskGenerated, parseEmbeddedJson } from '../observation/words.ts';
import type { Evidence } from './evidence.ts';
import { cutTokens, redactMessage, redactRow, shorten } from './redact.ts';

// These limits keep a finding short enough to read, and a report small, even after a bulk write.
const TABLES_MAX = 6;
const ROWS_PER_TABLE_MAX = 5;
const SENTENCE_VALUE_LENGTH_MAX = 60;

const UNICODE_LINE_BREAKS = /[\u2028\u2029]/g;
const OUTCOME_VERBS = { ok: 'succeeded', refused: 'was refused', failed: 'failed' };

/** The parts of a sentence such as "they left `account.balance` at 90; one after the other, they leave 80". */
interface MismatchPhrases {
  /** What the run under test has done: "left `account.balance` at 90". */
  readonly did: string;
  /** The verb of `did` in the present tense: "leave". */
  readonly verb: string;
  /** The value or the count in the other run: "80". */
  readonly instead: string;
}

export function toSingleLine(text: string): string {
  return printable(text).replaceAll(UNICODE_LINE_BREAKS, ' ');
}

export function describePair({ requests }: Observation): string {
  return `${requests[0]} and ${requests[1]} at once`;
}

/** Returns a phrase such as "succeeded" or "was refused (sold out)". */
export function describeOutcome({ type, message }: RequestOutcome): string {
  const verb = OUTCOME_VERBS[type];
  return message === undefined ? verb : `${verb} (${redactMessage(message)})`;
}

/** @param preferredColumn the column to describe, if that column differs */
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
  const otherValue = value === expectedValue ? 'another value' : expectedValue;
  if (row.kind === 'call') {
    const field = [column, ...path].join('.');
    return { did: `called \`${table}\` with the ${field} ${value}`, instead: otherValue, verb: 'send' };
  }
  const place = [nameCell(row, column), ...path].join('.');
  // If several rows have the wrong value, the number of those rows says more than the expected value of one row.
  const wrongCell = mismatch.found?.cells.get(column) ?? null;
  const counts = compareCounts(row, found, expected, ({ cells }) => cells.get(column) === wrongCell);
  if (counts.foundCount > 1)
    return {
      did: `left ${counts.rows} with \`${place}\` at ${value}`,
      instead: counts.instead,
      verb: 'leave',
    };
  return { did: `left \`${place}\` at ${value}`, instead: otherValue, verb: 'leave' };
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
  const { rows, instead } = compareCounts(row, found, expected, isInserted(row) ? isInserted : isDeleted);
  if (row.kind === 'call') return { did: `made ${rows} to \`${table}\``, instead, verb: 'make' };
  if (isInserted(row)) return { did: `left ${rows} in \`${table}\``, instead, verb: 'leave' };
  return { did: `deleted ${rows} of \`${table}\``, instead, verb: 'delete' };
}

/** Counts rows of the table of `row` in both states. In the result, `rows` is like "2 rows", and `instead` like "1". */
function compareCounts(
  row: Row,
  found: State,
  expected: State,
  isCounted: (row: Row) => boolean,
): { foundCount: number; rows: string; instead: string } {
  const foundCount = filterByTable(found, row).filter(isCounted).length;
  const expectedCount = filterByTable(expected, row).filter(isCounted).length;
  const rows = foundCount === 0 ? `no ${row.kind}` : plural(foundCount, row.kind);
  if (expectedCount === 0) return { foundCount, rows, instead: 'none' };
  return { foundCount, rows, instead: expectedCount === foundCount ? 'another' : formatCount(expectedCount) };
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
  const text = typeof shown === 'string' && isNumber(shown) ? shown : JSON.stringify(shown ?? null);
  return shorten(text, SENTENCE_VALUE_LENGTH_MAX);
}

/**
 * Returns the fields of an anomaly that show its data. `table` and `ignore` refer to the first mismatch, and the tables
 * in `rows` keep the order of the mismatches.
 */
export function showData(
  mismatches: readonly Mismatch[],
  expected: State,
  { trialState, profile }: Evidence,
): Pick<Anomaly, 'rows' | 'table' | 'ignore'> {
  const [{ table, columns, row }] = mismatches;
  const rows = groupByTable([...new Set(mismatches)])
    .slice(0, TABLES_MAX)
    .map((tableMismatches) => showTable(tableMismatches, trialState, expected));
  // A report must not suggest ignoring data that a request reads, because that would hide the bug.
  if (profile.mayBeRead(row)) return { rows, table };
  const isOneColumn = columns.length === 1 && row.kind === 'row';
  return { rows, table, ignore: isOneColumn ? `${table}.${columns[0]}` : table };
}

function showTable(mismatches: readonly Mismatch[], found: State, expected: State): RowDifference {
  const [{ service, table }] = mismatches;
  return {
    service,
    table,
    found: showRows(mismatches, 'found', found),
    expected: showRows(mismatches, 'expected', expected),
    columns: [...new Set(mismatches.flatMap(({ columns }) => columns))],
  };
}

/** Shows the mismatching rows of one table as one of the two runs has left them. `state` belongs to that run. */
function showRows(mismatches: readonly Mismatch[], side: 'found' | 'expected', state: State): JsonObject[] {
  const shown = mismatches.slice(0, ROWS_PER_TABLE_MAX);
  const rows = shown.flatMap((mismatch) => {
    const values = mismatch[side] === undefined ? mismatch.row.before : mismatch[side].after;
    return values === null ? [] : [redactRow(mismatch.row, values)];
  });
  const differOnlyInValues = shown.every(({ columns }) => columns.length > 0);
  if (differOnlyInValues) return rows;
  // A reader recognises a duplicate only beside the row that it repeats, so the other new rows are shown too.
  const mismatchingRows = new Set(mismatches.map((mismatch) => mismatch[side]));
  const otherNewRows = filterByTable(state, shown[0])
    .filter((row) => isInserted(row) && !mismatchingRows.has(row))
    .slice(0, ROWS_PER_TABLE_MAX - rows.length);
  return [...otherNewRows.map((row) => redactRow(row, row.after)), ...rows];
}
