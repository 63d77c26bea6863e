/** A statement in SQL on its way from a text to a record: its reading, its parameters, and the secrets among them. */
import { getOrInsert } from '../../base/collections.ts';
import { HIDDEN, hidePasswords, isSecret, listSecretSettings } from '../../base/passwords.ts';
import { learnNamed } from '../../base/secrets/learn.ts';
import type { Columns, Reading } from '../../history/external/statement.ts';
import { type Framed, type Outcome, TEXT_MAX } from '../framing.ts';
import type { ReadSql } from './reader.ts';

/** Characters of all texts that a cache remembers. Some ORMs write the values into the text. */
const CACHED_MAX = 1_000_000;

export interface SqlStatement extends Pick<ReadSql, 'reading' | 'slots'> {
  /** The text on one line. Secrets are hidden in it, and in the slots. */
  readonly text: string;
  /** The secrets among its values. An error may quote them. */
  readonly secrets: readonly string[];
  /** Without secrets. */
  readonly values?: readonly string[];
}

/** Creates the record of a request that runs no SQL, such as `(ping)`. */
export function label(text: string): SqlStatement {
  return { text, reading: { kind: 'other' }, slots: [], secrets: [] };
}

/**
 * Takes one of PostgreSQL's command tags, such as `UPDATE 1` or `COMMIT`. MySQL's results are put into that form.
 *
 * @param firstRow its columns have no names here, so any text among them could be a secret
 */
export function readCommandTag(tag: string, firstRow: readonly string[] = []): Outcome {
  const isShown =
    firstRow.length > 0 && firstRow.every((value) => /^(?:-?\d{1,5}(?:\.\d+)?|[tf]|null)$/.test(value));
  const count = /(?<= )\d+$|^\d+(?= rows$)/.exec(tag)?.[0];
  const reply = {
    status: tag === 'ROLLBACK' ? 'rolled back' : 'ok',
    rows: count === undefined ? undefined : Number(count),
    isNoOp: /^(?:INSERT(?: 0)?|UPDATE|DELETE|MERGE|REPLACE|LOAD) 0$/.test(tag),
    values: isShown ? firstRow : undefined,
  } as const;
  return { outcome: isShown ? `${tag}: ${firstRow.join(', ')}` : tag, reply };
}

/** An application sends the same few texts again and again, and reading them is most of the proxy's work. */
export function cacheByText<Result>(read: (text: string) => Result): (text: string) => Result {
  const known = new Map<string, Result>();
  let characters = 0;
  return (text) =>
    getOrInsert(known, text, () => {
      characters += text.length;
      if (characters > CACHED_MAX) {
        known.clear();
        characters = text.length;
      }
      return read(text);
    });
}

/**
 * Gives a prepared statement its values, and appends them to its text: `SELECT $1 -- 5`.
 *
 * @param findNames the names that the text has for a parameter; undefined if the statement names no secret
 */
export function addValues<Sql extends SqlStatement>(
  sql: Sql,
  given: readonly string[],
  findNames: ((position: number) => string | undefined) | undefined,
): Sql {
  if (given.length === 0) return sql;
  const settings = listSecretSettings(sql.text, given);
  // A parameter has no names if its part of the statement was cut off. It is then treated like one named `token`.
  const isHidden = (value: string, at: number): boolean =>
    settings.includes(value) || (findNames !== undefined && isSecret(findNames(at) ?? 'token', value));
  const values = given.map((value, at) => (isHidden(value, at) ? HIDDEN : hidePasswords(value)));
  // Only the statement knows their columns. A log or a reply may have these values without a name.
  if (findNames !== undefined)
    for (const [at, value] of given.entries()) learnNamed(value, findNames(at) ?? '');
  const shown = values.join(', ').slice(0, TEXT_MAX / 2);
  return {
    ...sql,
    text: `${sql.text.slice(0, TEXT_MAX - shown.length - 4)} -- ${shown}`,
    secrets: [...sql.secrets, ...given.filter(isHidden)],
    values,
  };
}

export function toFramed({ text, reading, slots, values = [] }: SqlStatement): Framed {
  const found = { picks: new Map<string, string[]>(), sets: new Map<string, string[]>() };
  for (const [role, column, source] of slots) {
    const value = typeof source === 'string' ? source : values.at(source);
    if (value !== undefined) getOrInsert(found[role], column, () => []).push(value);
  }
  const bound: Reading & { picks?: Columns; sets?: Columns } = { ...reading };
  if (found.picks.size > 0) bound.picks = Object.fromEntries(found.picks);
  if (found.sets.size > 0) bound.sets = Object.fromEntries(found.sets);
  return { text: text.slice(0, TEXT_MAX), reading: bound };
}
