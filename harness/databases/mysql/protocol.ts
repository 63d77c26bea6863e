/** MySQL and MariaDB, as the statement proxy sees them. */
import type { WireProtocol } from '../protocol.ts';
import { readSql } from '../sql/reader.ts';
import { SQL_PROTOCOL, createDecoder } from '../sql/text.ts';
import { MysqlFraming } from './framing.ts';
import { tokenizeMysql } from './sql.ts';

export const MYSQL_PROTOCOL: WireProtocol = {
  ...SQL_PROTOCOL,
  createFraming: (getEffects) => new MysqlFraming(getEffects),
  decode: createDecoder((sql) => readSql(tokenizeMysql(sql), 'mysql', false)),
};
