/** MySQL and MariaDB, as the harness sees them. */
import { formatUrl } from '../credentials.ts';
import type { DatabaseKind } from '../database.ts';
import { MYSQL_DATABASE, SYSTEM_SCHEMAS, withMysql } from './client.ts';
import { MYSQL_PROJECT } from './project.ts';
import { MysqlReader } from './reader.ts';

/** A function's own declaration, such as READS SQL DATA, is not enforced. */
const STORED_FUNCTIONS = `
  SELECT lower(routine_name) AS name FROM information_schema.routines
  WHERE routine_type = 'FUNCTION' AND routine_schema NOT IN ${SYSTEM_SCHEMAS}`;

export const MYSQL: DatabaseKind = {
  toUrl: (address, login) =>
    formatUrl('mysql', address, { user: 'root', database: MYSQL_DATABASE, ...login }),
  async readCatalog(address, timeoutMs) {
    const [functions] = await withMysql(address, timeoutMs, (client) => client.query(STORED_FUNCTIONS));
    return { reads: [], writes: (functions as { name: string }[]).map(({ name }) => name) };
  },
  createReaders: () => ({ create: (options) => new MysqlReader(options) }),
  openLog: async (service, options) => (await import('./log/server.ts')).openMysqlLog(service, options),
  project: MYSQL_PROJECT,
};
