/** How a value of MySQL becomes a text without loss, and how that text becomes SQL again, or JSON. */
import type { Json } from '../../../base/json.ts';
import { parseExactly } from '../../exact-json.ts';
import { quoteName } from '../client.ts';

const FORMS = [
  ['flag', /^(?:tinyint|bit)\(1\)/],
  ['integer', /^(?:(?:tiny|small|medium|big)?int|bit|year)\b/],
  ['decimal', /^decimal/],
  ['float', /^(?:float|double)/],
  ['timestamp', /^timestamp/],
  ['bytes', /^\w*(?:binary|blob|geom|point|linestring|polygon|vector)/],
] as const;

export interface Column {
  readonly name: string;
  readonly form: (typeof FORMS)[number][0] | 'text';
  readonly isComputed: boolean;
}

/** Bytes are in hexadecimal. */
export type Value = string | null;

export const findForm = (type: string): Column['form'] =>
  FORMS.find(([, types]) => types.test(type))?.[0] ?? 'text';

const isNumeric = ({ form }: Column): boolean => ['flag', 'integer', 'decimal', 'float'].includes(form);

/** The expression that reads the column as text or bytes. Adding zero removes ZEROFILL, and shows all digits. */
export function writeRead(column: Column, row = ''): string {
  const name = row + quoteName(column.name);
  if (column.form === 'bytes') return `CAST(${name} AS BINARY)`;
  const zero = column.form === 'float' ? '0e0' : '0';
  return `CONVERT(${isNumeric(column) ? `${name} + ${zero}` : name} USING utf8mb4)`;
}

/** The SQL literal for a value. Numbers get no quotes, because the server could compare a quoted BIGINT as a DOUBLE. */
export function writeValue(column: Column, value: Value): string {
  if (value === null) return 'NULL';
  if (column.form === 'bytes') return `X'${value}'`;
  return isNumeric(column) ? value : `'${value.replaceAll(/['\\]/g, '$&$&')}'`;
}

/** The expression for one text that identifies the row. */
export function writeKey(key: readonly Column[], row = ''): string {
  return `CONCAT_WS(',', ${key.map((column) => `HEX(${writeRead(column, row)})`).join() || "''"})`;
}

/** The condition for the rows that have these results of `writeKey`. */
export function writeMatch(key: readonly Column[], texts: readonly string[]): string {
  const compare = (column: Column, hex: string): string => {
    const value = column.form === 'bytes' ? hex : Buffer.from(hex, 'hex').toString();
    return `${quoteName(column.name)} = ${writeValue(column, value)}`;
  };
  const match = (parts: string[]): string =>
    key.map((column, at) => compare(column, parts[at])).join(' AND ');
  return key.length === 0 ? 'TRUE' : texts.map((text) => match(text.split(','))).join(' OR ');
}

/** Uses the same JSON as PostgreSQL's log, so that the comparison of rows need not know the database. */
export function toJson(column: Column, value: Value): Json {
  if (value === null) return null;
  if (column.form === 'flag' && (value === '0' || value === '1')) return value === '1';
  if (column.form === 'bytes') return `\\x${value}`;
  if (column.form === 'timestamp') return `${value.replace(' ', 'T')}+00:00`;
  return isNumeric(column) ? parseExactly(value) : value;
}
