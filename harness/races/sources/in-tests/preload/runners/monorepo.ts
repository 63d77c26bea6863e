/** Keeps a script's own flags and variables from undoing `UNCACHED`, and tells which tasks have run. */
import { createRequire } from 'node:module';
import { UNCACHED } from '../../monorepo.ts';
import { addEvent } from '../../protocol.ts';
import { replaceOptions } from './options.ts';

const PACKAGE_MANAGER = /\/(?:npm-cli|npx-cli|pnpm|pnpx|yarn(?:pkg|-[\d.]+)?|corepack)(?:\.[cm]?js)?$/;
const NX_OPTIONS = /^--(?:parallel|max-?parallel|batch)(?:=|$)/i;
const TURBO_OPTIONS =
  /^--(?:(?:no-)?cache|force|remote-.*only|env-mode|concurrency|parallel|output-logs|log-(?:prefix|order))(?:=|$)/;
const TURBO_VALUE =
  /^(?:\d+%?|true|false|loose|strict|auto|none|full|\w+-only|task|stream|grouped|(?:local|remote):.*)$/;
/** Any other first word is `run`, or a task. */
const TURBO_COMMAND =
  /^(?:bin|boundaries|daemon|gen|generate|info|(?:un)?link|log(?:in|out)|ls|prune|query|telemetry|watch|--version)$/;

export function hookMonorepo(directory: string, main: string): void {
  const { TURBO_HASH: hash, NX_TASK_TARGET_PROJECT: project, NX_TASK_TARGET_TARGET: target } = process.env;
  // A package manager loads this script also for tests that never do.
  if (!PACKAGE_MANAGER.test(main))
    for (const task of [hash, project && `${project}:${target}`]) if (task) addEvent(directory, 'task', task);
  if (/\/nx\/(?:dist\/)?bin\/nx\.js$/.test(main)) {
    Object.assign(process.env, UNCACHED);
    replaceOptions(NX_OPTIONS, []);
  } else if (main.endsWith('/turbo/bin/turbo')) prepareTurbo(main);
}

function prepareTurbo(main: string): void {
  if (TURBO_COMMAND.test(process.argv.at(2) ?? '--version')) return;
  const { version } = createRequire(main)('../package.json') as { version: string };
  const [major, minor] = version.split('.').map(Number);
  const isAtLeast = (first: number, second: number): boolean => (major - first || minor - second) >= 0;
  for (const name of ['CACHE', 'FORCE', 'REMOTE_ONLY', 'REMOTE_CACHE_READ_ONLY'])
    Reflect.deleteProperty(process.env, `TURBO_${name}`);
  const added = [
    ...(isAtLeast(2, 3) ? [`--cache=${UNCACHED.TURBO_CACHE}`] : ['--no-cache', '--force=true']),
    ...(isAtLeast(1, 10) ? ['--env-mode=loose'] : []),
    // These keep the line with each task's name and hash in the log.
    ...(isAtLeast(1, 11) ? ['--log-prefix=task', '--log-order=stream'] : []),
    '--output-logs=full',
    '--concurrency=1',
  ];
  replaceOptions(TURBO_OPTIONS, added, TURBO_VALUE);
}
