/** Gets a wrapper's call (wrappers.ts), and prints the shell's commands that change its arguments and variables. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { quoted } from '../../base/shell.ts';
import { type Call, type LaunchSettings, rewriteEnv } from './launch.ts';
import { rewriteMysql } from './mysql.ts';
import { rewritePostgres } from './postgres.ts';
import { rewriteRedis } from './redis.ts';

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

const REWRITES: Record<string, () => Call> = {
  postgres: () => rewritePostgres(basename(file), call, choosePort),
  mysql: () => rewriteMysql(file, call, choosePort),
  redis: () => rewriteRedis(call, choosePort),
  env: () => rewriteEnv(call, settings),
};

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
  process.stdout.write(formatChanges(REWRITES[kind]()));
} catch (error) {
  process.stderr.write(`${String(error)}.\n`);
  process.exitCode = 1;
}
