/**
 * Joins versions of a key that must follow one another. A transaction that reads a version and writes the key itself
 * replaces this very version, at levels that forbid lost updates. So versions form runs, and only the order of the runs
 * is unknown. Cobra (Tan, Zhao, Mu and Walfish, OSDI 2020) calls this combining writes.
 */
import { Ints } from '../columns.ts';
import type { VersionOrderProblem } from './problem.ts';

/** Stands for a key's initial version. Other versions are indices into the key's writers. */
export const INITIAL = -1;
const NONE = -2;

/** Runs are numbered key by key. The first one of each key begins with the initial version. */
export interface Runs {
  /** The first run of each key, followed by the number of runs. */
  readonly first: Int32Array;
  readonly key: Int32Array;
  /** Where each run's versions begin in `versions`, followed by the number of versions. */
  readonly starts: Int32Array;
  readonly versions: Int32Array;
}

/** Versions of a key that cannot be joined into runs. */
export type Fork =
  /** The writers of two versions read the same version. */
  | { kind: 'two-successors'; key: number; successors: readonly number[] }
  /** The writer of one version read two versions. */
  | { kind: 'two-predecessors'; key: number; version: number; predecessors: readonly number[] };

/** Finds the runs. At levels that allow lost updates, each version is a run. */
export function findRuns(problem: VersionOrderProblem): Runs | Fork {
  const { keys, transactions, forbids } = problem;
  const first = new Ints();
  const key = new Ints();
  const starts = new Ints();
  const versions = new Ints();
  const versionOf = new Int32Array(transactions).fill(NONE);
  for (const [number, { writers }] of keys.entries()) {
    for (const [version, writer] of writers.entries()) versionOf[writer] = version;
    const links = forbids === 'prefix' ? unlinked(writers.length) : link(problem, number, versionOf);
    for (const writer of writers) versionOf[writer] = NONE;
    if ('kind' in links) return links;
    first.push(key.length);
    for (let start = INITIAL; start < writers.length; start++) {
      if (links.previous[start + 1] !== NONE) continue;
      key.push(number);
      starts.push(versions.length);
      for (let version = start; version !== NONE; version = links.next[version + 1]) versions.push(version);
    }
  }
  first.push(key.length);
  starts.push(versions.length);
  return { first: first.values, key: key.values, starts: starts.values, versions: versions.values };
}

/** For each version, at index version + 1, its direct predecessor and its direct successor. */
interface Links {
  readonly previous: Int32Array;
  readonly next: Int32Array;
}

function unlinked(writers: number): Links {
  return { previous: new Int32Array(writers + 1).fill(NONE), next: new Int32Array(writers + 1).fill(NONE) };
}

/** Links each version to the one that its reader wrote. `versionOf` has the version of each transaction that wrote. */
function link({ keys }: VersionOrderProblem, key: number, versionOf: Int32Array): Links | Fork {
  const { writers, readers, initial } = keys[key];
  const { previous, next } = unlinked(writers.length);
  for (let version = INITIAL; version < writers.length; version++) {
    for (const reader of version === INITIAL ? initial : readers[version]) {
      const written = versionOf[reader];
      if (written === NONE || written === version) continue;
      const before = previous[written + 1];
      const after = next[version + 1];
      if (after !== NONE && after !== written)
        return { key, kind: 'two-successors', successors: [after, written] };
      if (before !== NONE && before !== version)
        return { key, kind: 'two-predecessors', version: written, predecessors: [before, version] };
      previous[written + 1] = version;
      next[version + 1] = written;
    }
  }
  return { previous, next };
}
