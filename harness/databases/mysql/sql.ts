/**
 * Reads just enough of MySQL's SQL to tell code from literals and comments. It differs from PostgreSQL's (base/sql.ts)
 * in its quotes, escapes, comments and parameters. It accepts any text, also one that was cut.
 */
import { HIDDEN, hidePasswords, isSecret, listSecretSettings, namesSecret } from '../../base/passwords.ts';
import { type SqlToken, listSqlValues } from '../../base/sql.ts';
import { type SqlDialect, type Part, readSql, withShownLiterals } from '../sql/reader.ts';
import { type SqlStatement, cacheByText } from '../sql/statement.ts';

export const MYSQL_DIALECT: SqlDialect = {
  numbersParameters: false,
  hasCodeBlocks: false,
  writesJoins: true,
  selectsIntoTables: false,
};

/** The server runs what a comment with `!` contains, so only the beginning of such a comment is left out. */
export const COMMENT = String.raw`(?:--(?!\S)|#).*|/\*M?!\d*|/\*[^]*?(?:\*/|$)`;
export const QUOTED = [`'`, `"`]
  .map((quote) => String.raw`${quote}[^${quote}\\]*(?:(?:\\[^]?|${quote}{2})[^${quote}\\]*)*(?:${quote}|$)`)
  .join('|');
const TOKEN = new RegExp(
  String.raw`(?<comment>${COMMENT})|(?<quoted>${QUOTED})|\x60(?<name>[^\x60]*)\x60|` +
    String.raw`(?<word>[\p{L}_][\p{L}\w$]*)|0x[\da-fA-F]+|\d+|\S`,
  'gu',
);
/** A value in a translated text, with its sign or prefix. */
const VALUE =
  /(?:(?<=[=(,<>] )- )?(?<!\S)(?:(?:[xbn] |_binary )?''|\d\w*(?: \. \d\w*)?|null|true|false)(?!\S)/g;

/** Stands for the part of a long statement that the proxy has not kept. That part may write, or call any function. */
export const UNSEEN = 'a long statement';

export interface Sql extends SqlStatement {
  readonly parts: readonly Part[];
  readonly parameters: number;
  /** The names of each `?`, if any may be a secret. */
  readonly names?: readonly string[];
  /** See `Framed.source`. */
  readonly source?: string;
  /** The database that the text chooses with USE. */
  readonly database?: string | undefined;
}

export const readWhole = cacheByText((sql) => parse(sql, false));
export const readCut = cacheByText((sql) => parse(sql, true));

function parse(sql: string, isCut: boolean): Sql {
  const tokens = tokenizeMysql(sql);
  const shown = { ...hideSecrets(sql, tokens), source: toSource(tokens), database: findDatabase(tokens) };
  const original = readSql(tokens, MYSQL_DIALECT, isCut);
  const read =
    shown.text === sql
      ? original
      : withShownLiterals(original, readSql(tokenizeMysql(shown.text), MYSQL_DIALECT, isCut));
  if (!isCut) return { ...read, ...shown };
  const unseen: Part = { verb: UNSEEN, kind: 'write', functions: [] };
  const last = read.parts.at(-1) ?? unseen;
  const parts = [...read.parts.slice(0, -1), { ...last, functions: [...last.functions, UNSEEN] }, unseen];
  return { ...read, ...shown, parts, parameters: 0 };
}

/** Leaves out comments. */
export function tokenizeMysql(sql: string): SqlToken[] {
  return [...sql.matchAll(TOKEN)].flatMap(({ 0: text, index, groups = {} }) => {
    const { comment, quoted, name, word } = groups as Partial<Record<string, string>>;
    const literal = quoted?.slice(1).replace(/['"]$/, '');
    return comment === undefined ? { text, index, word: (name ?? word)?.toLowerCase(), literal } : [];
  });
}

/** Most drivers write the values into the text, so `-1.5`, `NULL` and `X'ff'` must give one template. */
function toSource(tokens: readonly SqlToken[]): string {
  return tokens.map(toPostgresSyntax).join(' ').replaceAll(VALUE, "''");
}

function findDatabase(tokens: readonly SqlToken[]): string | undefined {
  const isUse = (at: number): boolean =>
    tokens[at]?.word === 'use' && (at === 0 || tokens[at - 1].text === ';');
  return tokens.findLast((_, at) => isUse(at - 1))?.text.replaceAll('`', '');
}

function hideSecrets(sql: string, tokens: readonly SqlToken[]): Pick<Sql, 'text' | 'secrets' | 'names'> {
  if (!namesSecret(sql) && !/identified/i.test(sql)) return { text: toOneLine(sql), secrets: [] };
  const values = tokens.filter(isValue);
  const namesOfValues = listSqlValues(tokens.map(toPostgresSyntax).join(' ')).map(({ names }) => names);
  const settings = listSecretSettings(
    tokens.map((token) => (isValue(token) ? '?' : toPostgresSyntax(token))).join(' '),
    values.map(({ literal = '' }) => literal),
  );
  const secrets: string[] = [];
  let shown = '';
  let copied = 0;
  for (const [at, { text, index, literal }] of values.entries()) {
    if (literal === undefined || !(isSecret(namesOfValues[at], literal) || settings.includes(literal)))
      continue;
    secrets.push(literal);
    shown += `${sql.slice(copied, index)}'${HIDDEN}'`;
    copied = index + text.length;
  }
  const names = namesOfValues.filter((_, at) => values[at].literal === undefined);
  return { text: toOneLine(shown + sql.slice(copied)), secrets, names };
}

function isValue({ text, literal }: SqlToken): boolean {
  return literal !== undefined || text === '?';
}

/** The token in PostgreSQL's SQL, for which base/sql.ts can say to which column each value belongs. */
function toPostgresSyntax(token: SqlToken): string {
  const { text, word } = token;
  if (isValue(token)) return "''";
  if (word === undefined) return text;
  if (word === 'identified') return 'password';
  return text.startsWith('`') ? `"${word.replaceAll('"', '')}"` : word;
}

/** A comment up to the end of its line would swallow the rest, so it becomes a block comment. */
function toOneLine(sql: string): string {
  const closed = /--|#/.test(sql)
    ? sql.replaceAll(TOKEN, (text) => text.replace(/^(?:--|#)(.*)/, '/*$1 */'))
    : sql;
  return hidePasswords(closed.replaceAll(/\s+/g, ' ').trim());
}
