/**
 * What each program of the project must inherit: the option that loads splitbrain's script into Node, and the wrappers
 * at the front of PATH. A parent may give its child other variables, and Yarn puts its own `node` in front.
 */
import { readdirSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { Call } from '../../databases/redirection.ts';
import { findOnPath } from '../../platform/executable.ts';
import type { Routes } from '../routes.ts';

/** Has the `LaunchSettings`. It lies beside the preloaded script and the directory of the wrappers. */
export const SETTINGS_FILE = '.splitbrain-launch.json';
/** The subdirectory with all wrappers. A wrapper is linked into the parent directory once its program is found. */
export const ALL_WRAPPERS = '.all';
/** Where programs are found without PATH. */
const DEFAULT_PATH = '/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin';

export interface LaunchSettings {
  readonly wrappers: string;
  /** The option in NODE_OPTIONS that preloads splitbrain's script. */
  readonly option: string;
  readonly routes: Routes;
}

/** A script may ask whether a program exists, so a wrapper appears only once its program has been on a PATH. */
export function linkWrappers(wrappers: string, path: string): void {
  const linked = attempt(() => readdirSync(wrappers)) ?? [];
  for (const name of attempt(() => readdirSync(join(wrappers, ALL_WRAPPERS))) ?? [])
    if (!linked.includes(name) && findOnPath(name, path) !== undefined)
      attempt(() => symlinkSync(join(ALL_WRAPPERS, name), join(wrappers, name)));
}

/** The directories for which this process has linked the wrappers. */
const searched = new Set<string>();

/** Returns the variables to add to the child's. They include each `SPLITBRAIN_` variable that the child lacks. */
export function prepareChild(
  child: Call['env'],
  parent: Call['env'],
  { wrappers, option }: LaunchSettings,
): Record<string, string> {
  const { NODE_OPTIONS: options = '', PATH: path = DEFAULT_PATH } = child;
  const directories = path.split(delimiter).filter((directory) => directory !== wrappers);
  const added = directories.filter((directory) => !searched.has(directory));
  if (added.length > 0) linkWrappers(wrappers, added.join(delimiter));
  for (const directory of added) searched.add(directory);
  const lost = Object.entries(parent).filter(
    ([name]) => name.startsWith('SPLITBRAIN_') && child[name] === undefined,
  );
  return {
    ...(Object.fromEntries(lost) as Record<string, string>),
    NODE_OPTIONS: options.includes(option) ? options : `${option} ${options}`.trim(),
    PATH: [wrappers, ...directories].join(delimiter),
  };
}

/** Adds those variables to a call of `env`, which could remove them, as in `env -i node reset.js`. */
export function rewriteEnv({ args, env }: Call, settings: LaunchSettings): Call {
  let child = { ...env };
  for (let at = 0; at < args.length; at++) {
    const word = args[at];
    const removal = /^(?:-i?u|--unset=?)(.*)$/.exec(word);
    const assignment = /^([^-][^=]*)=(.*)$/s.exec(word);
    if (/^(?:-$|-i|--ignore-env)/.test(word)) child = {};
    // The command is inside this option's value.
    if (/^(?:-[iv]*S|--split)/.test(word)) break;
    if (removal) {
      // The name is attached to the option, or is the next word.
      const name = removal[1] || args[++at];
      child[name] = undefined;
    } else if (assignment) child[assignment[1]] = assignment[2];
    else if (/^(?:-i?[aCP]|--chdir|--argv0)$/.test(word)) at++;
    else if (!word.startsWith('-')) {
      const added = Object.entries(prepareChild(child, env, settings)).map((entry) => entry.join('='));
      return { args: [...args.slice(0, at), ...added, ...args.slice(at)], env };
    }
  }
  return { args, env };
}
