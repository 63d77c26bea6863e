/**
 * Small scripts at the front of PATH, for what a shell script of the project does between two Node processes. It may
 * replace NODE_OPTIONS, and it may give an address to a client such as `dropdb`, or start containers.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { moduleBeside } from '../base/module-url.ts';
import { quoted } from '../base/shell.ts';
import { findOnPath } from '../platform/executable.ts';
import { suggestRemedy } from './foreign.ts';
import { KINDS, REDIRECTIONS } from './kinds.ts';
import { ALL_WRAPPERS, type LaunchSettings, SETTINGS_FILE, linkWrappers } from './programs/launch.ts';
import type { Routes } from './routes.ts';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './programs/wrapper-main'));
/** In a script of Yarn, `yarn` starts Node by its full path. */
const NODE_PROGRAMS = ['node', 'yarn'];
const CONTAINER_TOOLS = ['docker', 'docker-compose', 'podman', 'podman-compose'];

/**
 * @param directory must lie beside splitbrain's script
 * @param option the option of Node that preloads that script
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
    const lines = [
      '#!/bin/sh',
      writeProgramLookup(name, directory, path),
      preparation,
      'exec "$splitbrain_program" "$@"',
    ];
    writeFileSync(join(directory, ALL_WRAPPERS, name), `${lines.join('\n')}\n`, { mode: 0o755 });
  };
  mkdirSync(join(directory, ALL_WRAPPERS), { recursive: true });
  const settingsFile = join(dirname(directory), SETTINGS_FILE);
  writeFileSync(
    settingsFile,
    JSON.stringify({ wrappers: directory, option, routes } satisfies LaunchSettings),
  );
  const rewrite = (kind: string): string => {
    const command = [process.execPath, '--no-warnings', MAIN, settingsFile, kind].map(quoted).join(' ');
    const call = `NODE_OPTIONS= ${command} "$splitbrain_program" "$NODE_OPTIONS" "$@" </dev/null`;
    return `splitbrain_changes=$(${call}) || exit\neval "$splitbrain_changes"`;
  };
  const addOption = `export NODE_OPTIONS=${quoted(option)}" $NODE_OPTIONS"`;
  for (const name of NODE_PROGRAMS)
    write(name, `case $NODE_OPTIONS in *${quoted(option)}*) ;; *) ${addOption} ;; esac`);
  write('env', rewrite('env'));
  for (const name of CONTAINER_TOOLS) write(name, restoreAddresses(env, routes));
  for (const kind of KINDS) {
    // The script may be about to drop a database of the user's own server.
    const error = `Error: ${suggestRemedy({ cause: 'no server', kind, address: '' })}.`;
    const preparation =
      routes.servers[kind] === undefined ? `echo ${quoted(error)} >&2; exit 1` : rewrite(kind);
    for (const name of REDIRECTIONS[kind].clients?.names ?? []) write(name, preparation);
  }
  linkWrappers(directory, path);
}

/**
 * Returns shell code that finds the real program on PATH, behind the wrappers. The project may have put another version
 * on PATH, or may call the wrapper with an empty PATH. `command -v` would also find an exported function.
 */
function writeProgramLookup(name: string, wrappers: string, path: string): string {
  const fallback = findOnPath(name, path) ?? join(wrappers, 'missing', name);
  return `splitbrain_program=$(
  IFS=:; set -f
  for directory in \${PATH##*${quoted(wrappers)}}; do
    file=$directory/${name}
    if [ -f "$file" ] && [ -x "$file" ]; then printf %s "$file"; exit; fi
  done
  printf %s ${quoted(fallback)}
)`;
}

/**
 * Compose takes a variable such as DB_PORT before its `.env`. It would replace the user's container with one on the
 * port of splitbrain's server, and fail to start that. A value that a script has set stays.
 */
function restoreAddresses(env: NodeJS.ProcessEnv, { ownPorts }: Routes): string {
  const lines = Object.entries(env).flatMap(([name, value = '']) => {
    const isAddress = value.includes('127.0.0.1') || ownPorts.includes(Number(value));
    if (!isAddress || !/^[a-z_]\w*$/i.test(name)) return [];
    const shellValue = process.env[name];
    const restore = shellValue === undefined ? `unset ${name}` : `${name}=${quoted(shellValue)}`;
    return `if [ "$${name}" = ${quoted(value)} ]; then ${restore}; fi`;
  });
  return lines.join('\n');
}
