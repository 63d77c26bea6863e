/** How MySQL and MariaDB are found in a project, and started for its tests. */
import type { ProjectSupport } from '../project-support.ts';
import { acceptWithStandIns } from '../sql/stand-ins.ts';
import { MYSQL_ACCOUNTS } from './accounts.ts';
import { MYSQL_DATABASE } from './client.ts';
import { runInitScript } from './init-script.ts';
import { listMysqlServers, mysql } from './service.ts';

const MAJOR_AND_MINOR = /^\d+(?:\.\d+)?/;
/** Tests may leave a pool open for each file. */
const SETTINGS = { innodb_flush_log_at_trx_commit: 0, max_connections: 300 };

export const MYSQL_PROJECT: ProjectSupport = {
  packages: /^(?:mysql2?|mariadb|@prisma\/adapter-mariadb|@mikro-orm\/(?:mysql|mariadb))$/,
  variableWords: /^(?:mysql2?|mariadb)$/i,
  usualVariables: ['MYSQL_HOST=', 'MYSQL_TCP_PORT='],
  commandWords: /\b(?:mysql|mariadb)\b/i,
  login: { user: 'root', password: '', name: MYSQL_DATABASE },
  createServer: (options) => mysql({ ...options, settings: SETTINGS }),
  listInstalled: listMysqlServers,
  images: {
    families: [
      { name: /^(?:mysql|percona)(?:-server)?$/, product: 'MySQL', series: MAJOR_AND_MINOR },
      { name: /^mariadb$/, product: 'MariaDB', series: MAJOR_AND_MINOR },
    ],
    startable: ['mysql', 'mariadb'],
    debianProduct: 'MariaDB',
    readAccount: (findVariable) => ({ database: findVariable(/^(?:MYSQL|MARIADB)_DATABASE$/) }),
    runInitScript,
  },
  acceptAnyLogin: (main) => acceptWithStandIns(MYSQL_ACCOUNTS, main),
};
