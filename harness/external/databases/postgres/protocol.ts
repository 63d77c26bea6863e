/** PostgreSQL, as the statement proxy sees it. */
import { tokenizeSql } from '../../../base/sql.ts';
import type { WireProtocol } from '../protocol.ts';
import { readSql } from '../sql-reader.ts';
import { createDecoder } from '../sql-text.ts';
import { PostgresFraming } from './framing.ts';

export const POSTGRES_PROTOCOL: WireProtocol = {
  isSql: true,
  showsLogin: true,
  createFraming: (getEffects) => new PostgresFraming(getEffects),
  decode: createDecoder((sql) => readSql(tokenizeSql(sql), 'postgres', false)),
};
