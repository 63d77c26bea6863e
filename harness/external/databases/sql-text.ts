/** Reads SQL as it is saved, with its parameters after ` -- `. */
import type { Reading } from '../../history/external/statement.ts';
import { TEXT_MAX } from './framing.ts';
import type { readSql } from './sql-reader.ts';
import { cacheByText, toFramed } from './sql-statement.ts';

export function createDecoder(
  readText: (sql: string) => ReturnType<typeof readSql>,
): (text: string) => Reading {
  const readOnce = cacheByText(readText);
  return (text) => {
    if (text.startsWith('(prepare)')) return { kind: 'other' };
    const [sql, list] = text.split(/ -- (.*)/s) as [string, string?];
    const read = readOnce(sql);
    const values = list?.split(', ') ?? [];
    // A value has a comma of its own, and nothing tells which. A text that was cut has lost some parameters.
    const isAmbiguous = values.length > read.parameters && text.length < TEXT_MAX;
    return toFramed({ ...read, text, secrets: [], values: isAmbiguous ? [] : values }).reading;
  };
}
