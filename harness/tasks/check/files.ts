/**
 * Finds what `splitbrain check` has to check: named files, standard input, run directories, and the histories in other
 * directories or behind patterns that the shell did not expand.
 *
 * A named file is always checked, or the user learns why not. In a directory, files without a history are only
 * counted, because logs, verdicts and notes lie beside histories everywhere. A run of Jepsen or Maelstrom keeps its
 * history several times: as EDN, as text, in its log, and once more for each key. Only one of these is checked.
 */
import { existsSync, type Dirent } from 'node:fs';
import { glob, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import type { FieldNames } from '../../history/formats/fields/vocabulary.ts';
import { tryStat } from '../../history/formats/input.ts';
import { holdsHistory, FORMAT_NAMES } from '../../history/formats/read.ts';
import { findWorkload } from './maelstrom-runs.ts';

export interface CheckJob {
  readonly path: string;
  /** A run is checked by its own checkers, a history by the check that the user chose. */
  readonly kind: 'history' | 'run';
  /** Size of the history; 0 if unknown. */
  readonly bytes: number;
}

/** All jobs, in the order of the command's arguments. */
export interface FoundJobs {
  readonly jobs: readonly CheckJob[];
  readonly skipped: number;
}

const PATTERN = /[*?[{]/;

/**
 * Finds what to check. `asRuns`: whether run directories are checked as runs; otherwise only their histories are.
 * Throws a UsageError for a directory or pattern without any history.
 */
export async function findJobs(
  paths: readonly string[],
  asRuns: boolean,
  fields?: FieldNames,
): Promise<FoundJobs> {
  const jobs: CheckJob[] = [];
  let skipped = 0;
  for (const path of paths) {
    const stats = await tryStat(path);
    if (!(stats?.isDirectory() ?? PATTERN.test(path))) {
      jobs.push({ path, kind: 'history', bytes: stats?.size ?? 0 });
      continue;
    }
    const before = { jobs: jobs.length, skipped };
    for await (const { isCertain, ...job } of stats === undefined ? expandPattern(path) : walk(path)) {
      if (isCertain || mayHoldHistory(job.path, fields))
        jobs.push(asRuns ? job : { ...job, kind: 'history' });
      else skipped++;
    }
    if (jobs.length > before.jobs) continue;
    const count = formatFileCount(skipped - before.skipped);
    throw new UsageError(
      `${path}: no history found (${count} looked at); expected one of ${FORMAT_NAMES.join(', ')}`,
    );
  }
  return { jobs, skipped };
}

/** `isCertain`: it is a run, so its content need not be sniffed. */
type Candidates = AsyncGenerator<CheckJob & { readonly isCertain: boolean }>;

async function* walk(directory: string): Candidates {
  const run = await findRun(directory);
  if (run !== undefined) {
    const parts = await Promise.all((run.parts ?? [run.file]).map(tryStat));
    const bytes = parts.reduce((sum, part) => sum + (part?.size ?? 0), 0);
    yield {
      path: directory,
      kind: run.recordedBy === 'splitbrain' ? 'run' : 'history',
      bytes,
      isCertain: true,
    };
    return;
  }
  for (const entry of await listDirectory(directory)) {
    const path = join(directory, entry.name);
    const stats = await tryStat(path);
    // Links to directories are not followed: store/latest leads to a run that is in the store anyway.
    if (entry.isDirectory()) yield* walk(path);
    else if (stats?.isFile() ?? entry.isFile())
      yield { path, kind: 'history', bytes: stats?.size ?? 0, isCertain: false };
  }
}

async function* expandPattern(pattern: string): Candidates {
  const matches: string[] = [];
  for await (const match of glob(pattern)) matches.push(match);
  for (const path of matches.sort()) {
    const stats = await tryStat(path);
    const isCertain = isJepsenTest(path);
    if (stats?.isDirectory() === true) yield* walk(path);
    else if (isCertain || stats?.isFile() === true)
      yield { path, kind: 'history', bytes: stats?.size ?? 0, isCertain };
  }
}

function mayHoldHistory(path: string, fields: FieldNames | undefined): boolean {
  // An unreadable file may be a history. Keep it as a job, so that the check reports the error.
  return attempt(() => holdsHistory(path, { fields })) ?? true;
}

/** The path of the history, if this is the directory of one of our runs. */
async function findOwnHistory(directory: string): Promise<string | undefined> {
  // The check of a plain file loads nothing of the store.
  const { isRunDirectory, RUN_FILES } = await import('../../store/directory.ts');
  return isRunDirectory(directory) ? join(directory, RUN_FILES.history) : undefined;
}

/** A history, and the program whose run recorded it, if that is known. */
export interface HistoryFile {
  readonly file: string;
  readonly recordedBy?: 'splitbrain' | 'jepsen' | 'etcd';
  /** The files of the clients, if each has its own. */
  readonly parts?: readonly string[];
}

/** Jepsen's binary files with a whole test. */
const JEPSEN_TESTS = ['test.jepsen', 'test.fressian'];
const JEPSEN_SIGNS = [...JEPSEN_TESTS, 'results.edn', 'jepsen.log'];
/** The copies of a history in a run of Jepsen, the most complete first. */
const JEPSEN_HISTORIES = ['history.edn', 'history.edn.gz', 'history.txt', 'history.txt.gz'];

const isJepsenTest = (path: string): boolean => JEPSEN_TESTS.includes(basename(path));

/** The history of the run in this directory. Undefined if the directory is no run. */
async function findRun(directory: string): Promise<HistoryFile | undefined> {
  const own = await findOwnHistory(directory);
  if (own !== undefined) return { file: own, recordedBy: 'splitbrain' };
  const names = (await listDirectory(directory)).map(({ name }) => name);
  const copies = JEPSEN_HISTORIES.filter((name) => names.includes(name));
  const isJepsens =
    JEPSEN_SIGNS.some((name) => names.includes(name)) ||
    (copies.length === names.length && (copies.length > 1 || findWorkload(directory) !== undefined));
  if (isJepsens && copies.length > 0) return { file: join(directory, copies[0]), recordedBy: 'jepsen' };
  const parts = names
    .filter((name) => /^client-\d+$/.test(name))
    .map((name) => join(directory, name, 'operations.json'))
    .filter(existsSync);
  if (parts.length === 0) return undefined;
  return { file: `${join(directory, 'client-*', 'operations.json')} (joined)`, recordedBy: 'etcd', parts };
}

/** The file that a job's path stands for. Throws a UsageError if the path is a run without one such file. */
export async function locateHistory(path: string): Promise<HistoryFile> {
  const found = await tryStat(path);
  if (found?.isDirectory() === true) return (await findRun(path)) ?? { file: join(path, 'history.jsonl') };
  if (found !== undefined && isJepsenTest(path)) {
    const run = await findRun(dirname(path));
    if (run?.recordedBy === 'jepsen') return run;
    throw new UsageError(
      `${path}: Jepsen's binary format cannot be read; expected the history.edn or history.txt of that run next to it`,
    );
  }
  const isOwn = basename(path).startsWith('history.') && (await findOwnHistory(dirname(path))) === join(path);
  return { file: path, ...(isOwn && { recordedBy: 'splitbrain' }) };
}

/** `1 file`, `12 files`. */
export function formatFileCount(count: number): string {
  return `${count} ${count === 1 ? 'file' : 'files'}`;
}

async function listDirectory(directory: string): Promise<Dirent[]> {
  try {
    const entries = await readdir(directory, { withFileTypes: true });
    return entries.filter(({ name }) => !name.startsWith('.')).sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch (error) {
    throw new UsageError(`cannot read the directory ${directory}: ${messageOf(error)}`, { cause: error });
  }
}
