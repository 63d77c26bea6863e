/** MySQL and MariaDB, as the statement proxy sees them. */
import type { WireProtocol } from '../protocol.ts';
import { readSql } from '../sql/reader.ts';
import { SQL_PROTOCOL, createDecoder } from '../sql/text.ts';
import { MysqlFraming } from './framing.ts';
import { MYSQL_DIALECT, tokenizeMysql } from './sql.ts';
import { MYSQL_REDIRECTION } from './redirection.ts';

export const MYSQL_PROTOCOL: WireProtocol = {
  ...SQL_PROTOCOL,
  createFraming: (getEffects) => new MysqlFraming(getEffects),
  decode: createDecoder((sql) => readSql(tokenizeMysql(sql), MYSQL_DIALECT, false)),
  redirection: MYSQL_REDIRECTION,
};
