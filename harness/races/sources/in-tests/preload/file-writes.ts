/**
 * Finds the files to which *copies* write. A copy is a test's request that the harness sends again for a race
 * (copies.ts). splitbrain cannot undo writes to files, so the report must tell the user about them
 * (../written-files.ts).
 *
 * Writes are found in two ways:
 * - fs-calls.ts sees a copy's calls of `node:fs` that name a path.
 * - open-files.ts *scans* the open files for changes whenever a copy begins or ends. A scan cannot tell who has
 *   written, so the copies that were running get the blame.
 *
 * The writes are reported when no copy is running any more, so that a temporary file is gone by then, and is left out.
 */
import fs from 'node:fs';
import { getOrInsert } from '../../../../base/collections.ts';
import type { Copy } from './context.ts';
import { watchFsCalls } from './fs-calls.ts';
import { OpenFileScanner } from './open-files.ts';

// Saved at load time, because the tests may mock `fs` later.
const { existsSync } = fs;

/** The paths that hold none of the application's data. */
const IGNORED_PATHS = [
  // Devices and /proc. But /dev/shm is a directory of ordinary files.
  /^\/(?:dev(?!\/shm\/)|proc)\//,
  // The caches of compilers.
  /\/(?:node_modules|jest_\w+|tsx-\d+)\//,
  // SQLite's shared index, which even a reader changes.
  /-shm$/,
];

/** One copy of a request to `route` has written to `path`. */
interface FileWrite {
  readonly route: string;
  readonly path: string;
}

export class FileWrites {
  readonly #harnessDirectory: string;
  readonly #onWrite: (route: string, file: string) => Promise<void>;
  readonly #scanner = new OpenFileScanner((file) => this.#blameCopies(file));
  readonly #runningCopies = new Set<Copy>();
  /** While no copy runs, a scan blames this copy, which may still be writing after its response. */
  #lastEndedCopy: Copy | undefined;
  /** For each path that a copy has passed to `fs`: whether it existed before the first such call. */
  readonly #existedByPath = new Map<string, boolean>();
  /** For each path: the copies whose writes to it have not been reported yet. */
  readonly #unreportedCopiesByPath = new Map<string, Set<Copy>>();
  /** The paths that each copy is known to have written, so that each is reported once. */
  readonly #pathsByCopy = new WeakMap<Copy, Set<string>>();
  /** For each path: the routes whose copies have ever written to it. */
  readonly #routesByPath = new Map<string, Set<string>>();

  /**
   * @param harnessDirectory the directory in which this script writes its own files, which are not reported
   * @param onWrite is called once for each copy and file
   */
  constructor(harnessDirectory: string, onWrite: (route: string, file: string) => Promise<void>) {
    this.#harnessDirectory = harnessDirectory;
    this.#onWrite = onWrite;
  }

  /** Call it once, before the tests load. */
  installPatches(): void {
    watchFsCalls((copy, { path, exists }) => {
      if (!this.#existedByPath.has(path)) this.#existedByPath.set(path, exists);
      this.#noteWrite(copy, path);
    });
    this.#scanner.watchNativeAddOns();
  }

  /** Call it before the first copy of a test is sent. */
  beginRace(): void {
    this.#scanner.start();
  }

  beginCopy(copy: Copy): void {
    this.#scanner.scan();
    this.#runningCopies.add(copy);
  }

  async endCopy(copy: Copy): Promise<void> {
    this.#scanner.scan();
    this.#runningCopies.delete(copy);
    this.#lastEndedCopy = copy;
    if (this.#runningCopies.size === 0) await this.#report(this.#takeWrites());
  }

  /** Call it before the tests go on. */
  async endRace(): Promise<void> {
    this.#scanner.scan();
    this.#scanner.stop();
    const writes = this.#takeWrites();
    this.#lastEndedCopy = undefined;
    this.#runningCopies.clear();
    this.#existedByPath.clear();
    this.#unreportedCopiesByPath.clear();
    await this.#report(writes);
  }

  /** Attributes a change that a scan has found to the copies that may have made it. */
  #blameCopies(file: string): void {
    const suspects = [...this.#runningCopies];
    if (suspects.length === 0 && this.#lastEndedCopy !== undefined) suspects.push(this.#lastEndedCopy);
    // Each request runs alone before it overlaps with another request, and has then shown whether it writes this file.
    const knownWriters = suspects.filter(({ route }) => this.#routesByPath.get(file)?.has(route) === true);
    for (const copy of knownWriters.length > 0 ? knownWriters : suspects) this.#noteWrite(copy, file);
  }

  #noteWrite(copy: Copy, path: string): void {
    const paths = getOrInsert(this.#pathsByCopy, copy, () => new Set());
    const isIgnored =
      path.startsWith(this.#harnessDirectory) || IGNORED_PATHS.some((pattern) => pattern.test(path));
    if (paths.has(path) || isIgnored) return;
    paths.add(path);
    getOrInsert(this.#routesByPath, path, () => new Set()).add(copy.route);
    getOrInsert(this.#unreportedCopiesByPath, path, () => new Set()).add(copy);
  }

  /**
   * Removes the writes that can be reported from the unreported writes, and returns them. A path that neither existed
   * before nor exists now stays behind. It was a temporary file, or the write that creates it is still on its way.
   */
  #takeWrites(): FileWrite[] {
    const writes: FileWrite[] = [];
    for (const [path, copies] of this.#unreportedCopiesByPath) {
      const isAbsentThroughout = this.#existedByPath.get(path) === false && !existsSync(path);
      if (isAbsentThroughout) continue;
      this.#unreportedCopiesByPath.delete(path);
      for (const { route } of copies) writes.push({ route, path });
    }
    return writes;
  }

  async #report(writes: readonly FileWrite[]): Promise<void> {
    await Promise.all(writes.map(({ route, path }) => this.#onWrite(route, path)));
  }
}
