/** Finds out which script the current process or thread runs, and which test file it stands for. */
import fs from 'node:fs';
import { basename } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { attempt } from '../../../../../base/attempt.ts';
import { FIRST_ARGUMENT_INDEX } from './options.ts';

// Saved at load time, because the tests may mock these later.
const { readlinkSync, realpathSync } = fs;

/** Such as `a.js`, `a.mts` or `a.tsx`. */
const SCRIPT_EXTENSION = /\.[cm]?[jt]sx?$/;

/** Returns the real path of the script that this process runs, or an empty string if it has none. */
export const findMainScript = (): string => attempt(() => realpathSync(process.argv[1])) ?? '';

/** On Linux, a thread has its own id, which `kill` accepts. Elsewhere, a thread counts as its process. */
export function findProcessOrThreadId(): number {
  if (isMainThread) return process.pid;
  const threadDirectory = attempt(() => readlinkSync('/proc/thread-self'));
  return threadDirectory === undefined ? process.pid : Number(basename(threadDirectory));
}

/** One worker of a Vitest without a hook may run several files. Vitest keeps the current one in a private global. */
export function findVitestFile(): string | undefined {
  return (Object(Reflect.get(globalThis, '__vitest_worker__')) as { filepath?: string }).filepath;
}

/**
 * Guesses this process's test file: its main script, or if that belongs to a package, the last script among its
 * arguments. A counter would not do as a name, because parallel processes start in another order in each run.
 */
export function guessTestFile(): string {
  const mainScript = findMainScript();
  if (!mainScript.includes('/node_modules/')) return mainScript;
  const script = process.argv.slice(FIRST_ARGUMENT_INDEX).findLast((word) => SCRIPT_EXTENSION.test(word));
  return attempt(() => realpathSync(script ?? mainScript)) ?? mainScript;
}
