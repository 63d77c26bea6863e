/**
 * Takes the reading of a saved statement from its text, which has its parameters after ` -- `. The logs of releases
 * have nothing else. Newer logs leave out a reading that the text gives back, and so stay as small.
 */
import { tokenizeSql } from '../../base/sql.ts';
import { type Reading, type Statement, isHttpWrite } from '../../history/external/statement.ts';
import { TEXT_MAX, UNKNOWN } from '../databases/framing.ts';
import { readRequest } from '../databases/http/framing.ts';
import { tokenizeMysql } from '../databases/mysql/sql.ts';
import { readCommand } from '../databases/redis/commands.ts';
import { readSql } from '../databases/sql-reader.ts';
import { cacheByText, toFramed } from '../databases/sql-statement.ts';

/** The proxy writes the commands of Redis in upper case. SET could be either, and is taken for one of those. */
const LIKE_SQL =
  /^(?:[^A-Z]|.[a-z]|(?:SELECT|WITH|INSERT|UPDATE|DELETE|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|SHOW)\b)/;
const READERS = {
  postgres: cacheByText((sql) => readSql(tokenizeSql(sql), 'postgres', false)),
  mysql: cacheByText((sql) => readSql(tokenizeMysql(sql), 'mysql', false)),
};

/** @param wire of the statement's service, where the caller knows it */
export function findReading({ reading, text }: Pick<Statement, 'reading' | 'text'>, wire?: string): Reading {
  return reading ?? decode(text, wire ?? guessWire(text));
}

/** Undefined if `findReading` does not need it. */
export function findReadingToSave({ reading, text }: Statement, wire: string): Reading | undefined {
  const decoded = decode(text, wire);
  const guess = guessWire(text);
  const isPlain =
    JSON.stringify(decoded) === JSON.stringify(reading) &&
    (guess === wire || decode(text, guess).kind === decoded.kind);
  return isPlain ? undefined : reading;
}

function guessWire(text: string): string {
  if (isHttpWrite({ text })) return 'http';
  if (text.startsWith('a request of ')) return 'bytes';
  return LIKE_SQL.test(text) ? 'postgres' : 'redis';
}

function decode(text: string, wire: string): Reading {
  const [name, ...words] = text.split(' ');
  if (wire === 'redis') return readCommand({ name, words, count: words.length }, words);
  if (wire === 'http') return readRequest(name, words.at(0) ?? '');
  if (wire !== 'postgres' && wire !== 'mysql') return UNKNOWN;
  if (text.startsWith('(prepare)')) return { kind: 'other' };
  const [sql, list] = text.split(/ -- (.*)/s) as [string, string?];
  const read = READERS[wire](sql);
  const values = list?.split(', ') ?? [];
  // A value has a comma of its own, and nothing tells which. A text that was cut has lost some parameters.
  const isAmbiguous = values.length > read.parameters && text.length < TEXT_MAX;
  return toFramed({ ...read, text, secrets: [], values: isAmbiguous ? [] : values }).reading;
}
