/**
 * Turborepo and Nx replay the output of a package that has not changed, and Turborepo hides
 * most variables from its tasks. The variables here switch that off, and the log shows whether they have worked.
 */
import { stripVTControlCharacters } from 'node:util';
import { formatList } from '../../../base/words.ts';

/** Caches are not written either, because a run with copies must not stand in for the user's next run. */
export const UNCACHED = {
  TURBO_CACHE: 'local:,remote:',
  TURBO_ENV_MODE: 'loose',
  TURBO_CONCURRENCY: '1',
  NX_SKIP_NX_CACHE: 'true',
  NX_SKIP_REMOTE_CACHE: 'true',
  NX_NO_CLOUD: 'true',
  NX_DAEMON: 'false',
  NX_BATCH_MODE: 'false',
  NX_PARALLEL: '1',
  NX_TUI: 'false',
};

/** `api:test: cache hit, replaying logs 5ad0c2a1f7e3b649`. */
const TURBO_TASK = /^(?<name>\S+): cache (?<status>hit|miss|bypass)\b.* (?<key>[\da-f]{16})$/gm;
/** `> nx run api:test  [local cache]`, after a mark of its result in some styles of output. */
const NX_TASK = /^\W*nx run (?<name>\S+:\S+)(?:.*\[(?<status>.*cache.*)\]|.*)$/gm;
/** All that Turborepo prints if the names are switched off. */
const TURBO_SUMMARY = /^ *Cached: +[1-9]\d* cached, \d+ total$/m;
const TEST_TASK = /:.*(?:test|spec|e2e|integration)/i;

/** @param loaded the hashes of Turborepo's tasks, and the names of Nx's tasks, in which the script was loaded */
export function explainSkippedTasks(output: string, loaded: readonly string[]): string[] {
  const log = stripVTControlCharacters(output).replaceAll('\r', '');
  const tasks = [...log.matchAll(TURBO_TASK), ...log.matchAll(NX_TASK)].map(({ groups }) => {
    const { name, key = name, status = '' } = groups as { name: string; key?: string; status?: string };
    return { name, key: key.replaceAll('"', ''), isCached: /hit|cache/.test(status) };
  });
  const cached = tasks.filter(({ isCached }) => isCached).map(({ name }) => name);
  if (cached.length === 0 && TURBO_SUMMARY.test(log)) cached.push('some tasks');
  const unseen = tasks
    .filter(({ name, isCached }) => !isCached && TEST_TASK.test(name))
    // An Nx task may have a configuration after its name.
    .filter(({ key }) => !loaded.some((task) => `${key}:`.startsWith(`${task}:`)))
    .filter(({ name }) => !isPlaceholder(name, log))
    .map(({ name }) => name);
  const reasons = [];
  if (cached.length > 0)
    reasons.push(
      `The output of ${formatList([...new Set(cached)])} came from a cache, so those tests did not run. Switch the ` +
        "cache off in the tests' command, or run splitbrain in the package's own directory",
    );
  if (unseen.length > 0)
    reasons.push(
      `No Node process of ${formatList([...new Set(unseen)])} has loaded splitbrain's script, so those tests were ` +
        "not raced. Let them keep NODE_OPTIONS, or leave them out with Turborepo's --filter or Nx's --exclude",
    );
  return reasons;
}

/** Many packages without tests have a script such as `echo "no tests"`, which their package manager prints. */
function isPlaceholder(task: string, log: string): boolean {
  const lines = log.split('\n').filter((line) => line.startsWith(`${task}: `));
  return lines.some((line) => /^\S+ [>$] (?:echo [^&|;]*|true|exit 0)(?:(?:&&|;) exit 0)?$/.test(line));
}
