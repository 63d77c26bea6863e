/**
 * Makes sure that tests under Turborepo or Nx really run, and load the preload script. Both tools replay cached output,
 * and Turborepo hides most environment variables from its tasks. `MONOREPO_VARIABLES` switches that off, and
 * `explainSkippedTasks` checks in the command's output whether that has worked.
 */
import { stripVTControlCharacters } from 'node:util';
import { formatList } from '../../../base/words.ts';

/**
 * These variables make the tools run one task at a time, with the full environment and without caches. The caches are
 * not written either, because a run with races must not stand in for the user's next run.
 */
export const MONOREPO_VARIABLES = {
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

/** Such as `api:test: cache hit, replaying logs 5ad0c2a1f7e3b649`. */
const TURBO_TASK_LINE = /^(?<name>\S+): cache (?<status>hit|miss|bypass)\b.* (?<hash>[\da-f]{16})$/gm;
/** Such as `> nx run api:test  [local cache]`. Some styles of output begin the line with a symbol for the result. */
const NX_TASK_LINE = /^\W*nx run (?<name>\S+:\S+)(?:.*\[(?<status>.*cache.*)\]|.*)$/gm;
/** The `status` of a replayed task: `hit` in Turborepo, and words such as `local cache` in Nx. */
const CACHED_STATUS = /hit|cache/;
/** Such as `Cached: 1 cached, 2 total`. It is the only sign of a cache hit if Turborepo prints no names of tasks. */
const TURBO_SUMMARY_WITH_HITS = /^ *Cached: +[1-9]\d* cached, \d+ total$/m;
/** Such as `api:test` or `web:e2e`. Other tasks, such as builds, need not load the script. */
const TEST_TASK_NAME = /:.*(?:test|spec|e2e|integration)/i;
/** How a package manager echoes a script that does nothing, such as `docs:test: > echo "no tests" && exit 0`. */
const PLACEHOLDER_SCRIPT_LINE = /^\S+ [>$] (?:echo [^&|;]*|true|exit 0)(?:(?:&&|;) exit 0)?$/;

interface Task {
  /** Such as `api:test`. */
  readonly name: string;
  /** How the preload script reports the task: by its hash in Turborepo, and by its name in Nx. */
  readonly id: string;
  readonly isCached: boolean;
}

/**
 * Returns the reasons why the verdict must be unknown: tasks that came from a cache, and test tasks that ran without
 * the preload script. The list is empty if there are no such tasks.
 *
 * @param loadedTaskIds the `Task.id` of each task in which a process has loaded the script
 */
export function explainSkippedTasks(output: string, loadedTaskIds: readonly string[]): string[] {
  const log = stripVTControlCharacters(output).replaceAll('\r', '');
  const tasks = parseTasks(log);
  const cachedNames = tasks.filter(({ isCached }) => isCached).map(({ name }) => name);
  if (cachedNames.length === 0 && TURBO_SUMMARY_WITH_HITS.test(log)) cachedNames.push('some tasks');
  const unloadedNames = tasks
    .filter(({ name, isCached }) => !isCached && TEST_TASK_NAME.test(name))
    .filter((task) => !hasLoadedScript(task, loadedTaskIds) && !isPlaceholder(task, log))
    .map(({ name }) => name);
  const reasons = [];
  if (cachedNames.length > 0)
    reasons.push(
      `The output of ${formatDistinct(cachedNames)} came from a cache, so those tests did not run. Switch the ` +
        "cache off in the tests' command, or run splitbrain in the package's own directory",
    );
  if (unloadedNames.length > 0)
    reasons.push(
      `No Node process of ${formatDistinct(unloadedNames)} has loaded splitbrain's script, so those tests were ` +
        "not raced. Let them keep NODE_OPTIONS, or leave them out with Turborepo's --filter or Nx's --exclude",
    );
  return reasons;
}

const formatDistinct = (names: readonly string[]): string => formatList([...new Set(names)]);

function parseTasks(log: string): Task[] {
  return [...log.matchAll(TURBO_TASK_LINE), ...log.matchAll(NX_TASK_LINE)].map(({ groups }) => {
    const { name, hash, status = '' } = groups as { name: string; hash?: string; status?: string };
    return { name, id: hash ?? name.replaceAll('"', ''), isCached: CACHED_STATUS.test(status) };
  });
}

/** Nx may print a configuration after a task's name, as in `api:test:ci`, while the script reports only `api:test`. */
function hasLoadedScript({ id }: Task, loadedTaskIds: readonly string[]): boolean {
  return loadedTaskIds.some((loadedId) => id === loadedId || id.startsWith(`${loadedId}:`));
}

/** Many packages without tests have a script such as `echo "no tests"`, which starts no Node process. */
function isPlaceholder({ name }: Task, log: string): boolean {
  const taskLines = log.split('\n').filter((line) => line.startsWith(`${name}: `));
  return taskLines.some((line) => PLACEHOLDER_SCRIPT_LINE.test(line));
}
