/** PostgreSQL, as the statement proxy sees it. */
import { tokenizeSql } from '../../base/sql.ts';
import type { WireProtocol } from '../protocol.ts';
import { readSql } from '../sql/reader.ts';
import { SQL_PROTOCOL, createDecoder } from '../sql/text.ts';
import { PostgresFraming } from './framing.ts';
import { POSTGRES_REDIRECTION } from './redirection.ts';
import { POSTGRES_DIALECT } from './sql.ts';

export const POSTGRES_PROTOCOL: WireProtocol = {
  ...SQL_PROTOCOL,
  showsLogin: true,
  createFraming: (getEffects) => new PostgresFraming(getEffects),
  decode: createDecoder((sql) => readSql(tokenizeSql(sql), POSTGRES_DIALECT, false)),
  redirection: POSTGRES_REDIRECTION,
};
