/**
 * Runs a script as the `mysql` command does, and so a dump of mysqldump: statement by statement, each up to the current
 * delimiter. The server knows nothing of `DELIMITER`, and its errors know nothing of the script's lines.
 */
import { UsageError, messageOf } from '../../base/errors.ts';
import { COMMENT, QUOTED } from './sql.ts';
import type { MysqlClient } from './client.ts';

/** A dump names the account that has created a view or a trigger. Without that account, they would fail when used. */
const DEFINER = /^((?:\/\*!\d+ ?|\*\/|\s|CREATE|OR REPLACE|ALGORITHM=\w+)+)DEFINER=`[^`]*`@`[^`]*`/;
/** The first line of MariaDB's dumps is meant for its own client. */
const SANDBOX = String.raw`/\*M?!999999[^]*?\*/`;
const SKIPPED = new RegExp(String.raw`\s+|${SANDBOX}|(?!/\*M?!)(?:${COMMENT})`, 'y');
const DELIMITER = /delimiter[ \t]+(\S+)/iy;
/** A routine with BEGIN but without END, which results if a script does not change the delimiter. */
const UNFINISHED_ROUTINE =
  /^create\b[^(]*\b(?:procedure|function|trigger|event)\b(?![^]*\bend\b)[^]*\bbegin\b/i;
/** An unknown variable, value of a variable, or collation. */
const VERSION_MISMATCH_ERRORS = [1193, 1231, 1273];

export interface ScriptStatement {
  readonly sql: string;
  /** Where it begins in the script. */
  readonly index: number;
}

export function* splitScript(script: string): Generator<ScriptStatement> {
  let delimiter = ';';
  for (let index = 0; index < script.length;) {
    const skipped = matchAt(SKIPPED, script, index) ?? matchAt(DELIMITER, script, index);
    if (skipped !== null) {
      delimiter = skipped.at(1) ?? delimiter;
      index += skipped[0].length;
      continue;
    }
    const end = findEnd(script, index, delimiter);
    if (end > index) yield { sql: script.slice(index, end).replace(DEFINER, '$1'), index };
    index = end + delimiter.length;
  }
}

/** Rejects with a UsageError that begins with `name` and the line. */
export async function runScript(client: MysqlClient, script: string, name: string): Promise<void> {
  const statements = [...splitScript(script)];
  // A mysqldump that has failed leaves an empty file.
  if (statements.length === 0) throw new UsageError(`${name}: expected SQL, but it has no statement`);
  for (const { sql, index } of statements)
    await client.query(sql).catch((error: unknown) => {
      const line = script.slice(0, index).split('\n').length;
      const message = messageOf(error).replaceAll(/\s+/g, ' ');
      const remedy = suggestRemedy(sql, (error as { errno?: number }).errno);
      throw new UsageError(`${name}:${line}: ${message}${remedy}`, { cause: error });
    });
}

function suggestRemedy(sql: string, errno = 0): string {
  if (VERSION_MISMATCH_ERRORS.includes(errno))
    return '; if this was written for another server, name that one in `version`';
  return UNFINISHED_ROUTINE.test(sql)
    ? '; its body ends at the first ";" unless a line such as `DELIMITER //` comes before it'
    : '';
}

function findEnd(script: string, start: number, delimiter: string): number {
  const escaped = delimiter.replaceAll(/\W/g, String.raw`\$&`);
  const pattern = new RegExp(String.raw`(${escaped})|${COMMENT}|${QUOTED}|\x60[^\x60]*\x60`, 'g');
  let match = matchAt(pattern, script, start);
  while (match !== null && match.at(1) === undefined) match = pattern.exec(script);
  return match?.index ?? script.length;
}

function matchAt(pattern: RegExp, text: string, index: number): RegExpExecArray | null {
  pattern.lastIndex = index;
  return pattern.exec(text);
}
