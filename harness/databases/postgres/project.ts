/** How PostgreSQL is found in a project, and started for its tests. */
import type { ProjectSupport } from '../project-support.ts';
import { acceptWithStandIns } from '../sql/stand-ins.ts';
import { POSTGRES_ACCOUNTS } from './accounts.ts';
import { runInitScript } from './init-script.ts';
import { listPostgresServers, postgres } from './service.ts';

const product = 'PostgreSQL';
const MAJOR = /^\d+/;
/** Such tags begin with the version of the extension: `0.8.0-pg16`. */
const AFTER_PG = /(?<=(?:^|-)pg)\d+/;
/** Tests may leave a pool open for each file. */
const SETTINGS = { fsync: 'off', synchronous_commit: 'off', max_connections: 300 };

export const POSTGRES_PROJECT: ProjectSupport = {
  packages:
    /^(?:pg|pg-promise|pg-boss|postgres|slonik|graphile-worker|@prisma\/adapter-pg|@mikro-orm\/postgresql)$/,
  variableWords: /^(?:pg|postgres|postgresql)$/i,
  usualVariables: ['PGHOST=', 'PGPORT=', 'PGUSER=', 'PGDATABASE='],
  commandWords: /\b(?:postgres(?:ql)?|psql|pg)\b/i,
  // The server accepts any password, and many applications refuse an empty password.
  login: { user: 'postgres', password: 'unused', name: 'postgres' },
  createServer: (options) => postgres({ ...options, settings: SETTINGS }),
  listInstalled: listPostgresServers,
  images: {
    families: [
      { name: /^postgres(?:ql)?$/, product, series: MAJOR },
      { name: /^postgis$/, product, series: MAJOR, hasExtensions: true },
      {
        name: /^(?:pgvector|pgvecto-rs|timescaledb(?:-ha)?|paradedb)$/,
        product,
        series: AFTER_PG,
        hasExtensions: true,
      },
    ],
    startable: [
      'postgres',
      'postgis/postgis',
      'pgvector/pgvector',
      'ankane/pgvector',
      'timescale/timescaledb',
    ],
    debianProduct: product,
    readAccount(findVariable) {
      const user = findVariable(/^POSTGRES(?:QL)?_USER(?:NAME)?$/) ?? 'postgres';
      return { user, database: findVariable(/^POSTGRES(?:QL)?_(?:DB|DATABASE)$/) ?? user };
    },
    runInitScript,
  },
  acceptAnyLogin: (main) => acceptWithStandIns(POSTGRES_ACCOUNTS, main),
};
