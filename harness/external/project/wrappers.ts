/**
 * Small scripts at the front of PATH, for what a shell script of the project does between two Node processes. It may
 * replace NODE_OPTIONS, and it may give a host and a port to a client such as `dropdb`, or start containers.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../base/shell.ts';
import { findOnPath } from '../../platform/executable.ts';
import { suggestRemedy } from './foreign.ts';
import { KINDS, type Routes } from './routes.ts';

/** `redirect` changes the arguments. Of two options with one name, the clients take the later. */
const CLIENTS = {
  postgres: {
    programs: ['psql', 'createdb', 'dropdb', 'createuser', 'dropuser', 'pg_isready', 'pg_dump', 'pg_restore'],
    redirect: (port: number) => `set -- "$@" --host=127.0.0.1 --port=${port}`,
  },
  mysql: {
    programs: ['mysql', 'mysqladmin', 'mysqldump', 'mariadb', 'mariadb-admin', 'mariadb-dump'],
    redirect: (port: number) => `set -- "$@" --protocol=tcp --host=127.0.0.1 --port=${port}`,
  },
  redis: {
    programs: ['redis-cli'],
    // The options end where the command begins.
    redirect: (port: number) => `
      isAddress=
      for word; do
        shift
        case $isAddress$word in -[hpsu]) isAddress=yes ;; *) [ "$isAddress" ] || set -- "$@" "$word"; isAddress= ;; esac
      done
      set -- -h 127.0.0.1 -p ${port} "$@"`,
  },
};

const CONTAINER_TOOLS = ['docker', 'docker-compose', 'podman', 'podman-compose'];

/**
 * @param option of Node, which loads splitbrain's script
 * @param env the variables that splitbrain sets for the command
 */
export function writeWrappers(
  directory: string,
  path: string,
  option: string,
  routes: Routes,
  env: NodeJS.ProcessEnv,
): void {
  const write = (name: string, preparation: string): void => {
    const program = findOnPath(name, path);
    if (program === undefined) return;
    const script = `#!/bin/sh\n${preparation}\nexec ${quoted(program)} "$@"\n`;
    writeFileSync(join(directory, name), script, { mode: 0o755 });
  };
  mkdirSync(directory);
  const addOption = `export NODE_OPTIONS=${quoted(option)}" $NODE_OPTIONS"`;
  write('node', `case $NODE_OPTIONS in *${quoted(option)}*) ;; *) ${addOption} ;; esac`);
  for (const name of CONTAINER_TOOLS) write(name, restoreAddresses(env, routes));
  for (const kind of KINDS) {
    const port = routes.servers[kind];
    const { programs, redirect } = CLIENTS[kind];
    if (port === undefined) {
      // The script may be about to drop a database of the user's own server.
      const error = `Error: ${suggestRemedy({ cause: 'no server', kind, address: '' })}.`;
      for (const name of programs) write(name, `echo ${quoted(error)} >&2; exit 1`);
      continue;
    }
    // A target may have a second server of this kind.
    const others = routes.ownPorts
      .filter((other) => !Object.values(routes.servers).includes(other))
      .map((other) => `*[!0-9]${other}[!0-9]*) ;;`);
    for (const name of programs)
      write(name, `case " $* $PGPORT " in ${others.join(' ')} *) ${redirect(port)} ;; esac`);
  }
}

/**
 * Compose takes a variable such as DB_PORT before its `.env`. It would replace the user's container with one on the
 * port of splitbrain's server, and fail to start that. A value that a script has set stays.
 */
function restoreAddresses(env: NodeJS.ProcessEnv, { ownPorts }: Routes): string {
  const lines = Object.entries(env).flatMap(([name, value = '']) => {
    const isAddress = value.includes('127.0.0.1') || ownPorts.includes(Number(value));
    if (!isAddress || !/^[a-z_]\w*$/i.test(name)) return [];
    const ofShell = process.env[name];
    const restore = ofShell === undefined ? `unset ${name}` : `${name}=${quoted(ofShell)}`;
    return `if [ "$${name}" = ${quoted(value)} ]; then ${restore}; fi`;
  });
  return lines.join('\n');
}
