/** What PostgreSQL and MySQL share as protocols: the traits of a text, and the facts of a saved statement. */
import { tokenizeSql } from '../../base/sql.ts';
import type { Reading, Traits } from '../../history/external/statement.ts';
import { TEXT_MAX } from '../framing.ts';
import type { WireProtocol } from '../protocol.ts';
import type { readSql } from './reader.ts';
import { cacheByText, readCommandTag, toFramed } from './statement.ts';

/** Templates leave out the names of savepoints, because ORMs number them. */
const SAVEPOINT = /^(savepoint|release|rollback to) [^;]*/;
/** Tests may name their schema anew in each run, and some ORMs write it before each table. */
const GENERATED_SCHEMA = /(?<= )(?=\S{8})[^\s\d]*\d\S*(?= \. )/g;
const OPERAND = /(?<!\S)\S+(?= (?:[-+=<>]|is ))|(?<= [-<>] (?:= )?)\S+/g;
/** Such as `n = n + ?`, and `n = coalesce ( t . n , ? ) - ?`. */
const INCREMENT =
  /(?<= )(\S+)(?= = (?:(?:coalesce |greatest |least )?\( )*(?:\S+ \. )*\1 (?:, \? \) )?[-+] )/g;

/** The template has the words and signs with spaces between them, in lower case, and with `?` for each value. */
const readTraits = cacheByText((sql): Traits => {
  const template = tokenizeSql(sql)
    .map(({ text, word, literal }) => word ?? (literal !== undefined || /^\$?\d/.test(text) ? '?' : text))
    .join(' ')
    .replace(SAVEPOINT, '$1')
    .replaceAll(GENERATED_SCHEMA, '?');
  return {
    template,
    verb: /^(?:insert|update|delete|lock)(?= )/.exec(template)?.[0] as Traits['verb'],
    isKeepAlive: /^(?:select \?)? ?;?$/.test(template),
    takesWork: /\bskip locked\b/.test(template),
    aggregates: /\b(?:count|sum) \(/.test(template),
    hasRange: / (?:< (?!>)|(?<![-<>] )> )/.test(template),
    operands: [...new Set(template.match(OPERAND))],
    increments: template.match(INCREMENT) ?? [],
    changesDatabase: /\b(?:drop|create|alter) database\b/.test(template),
  };
});

export const SQL_PROTOCOL = {
  isSql: true,
  dataKind: 'row',
  readTraits: (_, source = '') => readTraits(source),
  decodeReply(outcome) {
    const [tag, values] = outcome.split(': ') as [string, string?];
    return readCommandTag(tag, values?.split(', ')).reply;
  },
} satisfies Partial<WireProtocol>;

/** A saved text has its parameters after ` -- `. */
export function createDecoder(
  readText: (sql: string) => ReturnType<typeof readSql>,
): (text: string) => Reading {
  const readOnce = cacheByText(readText);
  return (text) => {
    if (text.startsWith('(prepare)')) return { kind: 'other' };
    const [sql, list] = text.split(/ -- (.*)/s) as [string, string?];
    const read = readOnce(sql);
    const values = list?.split(', ') ?? [];
    // With more values than parameters, some value contains a comma, and the list cannot be split reliably. A text that
    // was cut off is an exception, because it may have lost parameters.
    const isAmbiguous = values.length > read.parameters && text.length < TEXT_MAX;
    return toFramed({ ...read, text, secrets: [], values: isAmbiguous ? [] : values }).reading;
  };
}
