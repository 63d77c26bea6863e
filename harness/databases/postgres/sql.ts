/** What the proxy takes from a text in PostgreSQL's SQL. Each text is read once. */
import { hideInSql, hidePasswords, isSecret, namesSecret } from '../../base/passwords.ts';
import { listSqlValues, toOneLine, tokenizeSql } from '../../base/sql.ts';
import { TEXT_MAX } from '../framing.ts';
import { type SqlDialect, readSql, withShownLiterals } from '../sql/reader.ts';
import { type SqlStatement, cacheByText } from '../sql/statement.ts';
import { SQL_BYTES } from './messages.ts';

export const POSTGRES_DIALECT: SqlDialect = {
  numbersParameters: true,
  hasCodeBlocks: true,
  writesJoins: false,
  selectsIntoTables: true,
};

const LONG_SELECT = /^(SELECT \S+) (?:(?! FROM |SELECT ).){100,} (FROM )/i;

export interface Sql extends SqlStatement {
  /** As it was sent, so it may hold secrets. */
  readonly source?: string;
  /** The names of each parameter, if any may be a secret. */
  readonly names?: ReadonlyMap<string, string>;
}

const readWhole = cacheByText((sql) => parse(sql, false));
const readCut = cacheByText((sql) => parse(sql, true));

/** @param field the position of the SQL among the strings of the message */
export function readMessage(body: Buffer, field: number): Sql {
  const read = body.length < SQL_BYTES ? readWhole : readCut;
  return read(body.toString('utf8', 0, SQL_BYTES).split('\0', 2).at(field) ?? '');
}

function parse(sql: string, isCut: boolean): Sql {
  const values = namesSecret(sql) ? listSqlValues(sql) : [];
  const names = new Map<string, string>();
  for (const value of values) names.set(value.text, `${names.get(value.text) ?? ''} ${value.names}`);
  const tokens = tokenizeSql(sql);
  const line = toOneLine(sql);
  const text = hidePasswords(hideInSql(line));
  const read = readSql(tokens, POSTGRES_DIALECT, isCut);
  const { reading, slots } =
    text === line ? read : withShownLiterals(read, readSql(tokenizeSql(text), POSTGRES_DIALECT, isCut));
  return {
    text: shortenColumns(text),
    source: sql,
    reading,
    slots,
    ...(values.length > 0 && { names }),
    secrets: values.flatMap(({ literal = '', names: valueNames }) =>
      isSecret(valueNames, literal) ? literal : [],
    ),
  };
}

/** An ORM lists every column. The end of such a text would be cut, and with it the table and the condition. */
function shortenColumns(text: string): string {
  return text.length > TEXT_MAX / 2 ? text.replace(LONG_SELECT, '$1 … $2') : text;
}
