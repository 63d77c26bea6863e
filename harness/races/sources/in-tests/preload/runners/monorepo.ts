/**
 * Inside Turborepo or Nx, removes the flags and variables with which a project's scripts could override
 * `MONOREPO_VARIABLES`. Inside one of their tasks, tells the harness that the task has loaded the preload script.
 */
import { createRequire } from 'node:module';
import { MONOREPO_VARIABLES } from '../../monorepo.ts';
import { addEvent } from '../../shared-files.ts';
import { FIRST_ARGUMENT_INDEX, replaceOptions } from './options.ts';

/** Such as `…/npm-cli.js`, `…/pnpm.cjs` or `…/yarn-4.5.0.cjs`. */
const PACKAGE_MANAGER_SCRIPT = /\/(?:npm-cli|npx-cli|pnpm|pnpx|yarn(?:pkg|-[\d.]+)?|corepack)(?:\.[cm]?js)?$/;
const NX_SCRIPT = /\/nx\/(?:dist\/)?bin\/nx\.js$/;
/** The options with which Nx would run several tasks at once. */
const NX_REMOVED_OPTION = /^--(?:parallel|max-?parallel|batch)(?:=|$)/i;
/** Turborepo's options for caching, the environment, concurrency and the format of the log. */
const TURBO_REMOVED_OPTION =
  /^--(?:(?:no-)?cache|force|remote-.*only|env-mode|concurrency|parallel|output-logs|log-(?:prefix|order))(?:=|$)/;
/** The values that can follow those options as a separate word, as in `--env-mode strict`. */
const TURBO_OPTION_VALUE =
  /^(?:\d+%?|true|false|loose|strict|auto|none|full|\w+-only|task|stream|grouped|(?:local|remote):.*)$/;
/** Turborepo's commands whose options stay as they are. Any other first argument is `run`, or the name of a task. */
const TURBO_OTHER_COMMAND =
  /^(?:bin|boundaries|daemon|gen|generate|info|(?:un)?link|log(?:in|out)|ls|prune|query|telemetry|watch|--version)$/;
/** Turborepo's variables about caching, whose job the added options take over. */
const TURBO_REMOVED_VARIABLES = [
  'TURBO_CACHE',
  'TURBO_FORCE',
  'TURBO_REMOTE_ONLY',
  'TURBO_REMOTE_CACHE_READ_ONLY',
];

export function hookMonorepo(directory: string, mainScript: string): void {
  // A task's package manager loads this script even if the tests that it starts never do, so it proves nothing.
  if (!PACKAGE_MANAGER_SCRIPT.test(mainScript)) reportTask(directory);
  if (NX_SCRIPT.test(mainScript)) {
    Object.assign(process.env, MONOREPO_VARIABLES);
    replaceOptions(NX_REMOVED_OPTION, []);
  } else if (mainScript.endsWith('/turbo/bin/turbo')) prepareTurbo(mainScript);
}

/** Both tools name the current task in the environment of its processes. */
function reportTask(directory: string): void {
  const {
    TURBO_HASH: turboHash,
    NX_TASK_TARGET_PROJECT: project,
    NX_TASK_TARGET_TARGET: target,
  } = process.env;
  if (turboHash) addEvent(directory, 'task', turboHash);
  if (project) addEvent(directory, 'task', `${project}:${target}`);
}

function prepareTurbo(mainScript: string): void {
  const command = process.argv.at(FIRST_ARGUMENT_INDEX);
  if (command === undefined || TURBO_OTHER_COMMAND.test(command)) return;
  const { version } = createRequire(mainScript)('../package.json') as { version: string };
  for (const name of TURBO_REMOVED_VARIABLES) Reflect.deleteProperty(process.env, name);
  replaceOptions(TURBO_REMOVED_OPTION, listTurboOptions(version), TURBO_OPTION_VALUE);
}

/** Returns the options to add, as far as this version of Turborepo has them. */
function listTurboOptions(version: string): string[] {
  const [major, minor] = version.split('.').map(Number);
  const isAtLeast = (wantedMajor: number, wantedMinor: number): boolean =>
    major === wantedMajor ? minor >= wantedMinor : major > wantedMajor;
  const options = isAtLeast(2, 3)
    ? [`--cache=${MONOREPO_VARIABLES.TURBO_CACHE}`]
    : ['--no-cache', '--force=true'];
  if (isAtLeast(1, 10)) options.push('--env-mode=loose');
  // These options keep the line with each task's name and hash in the log, where the harness looks for it.
  if (isAtLeast(1, 11)) options.push('--log-prefix=task', '--log-order=stream');
  return [...options, '--output-logs=full', '--concurrency=1'];
}
