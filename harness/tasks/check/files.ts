/**
 * Finds what `splitbrain check` has to check: named files, standard input, and the histories in directories or behind
 * glob patterns. A named file is always checked. In a directory, files without a history are skipped, because logs and
 * notes often lie beside histories. A Jepsen run has several copies of its history, and only one is checked.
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

export interface FoundJobs {
  readonly jobs: readonly CheckJob[];
  readonly skipped: number;
}

const GLOB_CHARACTERS = /[*?[{]/;

/**
 * Returns the jobs in the order of the paths. Without `asRuns`, only the history of a run directory is checked. Throws
 * a UsageError for a directory or pattern without any history.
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
    const isPattern = stats === undefined && GLOB_CHARACTERS.test(path);
    if (!isPattern && stats?.isDirectory() !== true) {
      jobs.push({ path, kind: 'history', bytes: stats?.size ?? 0 });
      continue;
    }
    const candidates = await Array.fromAsync(isPattern ? expandPattern(path) : walk(path));
    const histories = candidates.filter((job) => job.isRecognized || mayHoldHistory(job.path, fields));
    if (histories.length === 0) {
      const count = formatFileCount(candidates.length);
      throw new UsageError(
        `${path}: no history found (${count} looked at); expected one of ${FORMAT_NAMES.join(', ')}`,
      );
    }
    for (const job of histories)
      jobs.push({ path: job.path, kind: asRuns ? job.kind : 'history', bytes: job.bytes });
    skipped += candidates.length - histories.length;
  }
  return { jobs, skipped };
}

/** `isRecognized` marks a run, which is known to have a history without a look at its content. */
type Candidates = AsyncGenerator<CheckJob & { readonly isRecognized: boolean }>;

async function* walk(directory: string): Candidates {
  const run = await findRun(directory);
  if (run !== undefined) {
    const parts = await Promise.all((run.parts ?? [run.file]).map(tryStat));
    const bytes = parts.reduce((sum, part) => sum + (part?.size ?? 0), 0);
    const kind = run.recordedBy === 'splitbrain' ? 'run' : 'history';
    yield { path: directory, kind, bytes, isRecognized: true };
    return;
  }
  for (const entry of await listDirectory(directory)) {
    const path = join(directory, entry.name);
    const stats = await tryStat(path);
    // Links to directories are not followed: store/latest leads to a run that is in the store anyway.
    if (entry.isDirectory()) yield* walk(path);
    else if (stats?.isFile() ?? entry.isFile())
      yield { path, kind: 'history', bytes: stats?.size ?? 0, isRecognized: false };
  }
}

async function* expandPattern(pattern: string): Candidates {
  const matches = await Array.fromAsync(glob(pattern));
  for (const path of matches.sort()) {
    const stats = await tryStat(path);
    const isRecognized = isJepsenTest(path);
    if (stats?.isDirectory() === true) yield* walk(path);
    else if (isRecognized || stats?.isFile() === true)
      yield { path, kind: 'history', bytes: stats?.size ?? 0, isRecognized };
  }
}

function mayHoldHistory(path: string, fields: FieldNames | undefined): boolean {
  // An unreadable file may be a history. Keep it as a job, so that the check reports the error.
  return attempt(() => holdsHistory(path, { fields })) ?? true;
}

async function findOwnHistory(directory: string): Promise<string | undefined> {
  // Imported late, so that the check of a plain file does not load the store's modules.
  const { isRunDirectory, RUN_FILES } = await import('../../store/directory.ts');
  return isRunDirectory(directory) ? join(directory, RUN_FILES.history) : undefined;
}

export interface HistoryFile {
  readonly file: string;
  readonly recordedBy?: 'splitbrain' | 'jepsen' | 'etcd';
  /** The files of the clients, if each has its own. */
  readonly parts?: readonly string[];
}

/** Jepsen's binary files with a whole test. */
const JEPSEN_TESTS = ['test.jepsen', 'test.fressian'];
const JEPSEN_MARKER_FILES = [...JEPSEN_TESTS, 'results.edn', 'jepsen.log'];
/** The copies of a history in a run of Jepsen, the most complete first. */
const JEPSEN_HISTORIES = ['history.edn', 'history.edn.gz', 'history.txt', 'history.txt.gz'];

const isJepsenTest = (path: string): boolean => JEPSEN_TESTS.includes(basename(path));

/** Undefined if the directory is not a run of splitbrain, Jepsen or etcd. */
async function findRun(directory: string): Promise<HistoryFile | undefined> {
  const ownHistory = await findOwnHistory(directory);
  if (ownHistory !== undefined) return { file: ownHistory, recordedBy: 'splitbrain' };
  const names = (await listDirectory(directory)).map(({ name }) => name);
  const copies = JEPSEN_HISTORIES.filter((name) => names.includes(name));
  const hasMarkerFile = JEPSEN_MARKER_FILES.some((name) => names.includes(name));
  // People often keep only the histories of a run. A single history is a run only if its path names a workload.
  const hasOnlyHistories = copies.length === names.length;
  const isJepsenRun =
    hasMarkerFile || (hasOnlyHistories && (copies.length > 1 || findWorkload(directory) !== undefined));
  if (isJepsenRun && copies.length > 0) return { file: join(directory, copies[0]), recordedBy: 'jepsen' };
  // A report of etcd's robustness tests has a file for each client. `file` is then only a name for messages.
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
  const isOwnHistory =
    basename(path).startsWith('history.') && (await findOwnHistory(dirname(path))) === join(path);
  return { file: path, ...(isOwnHistory && { recordedBy: 'splitbrain' }) };
}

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
