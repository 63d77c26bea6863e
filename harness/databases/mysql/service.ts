/** `mysql`: a service that needs no further description. options.ts says what holds for all databases. */
import { attempt } from '../../base/attempt.ts';
import { UsageError } from '../../base/errors.ts';
import { findCallingScript, pathOf } from '../../base/stack.ts';
import { hostAndPort } from '../../cluster/access.ts';
import { findLocalUser } from '../../platform/process/user.ts';
import type { Placement, System } from '../../external/system.ts';
import { MYSQL_DATABASE, isGreeting, withMysql } from './client.ts';
import { addDriverRoot } from '../driver-roots.ts';
import { runScript } from './script.ts';
import {
  type DatabaseOptions,
  type InstalledServer,
  OPTIONS,
  assertOptions,
  findExecutable,
  listServers,
} from '../options.ts';
import { SETUP, findSetupFile, readSetupFile } from '../setup-file.ts';

/** Options of `mysql`. */
export interface MysqlOptions extends DatabaseOptions {
  /**
   * SQL that runs once on the empty database, before the application starts. You can also give the path or URL of an
   * SQL file, such as the output of `mysqldump`. A relative path starts at the file that calls `mysql`.
   */
  readonly setup?: string | URL;
}

/** Where packages keep the server, outside most users' PATH. */
const MYSQL_HOMES = ['/usr/sbin', '/usr/libexec', '/usr/local/mysql/bin'];
/** MySQL has never had these versions. */
const MARIADB_VERSION = /^1\d(?:\.|$)/;
const MYSQL_SETTINGS = {
  innodb_flush_log_at_trx_commit: 1,
  // As in the official images and in Debian. Without a configuration file, older servers take latin1.
  character_set_server: 'utf8mb4',
  // Disk faults act on ordinary writes and syncs.
  innodb_use_native_aio: 'OFF',
  innodb_flush_method: 'fsync',
  innodb_buffer_pool_size: '32M',
  performance_schema: 'OFF',
  skip_name_resolve: 'ON',
  socket: '',
};
/** The settings that the data directory must be created with. */
const INSTALL_SETTINGS = /^(?:innodb|lower.case)/;
/**
 * The start script. Its arguments are the server's executable, or an empty text in a container, and then the server's
 * arguments. The script itself tells MySQL from MariaDB, because the harness cannot look into an image. Both get small
 * redo logs, which are quick to create, and no TLS, which would hide the statements from the proxy.
 */
const START_MYSQL = `
  PATH=$PATH:/usr/sbin; server=\${1:-$(command -v mariadbd || echo mysqld)}; shift; cd "$DATA"
  if "$server" --no-defaults --version | grep -q MariaDB; then
    own='--innodb-log-file-size=16M --skip-ssl --log-warnings=1'
    install() {
      home=$(dirname "$(realpath "$(command -v "$server")")")/..; PATH=$home/bin:$home/scripts:$PATH
      "$(command -v mariadb-install-db || echo mysql_install_db)" "$@" --debug-no-sync --skip-test-db \\
        --skip-name-resolve --auth-root-authentication-method=normal
    }
  else
    own='--loose-innodb-redo-log-capacity=32M --auto-generate-certs=OFF --loose-mysqlx=OFF --skip-log-bin'
    install() { "$server" "$@" --initialize-insecure --innodb-flush-method=nosync --innodb-doublewrite=OFF; }
  fi
  mkdir -p tmp; export TMPDIR="$DATA/tmp"
  if [ ! -f ready ]; then
    rm -rf mysql
    install --no-defaults --datadir="$DATA/mysql" $own $INSTALL_FLAGS > install.log 2>&1 || { cat install.log; exit 1; }
    printf '%s;\\n' "CREATE USER root@'%'" "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION" \\
      'CREATE DATABASE ${MYSQL_DATABASE}' > ready
    set -- --init-file="$DATA/ready" "$@"
  fi
  exec "$server" --no-defaults --datadir="$DATA/mysql" --pid-file="$DATA/pid" --secure-file-priv="$TMPDIR" $own "$@"`;

/**
 * Defines a real MySQL or MariaDB server, which runs as a local process if one is installed, and otherwise in a
 * container. A `version` from 10 to 19 means MariaDB. `setup`, invariants and `races` need the package `mysql2` in your
 * project.
 * @example
 * const db = mysql({ setup: 'schema.sql', settings: { max_connections: 50 } });
 * const system = app({ uses: { db }, image: 'shop', env: ({ db }) => ({ DATABASE_URL: db.url }) });
 */
export function mysql(options: MysqlOptions = {}): System<'db'> {
  assertOptions('mysql', { ...OPTIONS, setup: SETUP }, options);
  const { version, image, settings, setup } = options;
  const file = findSetupFile(setup, mysql);
  addDriverRoot(pathOf(findCallingScript(mysql)));
  const flags = Object.entries({ ...MYSQL_SETTINGS, ...settings }).map(
    ([name, value]) => `--${name}=${value}`,
  );
  const createArgs = (server: string) => (node: Placement<'db'>) => {
    const { host, port } = hostAndPort(node.listen.db);
    return ['-ec', START_MYSQL, 'sh', server, ...flags, `--bind-address=${host}`, `--port=${port}`];
  };
  const product = MARIADB_VERSION.test(String(version)) ? 'mariadb' : 'mysql';
  const installFlags = flags.filter((flag) => INSTALL_SETTINGS.test(flag.slice(2))).join(' ');
  return {
    kind: 'service',
    image: image ?? (version === undefined ? { debian: ['mariadb-server'] } : `${product}:${version}`),
    command: 'sh',
    args: createArgs(''),
    env: ({ data }) => ({ DATA: data, INSTALL_FLAGS: installFlags }),
    ports: { db: 3306 },
    user: 'mysql',
    count: 1,
    protocol: 'mysql',
    locate: () => ({
      args: createArgs(findServer(options)),
      user: findLocalUser('mysql') === undefined ? 'nobody' : 'mysql',
    }),
    findServer() {
      throw new UsageError('mysql() cannot be simulated');
    },
    ready: ({ reach, timeoutMs }) => isGreeting(reach.db, timeoutMs),
    async setup({ reach, timeoutMs }) {
      if (setup === undefined) return;
      const name = ['mysql: setup', file ?? []].flat().join(': ');
      const script =
        file === undefined ? String(setup) : readSetupFile(file, name, 'dump it with --hex-blob');
      await withMysql(reach.db, timeoutMs, async (client) => {
        await client.query(`USE ${MYSQL_DATABASE}`);
        await runScript(client, script, name);
      });
    },
  };
}

export function listMysqlServers(): InstalledServer[] {
  return ['mysqld', 'mariadbd'].flatMap((program) => listServers('MySQL', program, MYSQL_HOMES));
}

/** Newer packages of MariaDB have no `mysqld`. */
function findServer(options: DatabaseOptions): string {
  const { version } = options;
  const debianPackage =
    version === undefined || MARIADB_VERSION.test(String(version)) ? 'mariadb-server' : undefined;
  const find = (program: string): string => findExecutable(program, debianPackage, MYSQL_HOMES, options);
  // If neither exists, the last call throws the error that names `mysqld`.
  return attempt(() => find('mysqld')) ?? attempt(() => find('mariadbd')) ?? find('mysqld');
}
