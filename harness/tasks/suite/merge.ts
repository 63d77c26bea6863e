/**
 * `splitbrain merge`: copies the runs and journals of shards into one store, and judges them together. The shards' own
 * directories stay as they are.
 */
import { constants, cpSync, existsSync, lstatSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { formatRepro } from '../../repro/run/repro.ts';
import { readStoredRepro } from '../../repro/run/run-repro.ts';
import { relativeTargetPath } from '../../run/checkout.ts';
import { isPath } from '../../run/target/reference.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { type Expected, joinAttempts } from '../../suite/attempts.ts';
import { resolveCommit } from '../../suite/git.ts';
import { type Journal, type Line, findJournals, readJournal, writeJournal } from '../../suite/journal.ts';
import { prepareOutDirectory } from '../../plan/values.ts';
import { createProgressPrinter } from '../pages/suite-page.ts';
import { type WrittenVerdict, clearVerdict, writeVerdict } from './verdict.ts';

export interface MergeOptions extends Pick<Expected, 'commit' | 'plan'> {
  readonly out: string;
  /** Problems of the shards that the caller knows of. Any problem makes the gate red. */
  readonly problems?: readonly string[];
  readonly notes?: readonly string[];
}

/** A missing directory counts as a shard without results, not as a usage error. */
export function mergeShards(directories: readonly string[], options: MergeOptions): Promise<WrittenVerdict> {
  const store = realpathSync(prepareOutDirectory(options.out));
  clearVerdict(store);
  const progress = createProgressPrinter();
  const { journals, unreadable } = readJournals(directories, progress);
  const expected = { plan: options.plan, commit: findExpectedCommit(options, journals) };
  const { judged, otherSuites } = joinAttempts(journals, expected);
  const inMergedStore = judged.map((journal, index) => {
    progress(`copying the runs of shard ${index + 1} of ${judged.length}`);
    return realpathSync(journal.store) === store ? journal : copyInto(store, journal);
  });
  const joined = joinAttempts([...inMergedStore, ...otherSuites.flat()], expected);
  const absent = directories
    .filter((path) => !existsSync(path))
    .map((path) => `There is no directory ${path}.`);
  const problems = [...joined.problems, ...unreadable, ...(options.problems ?? [])];
  const notes = [...absent, ...joined.notes, ...(options.notes ?? [])];
  return writeVerdict({ ...joined, problems, notes }, store, expected);
}

function readJournals(
  directories: readonly string[],
  progress: (line: string) => void,
): { readonly journals: Journal[]; readonly unreadable: string[] } {
  const files = [...new Set(directories.flatMap((path) => findJournals(resolve(path))))];
  const unreadable: string[] = [];
  const journals = files.flatMap((file, index) => {
    progress(`reading shard results file ${index + 1} of ${files.length}`);
    try {
      return readJournal(file);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      // An unreadable journal makes the gate red, because it may hold a violation.
      unreadable.push(`The results file of a shard cannot be read: ${error.message}.`);
      return [];
    }
  });
  return { journals, unreadable };
}

/** The commit that the shards must have tested; by default the project's HEAD. This rejects stale artefacts. */
function findExpectedCommit({ commit }: MergeOptions, journals: readonly Journal[]): string | undefined {
  if (commit !== undefined && !/^[\w./~^@{}-]+$/.test(commit))
    throw new UsageError(`--commit: expected the commit that the shards have tested, got "${commit}"`);
  if (commit !== undefined) return resolveCommit('.', commit) ?? commit;
  // HEAD is meaningful only if `merge` runs in the project that the shards have tested.
  const isProject = journals.some(
    ({ header: { config, checkout } }) => checkout && config && existsSync(config),
  );
  return isProject ? resolveCommit('.', 'HEAD') : undefined;
}

function copyInto(store: string, journal: Journal): Journal {
  const { header } = journal;
  const copies = new Map<string, string | undefined>();
  const copyOnce = (directory: string, target: string): string | undefined => {
    // Add a suffix, because two attempts that began the same run in the same second have the same directory name.
    const suffix = `-${header.id.slice(-8)}`;
    const name = directory.endsWith(suffix) ? directory : directory + suffix;
    if (!copies.has(name))
      copies.set(name, copyRun(join(journal.store, directory), join(store, name), target) ? name : undefined);
    return copies.get(name);
  };
  const lines = journal.lines.flatMap((line): Line | [] => {
    if (line.line === 'base' || line.directory === undefined) return line;
    const directory = copyOnce(line.directory, header.entries[line.entry].target);
    if (line.line !== 'kept') return { ...line, directory };
    return directory === undefined ? [] : { ...line, directory };
  });
  const copy = { store, header, lines, end: journal.end && { ...journal.end, lines: lines.length } };
  writeJournal(copy);
  return copy;
}

/** False if the shard has not delivered the run. A shard may come from elsewhere, so no link in it is followed. */
function copyRun(from: string, to: string, target: string): boolean {
  if (![dirname(from), from].every((path) => lstatSync(path, { throwIfNoEntry: false })?.isDirectory()))
    return false;
  const isFileOrDirectory = (path: string): boolean =>
    lstatSync(path).isDirectory() || lstatSync(path).isFile();
  cpSync(from, to, { recursive: true, mode: constants.COPYFILE_FICLONE, filter: isFileOrDirectory });
  const repro = isPath(target) ? readStoredRepro(to) : undefined;
  // A repro names its target by a path relative to itself, so the copy needs a new path.
  if (repro !== undefined) {
    const scenario = { ...repro.scenario, target: relativeTargetPath(to, resolve(target)) };
    writeRunFile(to, RUN_FILES.repro, formatRepro({ ...repro, scenario }));
  }
  return true;
}
