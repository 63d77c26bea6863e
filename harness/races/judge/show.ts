/** Puts differences into words and rows for people. Reports get published, so secrets are hidden and tokens cut. */
import { isJsonObject, ownField, type Json, type JsonObject } from '../../base/json.ts';
import { HIDDEN, hidePasswords, hideSecrets, nameField, namesSecret } from '../../base/passwords.ts';
import { formatCount, plural, printable } from '../../base/words.ts';
import type { Anomaly, RequestOutcome, RowDifference } from '../../history/external/races.ts';
import type { Observation } from '../observation.ts';
import { isCall, isRedisKey, isSameTable, pickRow, type Mismatch, type Row, type State } from './state.ts';
import { hasMask } from './variation.ts';
import { isNumber, looksGenerated, looksRandom, openJson, parseTime, WORD } from './words.ts';

const SHOWN_MAX = { tables: 6, rows: 5, inRow: 200, inSentence: 60 };
/** A random word of this length may open a door, whatever its column is called. Its beginning tells rows apart. */
const TOKEN = { lengthMin: 20, shown: 6 };

export function toLine(text: string): string {
  return printable(text).replaceAll(/[\u2028\u2029]/g, ' ');
}

/** Each on one line, and each name once. */
export function toLines(anomalies: readonly Anomaly[]): Anomaly[] {
  const named = Map.groupBy(anomalies, ({ kind, origin }) => `${kind}\n${origin}`);
  return [...named.values()].map(([{ origin, sentence, remedy, ...rest }]) => ({
    ...rest,
    origin: toLine(origin),
    sentence: toLine(sentence),
    remedy: toLine(remedy),
  }));
}

export const describePair = ({ requests }: Observation): string =>
  `${requests[0]} and ${requests[1]} at once`;

/** The table of a difference, and the narrowest entry of `ignore` that leaves it out. */
export function locate(mismatch: Mismatch): Pick<Anomaly, 'table' | 'ignore'> {
  const { table, columns } = mismatch;
  const row = pickRow(mismatch);
  const isColumn = columns.length === 1 && !isRedisKey(row) && !isCall(row);
  return { table, ignore: toLine(isColumn ? `${table}.${columns[0]}` : table) };
}

export function describeOutcome({ type, message }: RequestOutcome): string {
  const verb = { ok: 'succeeded', refused: 'was refused', failed: 'failed' }[type];
  if (message === undefined) return verb;
  return `${verb} (${shorten(cutTokens(hidePasswords(message.split('\n', 1)[0])), SHOWN_MAX.inRow)})`;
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
  const { table, columns } = mismatch;
  const row = pickRow(mismatch);
  // A time or an id that only one run has set differs too, but says less than the status beside it.
  const isPlain = (name: string): boolean =>
    [mismatch.found, mismatch.expected].every((side) => !hasMask(side?.cells.get(name) ?? ''));
  const column = columns.find((name) => name === wanted) ?? columns.find(isPlain) ?? columns.at(0);
  const isNew = row.before === null;
  const isAlike = (each: Row): boolean =>
    column === undefined
      ? (isNew ? each.before : each.after) === null
      : each.cells.has(column) && each.cells.get(column) === mismatch.found?.cells.get(column);
  const [count, other] = [found, expected].map(
    (state) => state.filter((each) => isSameTable(each, row) && isAlike(each)).length,
  );
  const noun = isCall(row) ? 'call' : isRedisKey(row) ? 'key' : 'row';
  const some = count === 0 ? `no ${noun}` : plural(count, noun);
  const instead = other === 0 ? 'none' : other === count ? 'another' : formatCount(other);
  if (column === undefined) {
    if (isCall(row)) return { did: `made ${some} to \`${table}\``, instead, verb: 'make' };
    if (isNew) return { did: `left ${some} in \`${table}\``, instead, verb: 'leave' };
    return { did: `deleted ${some} of \`${table}\``, instead, verb: 'delete' };
  }
  const sides = [mismatch.found, mismatch.expected].map(
    (side) => (hideSecrets(side?.after ?? row.before) as JsonObject | null)?.[column] ?? null,
  );
  const isSecret = namesSecret(isRedisKey(row) ? table : column);
  const { path, values } = isSecret ? { path: [], values: sides } : narrow(sides);
  const name = path.at(-1) ?? column;
  const [value, otherValue] = values.map((own) => {
    const shown = showRow(row, { [name]: own })[name];
    const text = typeof shown === 'string' && isNumber(shown) ? shown : JSON.stringify(shown ?? null);
    return shorten(text, SHOWN_MAX.inSentence);
  });
  const place = [table, ...(isRedisKey(row) && column === 'value' ? [] : [column]), ...path].join('.');
  if (count > 1 && !isCall(row))
    return { did: `left ${some} with \`${place}\` at ${value}`, instead, verb: 'leave' };
  const did = isCall(row)
    ? `called \`${table}\` with the ${[column, ...path].join('.')} ${value}`
    : `left \`${place}\` at ${value}`;
  return {
    did,
    instead: value === otherValue ? 'another value' : otherValue,
    verb: isCall(row) ? 'send' : 'leave',
  };
}

/** Two long JSON values may begin alike, so a sentence shows the first property that differs and is not noise. */
function narrow(sides: readonly Json[]): { path: string[]; values: readonly Json[] } {
  const [first, second] = sides.map(openJson);
  if (!isJsonObject(first) || !isJsonObject(second)) return { path: [], values: sides };
  const mask = (value: Json | undefined): string =>
    JSON.stringify(value ?? null).replaceAll(WORD, (word) => (looksGenerated(word) ? '' : word));
  const name = Object.keys(first).find(
    (key) => !namesSecret(key) && mask(first[key]) !== mask(ownField(second, key)),
  );
  if (name === undefined) return { path: [], values: sides };
  const { path, values } = narrow([first[name], ownField(second, name) ?? null]);
  return { path: [cutTokens(name), ...path], values };
}

/** The tables keep the order of their first mismatch. */
export function showRows(mismatches: readonly Mismatch[], found: State, expected: State): RowDifference[] {
  const tables = Map.groupBy(new Set(mismatches), ({ service, table }) => `${service}\n${table}`);
  return [...tables.values()].slice(0, SHOWN_MAX.tables).map((differing) => {
    const show = (side: 'found' | 'expected', state: State): JsonObject[] => {
      const shown = differing.slice(0, SHOWN_MAX.rows);
      const own = shown.flatMap((each) => {
        const row = each[side] ?? pickRow(each);
        const values = each[side] === undefined ? row.before : row.after;
        return values === null ? [] : [showRow(row, values)];
      });
      if (shown.every(({ columns }) => columns.length > 0)) return own;
      // A duplicate makes sense only beside the row that it repeats.
      const listed = new Set(differing.map((each) => each[side]));
      const beside = state.filter(
        (row) => isSameTable(row, shown[0]) && row.before === null && !listed.has(row),
      );
      const room = SHOWN_MAX.rows - own.length;
      return [...beside.slice(0, room).map((row) => showRow(row, row.after)), ...own];
    };
    const { service, table } = differing[0];
    const columns = [...new Set(differing.flatMap((each) => each.columns))];
    return { service, table, found: show('found', found), expected: show('expected', expected), columns };
  });
}

function showRow(row: Row, values: JsonObject | null): JsonObject {
  // In Redis, it is the key that names the value.
  const isSecretKey = isRedisKey(row) && namesSecret(row.table);
  const entries = Object.entries(values ?? {}).map(([column, value]): [string, Json] => {
    const name = nameField(values ?? {}, column);
    const shown = (hideSecrets({ [name]: openJson(value) }) as JsonObject)[name];
    if (isSecretKey && column === 'key') return [column, row.table];
    if (isSecretKey && column === 'value') return [column, HIDDEN];
    if (typeof shown === 'string') return [column, shorten(cutTokens(shown), SHOWN_MAX.inRow)];
    if (!isJsonObject(shown) && !Array.isArray(shown)) return [column, shown];
    return [column, openJson(shorten(cutTokens(JSON.stringify(shown)), SHOWN_MAX.inRow))];
  });
  return Object.fromEntries(entries);
}

function cutTokens(text: string): string {
  return text.replaceAll(WORD, (word) => {
    const isToken = word.length >= TOKEN.lengthMin && looksRandom(word) && parseTime(word) === undefined;
    return isToken ? `${word.slice(0, TOKEN.shown)}…` : word;
  });
}

function shorten(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax - 1).toWellFormed()}…` : text;
}
