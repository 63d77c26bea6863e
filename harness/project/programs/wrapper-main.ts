/** Gets a wrapper's call (wrappers.ts), and prints the shell's commands that change its arguments and variables. */
import { readFileSync } from 'node:fs';
import { quoted } from '../../base/shell.ts';
import type { Call } from '../../databases/redirection.ts';
import { REDIRECTIONS, isDatabase } from '../kinds.ts';
import { type LaunchSettings, rewriteEnv } from './launch.ts';

const [settingsFile, kind, file, NODE_OPTIONS, ...args] = process.argv.slice(2);
const settings = JSON.parse(readFileSync(settingsFile, 'utf8')) as LaunchSettings;
const call: Call = { args, env: { ...process.env, NODE_OPTIONS } };

/** A target may have a second server of this kind. */
function choosePort(given: string | undefined): number {
  const { servers, ownPorts } = settings.routes;
  const port = Number(given);
  const isSecond = ownPorts.includes(port) && !Object.values(servers).includes(port);
  return isSecond ? port : Number(Reflect.get(servers, kind));
}

/** The only wrapped program that is not the client of a database is `env`. */
function rewriteCall(): Call {
  const clients = isDatabase(kind) ? REDIRECTIONS[kind].clients : undefined;
  return clients === undefined ? rewriteEnv(call, settings) : clients.redirect(file, call, choosePort);
}

function formatChanges(changed: Call): string {
  const variables = Object.entries(changed.env)
    .filter(([name, value]) => value !== call.env[name])
    .map(([name, value]) =>
      value === undefined ? `unset ${quoted(name)}` : `export ${name}=${quoted(value)}`,
    );
  // The shell keeps an unchanged word, which need not be UTF-8.
  const words = changed.args.map((word) =>
    args.includes(word) ? `"\${${args.indexOf(word) + 1}}"` : quoted(word),
  );
  return [...variables, `set -- ${words.join(' ')}`].join('\n');
}

try {
  process.stdout.write(formatChanges(rewriteCall()));
} catch (error) {
  process.stderr.write(`${String(error)}.\n`);
  process.exitCode = 1;
}
