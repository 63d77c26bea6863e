/** PostgreSQL, as the harness sees it. */
import { formatUrl } from '../credentials.ts';
import type { DatabaseKind, ServerKind } from '../database.ts';
import { DEFAULT_LOGIN, loadPostgres, withPostgres } from './client.ts';
import { POSTGRES_PROJECT } from './project.ts';
import { createPostgresReaders } from './reader.ts';
import { SIMULATION } from './simulation.ts';

/** Only a volatile function can write. A keyword before a bracket, as in `IN (1, 2)`, looks like a call too. */
const READING_FUNCTIONS = `
  SELECT lower(proname) AS name FROM pg_proc UNION SELECT word FROM pg_get_keywords()
  EXCEPT SELECT lower(proname) FROM pg_proc WHERE provolatile = 'v'`;

export const POSTGRES: DatabaseKind & { readonly simulation: ServerKind } = {
  toUrl: (address, login) => formatUrl('postgres', address, { ...DEFAULT_LOGIN, ...login }),
  toStandardUrl: (address, login) => formatUrl('postgresql', address, { ...DEFAULT_LOGIN, ...login }),
  loadDriver: loadPostgres,
  async readCatalog(address, timeoutMs) {
    const { rows } = await withPostgres(address, timeoutMs, (client) =>
      client.query<{ name: string }>(READING_FUNCTIONS),
    );
    return { reads: rows.map(({ name }) => name), writes: [] };
  },
  createReaders: createPostgresReaders,
  openLog: async (service, options) => (await import('./log/server.ts')).openPostgresLog(service, options),
  project: POSTGRES_PROJECT,
  simulation: SIMULATION,
};
