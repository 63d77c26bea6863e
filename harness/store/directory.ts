/**
 * Run directories: `store/<target>/<time>-<seed>/`. A `latest` link beside them and one in the store point to the
 * newest run. The directory holds everything that a run leaves behind, and is readable even if the run was killed.
 */
import { existsSync, mkdirSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { explainWriteFailure, writeRunFile } from '../base/files/run-file.ts';

export const RUN_FILES = {
  plan: 'test.json',
  history: 'history.jsonl',
  results: 'results.json',
  faults: 'faults.json',
  trace: 'trace.jsonl',
  exchanges: 'exchanges.jsonl',
  log: 'harness.log',
  repro: 'repro.json',
  /** The directory of the shrunk run, which has no reports. */
  shrunk: 'shrunk',
  violated: 'violated.jsonl',
  running: 'running.jsonl',
  reserve: '.reserve',
} as const;

/**
 * The mode of a store and of each run, because a node's data may hold secrets. A store that exists already keeps its
 * mode: `--out` may name any directory of the user.
 */
export const OWNER_ONLY = 0o700;

/** The data directories of the nodes in a store, as a pattern for the uploads of CI services. */
export const NODE_DATA_PATTERN = '**/nodes/*/data/**';

/**
 * Makes a directory and its missing parents. Does nothing if the directory exists. Makes one level at a time, because
 * Node's `recursive` option loops for ever where directories cannot be made, such as under /proc.
 *
 * @param mode of the directory itself, and not of its parents
 */
export function makeDirectory(path: string, mode?: number): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return;
  const parent = dirname(path);
  if (parent !== path && !existsSync(parent)) makeDirectory(parent);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another run may have made it in the meantime.
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) throw error;
  }
}

/** Makes the directory of a run and returns its absolute path. Adds a number if the name is taken. */
export function createRunDirectory(store: string, target: string, started: Date, seed: string): string {
  const stamp = started
    .toISOString()
    .replaceAll(/[-:]/g, '')
    .replace(/\.\d+Z$/, 'Z');
  const toFileName = (text: string): string => text.replaceAll(/[^\w.-]/g, '_').slice(0, 60);
  const base = resolve(store, toFileName(target), `${stamp}-${toFileName(seed)}`);
  try {
    makeDirectory(resolve(store), OWNER_ONLY);
    makeDirectory(dirname(base));
    for (let attempt = 1; ; attempt++) {
      const path = attempt === 1 ? base : `${base}-${attempt}`;
      try {
        mkdirSync(path, { mode: OWNER_ONLY });
        return path;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      }
    }
  } catch (error) {
    throw explainWriteFailure('create the run directory', base, error);
  }
}

export function linkLatest(store: string, directory: string): void {
  for (const link of [join(dirname(directory), 'latest'), resolve(store, 'latest')]) {
    // Renaming a new link over the old one keeps the link valid at all times, even if several runs end together.
    const newLink = `${link}.${basename(directory)}.${process.pid}`;
    try {
      rmSync(newLink, { force: true });
      symlinkSync(relative(dirname(link), directory), newLink);
      renameSync(newLink, link);
    } catch {
      // The links are only a convenience, and some file systems have none.
    }
  }
}

export function discardDisks(directory: string, nodes: readonly string[]): void {
  for (const node of nodes) rmSync(join(directory, 'nodes', node, 'data'), { recursive: true, force: true });
}

export function writeRunJson(directory: string, name: string, value: unknown): void {
  writeRunFile(directory, name, `${JSON.stringify(value, null, 2)}\n`);
}

export function isRunDirectory(path: string): boolean {
  return existsSync(join(path, RUN_FILES.plan));
}
