/** Puts differences into words and rows for people. Reports get published, so secrets are hidden and tokens cut. */
import { isJsonObject, ownField, type Json, type JsonObject } from '../../base/json.ts';
import { HIDDEN, hidePasswords, hideSecrets, nameField, namesSecret } from '../../base/passwords.ts';
import { formatCount, plural, printable } from '../../base/words.ts';
import type { Anomaly, RequestOutcome, RowDifference } from '../../history/external/races.ts';
import type { Observation } from '../observation/observation.ts';
import {
  type Mismatch,
  type Row,
  type State,
  filterTable,
  groupByTable,
  isDeleted,
  isInserted,
} from '../observation/state.ts';
import {
  WORD,
  hasMask,
  isNumber,
  isTime,
  looksRandom,
  maskGenerated,
  openJson,
} from '../observation/words.ts';
import type { Evidence } from './evidence.ts';

const SHOWN_MAX = { tables: 6, rows: 5, inRow: 200, inSentence: 60 };
/** A random word of this length may open a door, whatever its column is called. Its beginning tells rows apart. */
const TOKEN = { lengthMin: 20, shown: 6 };

export function toLine(text: string): string {
  return printable(text).replaceAll(/[\u2028\u2029]/g, ' ');
}

export const describePair = ({ requests }: Observation): string =>
  `${requests[0]} and ${requests[1]} at once`;

/** The rows of an anomaly, and the table of its first difference. */
export function showData(
  mismatches: readonly Mismatch[],
  expected: State,
  { found, profile }: Evidence,
): Pick<Anomaly, 'rows' | 'table' | 'ignore'> {
  const [{ table, columns, row }] = mismatches;
  const data = { rows: showRows(mismatches, found, expected), table };
  // To ignore data that a request reads would hide the bug.
  if (profile.mayBeRead(row)) return data;
  return {
    ...data,
    ignore: columns.length === 1 && row.kind === 'row' ? `${table}.${columns[0]}` : table,
  };
}

export function describeOutcome({ type, message }: RequestOutcome): string {
  const verb = { ok: 'succeeded', refused: 'was refused', failed: 'failed' }[type];
  if (message === undefined) return verb;
  return `${verb} (${showMessage(message)})`;
}

export function showMessage(message: string): string {
  return shorten(cutTokens(hidePasswords(message.split('\n', 1)[0])), SHOWN_MAX.inRow);
}

/**
 * What one run did, and what the other does instead: "left `account.balance` at 90", "80" and "leave".
 *
 * @param wanted the column to tell of, if it is among those that differ
 */
export function describeMismatch(
  mismatch: Mismatch,
  found: State,
  expected: State,
  wanted?: string,
): { did: string; instead: string; verb: string } {
  const { table, columns, row } = mismatch;
  // A time or an id that only one run has set differs too, but says less than the status beside it.
  const isPlain = (name: string): boolean =>
    [mismatch.found, mismatch.expected].every((side) => !hasMask(side?.cells.get(name) ?? ''));
  const column = columns.find((name) => name === wanted) ?? columns.find(isPlain) ?? columns.at(0);
  const hasSameCell = ({ cells }: Row): boolean =>
    cells.get(column ?? '') === (mismatch.found?.cells.get(column ?? '') ?? null);
  const isAlike = column !== undefined ? hasSameCell : isInserted(row) ? isInserted : isDeleted;
  const [count, expectedCount] = [found, expected].map(
    (state) => filterTable(state, row).filter(isAlike).length,
  );
  const some = count === 0 ? `no ${row.kind}` : plural(count, row.kind);
  const instead =
    expectedCount === 0 ? 'none' : expectedCount === count ? 'another' : formatCount(expectedCount);
  if (column === undefined) {
    if (row.kind === 'call') return { did: `made ${some} to \`${table}\``, instead, verb: 'make' };
    if (isInserted(row)) return { did: `left ${some} in \`${table}\``, instead, verb: 'leave' };
    return { did: `deleted ${some} of \`${table}\``, instead, verb: 'delete' };
  }
  const sides = [mismatch.found, mismatch.expected].map((side) =>
    readCell(side?.after ?? row.before, column),
  );
  const { path, values } = namesSecret(row.kind === 'key' ? table : column)
    ? { path: [], values: sides }
    : narrow(sides);
  const [value, expectedValue] = values.map((side) => showValue(row, path.at(-1) ?? column, side));
  const other = value === expectedValue ? 'another value' : expectedValue;
  if (row.kind === 'call')
    return {
      did: `called \`${table}\` with the ${[column, ...path].join('.')} ${value}`,
      instead: other,
      verb: 'send',
    };
  const place = [namePlace(row, column), ...path].join('.');
  if (count > 1) return { did: `left ${some} with \`${place}\` at ${value}`, instead, verb: 'leave' };
  return { did: `left \`${place}\` at ${value}`, instead: other, verb: 'leave' };
}

/** What the row was in the starting state: "`account.balance` at 100". */
export function describeOldValue(row: Row, column: string | undefined): string {
  if (column === undefined) return `the same ${row.kind} of \`${row.table}\``;
  return `\`${namePlace(row, column)}\` at ${showValue(row, column, readCell(row.before, column))}`;
}

const readCell = (values: JsonObject | null, column: string): Json =>
  (hideSecrets(values) as JsonObject | null)?.[column] ?? null;
const namePlace = ({ kind, table }: Row, column: string): string =>
  kind === 'key' && column === 'value' ? table : `${table}.${column}`;

function showValue(row: Row, name: string, value: Json): string {
  const shown = showRow(row, { [name]: value })[name];
  const text = typeof shown === 'string' && isNumber(shown) ? shown : JSON.stringify(shown ?? null);
  return shorten(text, SHOWN_MAX.inSentence);
}

/** Two long JSON values may begin alike, so a sentence shows the first property that differs and is not noise. */
function narrow(sides: readonly Json[]): { path: string[]; values: readonly Json[] } {
  const [first, second] = sides.map(openJson);
  if (!isJsonObject(first) || !isJsonObject(second)) return { path: [], values: sides };
  const mask = (value: Json | undefined): string => maskGenerated(JSON.stringify(value ?? null));
  const name = Object.keys(first).find(
    (key) => !namesSecret(key) && mask(first[key]) !== mask(ownField(second, key)),
  );
  if (name === undefined) return { path: [], values: sides };
  const { path, values } = narrow([first[name], ownField(second, name) ?? null]);
  return { path: [cutTokens(name), ...path], values };
}

/** The tables keep the order of their first mismatch. */
function showRows(mismatches: readonly Mismatch[], found: State, expected: State): RowDifference[] {
  return groupByTable([...new Set(mismatches)])
    .slice(0, SHOWN_MAX.tables)
    .map((differing) => {
      const show = (side: 'found' | 'expected', state: State): JsonObject[] => {
        const shown = differing.slice(0, SHOWN_MAX.rows);
        const rows = shown.flatMap((mismatch) => {
          const values = mismatch[side] === undefined ? mismatch.row.before : mismatch[side].after;
          return values === null ? [] : [showRow(mismatch.row, values)];
        });
        if (shown.every(({ columns }) => columns.length > 0)) return rows;
        // A duplicate makes sense only beside the row that it repeats.
        const listed = new Set(differing.map((mismatch) => mismatch[side]));
        const beside = filterTable(state, shown[0]).filter((row) => isInserted(row) && !listed.has(row));
        return [
          ...beside.slice(0, SHOWN_MAX.rows - rows.length).map((row) => showRow(row, row.after)),
          ...rows,
        ];
      };
      const { service, table } = differing[0];
      const columns = [...new Set(differing.flatMap((mismatch) => mismatch.columns))];
      return { service, table, found: show('found', found), expected: show('expected', expected), columns };
    });
}

function showRow(row: Row, values: JsonObject | null): JsonObject {
  // It is the key that names its value.
  const hidden: JsonObject =
    row.kind === 'key' && namesSecret(row.table) ? { key: row.table, value: HIDDEN } : {};
  const entries = Object.entries(values ?? {}).map(([column, value]): [string, Json] => {
    const name = nameField(values ?? {}, column);
    const shown = (hideSecrets({ [name]: openJson(value) }) as JsonObject)[name];
    if (Object.hasOwn(hidden, column)) return [column, hidden[column]];
    if (typeof shown === 'string') return [column, shorten(cutTokens(shown), SHOWN_MAX.inRow)];
    if (!isJsonObject(shown) && !Array.isArray(shown)) return [column, shown];
    return [column, openJson(shorten(cutTokens(JSON.stringify(shown)), SHOWN_MAX.inRow))];
  });
  return Object.fromEntries(entries);
}

function cutTokens(text: string): string {
  return text.replaceAll(WORD, (word) => {
    const isToken = word.length >= TOKEN.lengthMin && looksRandom(word) && !isTime(word);
    return isToken ? `${word.slice(0, TOKEN.shown)}…` : word;
  });
}

function shorten(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax - 1).toWellFormed()}…` : text;
}
