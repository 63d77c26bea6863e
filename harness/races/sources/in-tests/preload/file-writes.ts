/**
 * Finds the files to which *copies* write. A copy is a test's request that the harness sends again for a race
 * (copies.ts). splitbrain cannot undo writes to files, so the report must tell the user about them
 * (../written-files.ts).
 *
 * Writes are found in two ways:
 * - The functions of `node:fs` that take a path are patched. The asynchronous context tells which copy has called.
 * - All other writes go through a file descriptor, and native code such as SQLite makes them without `node:fs`. So
 *   whenever a copy begins or ends, the process's open files are *scanned* for a new size or time of modification.
 *   A scan cannot tell who wrote, so it blames the copies that were running.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt } from '../../../../base/attempt.ts';
import { getOrInsert } from '../../../../base/collections.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { type Copy, findCopy } from './context.ts';

// Saved at load time, because the tests may mock `fs` and the clock later.
const { existsSync, fstatSync, lstatSync, readdirSync, readlinkSync } = fs;
const { now } = Date;

/** For each function of `fs` that writes: the indexes of the arguments that name the paths which it changes. */
const CHANGED_PATH_INDEXES = {
  appendFile: [0],
  copyFile: [1],
  cp: [1],
  link: [1],
  mkdir: [0],
  open: [0],
  rename: [0, 1],
  rm: [0],
  rmdir: [0],
  symlink: [1],
  truncate: [0],
  unlink: [0],
  writeFile: [0],
};
const REMOVING_FUNCTIONS = ['rm', 'rmdir', 'unlink'];
/** The paths that hold none of the application's data. */
const IGNORED_PATHS = [
  // Devices and /proc. But /dev/shm is a directory of ordinary files.
  /^\/(?:dev(?!\/shm\/)|proc)\//,
  // The caches of compilers.
  /\/(?:node_modules|jest_\w+|tsx-\d+)\//,
  // SQLite's shared index, which even a reader changes.
  /-shm$/,
];
/** A write to `app.db-wal` or `app.db-journal` is reported as a write to `app.db`. */
const SQLITE_JOURNAL_SUFFIX = /-(?:wal|journal)$/;
/** The descriptors up to this one are standard input, output and error. */
const STDERR_DESCRIPTOR = 2;

/** Creating an instance installs the patches, so a process has only one. */
export class FileWrites {
  readonly #harnessDirectory: string;
  readonly #onWrite: (route: string, file: string) => Promise<void>;
  readonly #runningCopies = new Set<Copy>();
  /** While no copy runs, a scan blames this copy, which may still be writing after its response. */
  #lastEndedCopy: Copy | undefined;
  /** When the current races began, in ms since 1970. Undefined outside races. */
  #raceBegunAtMs: number | undefined;
  /** For each open file's path: its size and time of modification at the last scan. */
  readonly #stampsByPath = new Map<string, string>();
  /** For each path that a copy has passed to `fs`: whether it existed before the first such call. */
  readonly #existedByPath = new Map<string, boolean>();
  /** For each path: the copies whose writes to it have not been reported yet. */
  readonly #unreportedCopiesByPath = new Map<string, Set<Copy>>();
  /** The paths that each copy is known to have written, so that each is reported once. */
  readonly #pathsByCopy = new WeakMap<Copy, Set<string>>();
  /** For each path: the routes whose copies have ever written to it. */
  readonly #routesByPath = new Map<string, Set<string>>();
  #hasPatchedNodeSqlite = false;

  /**
   * @param harnessDirectory the directory in which this script writes its own files, which are not reported
   * @param onWrite is called once for each copy and file
   */
  constructor(harnessDirectory: string, onWrite: (route: string, file: string) => Promise<void>) {
    this.#harnessDirectory = harnessDirectory;
    this.#onWrite = onWrite;
    for (const [name, pathIndexes] of Object.entries(CHANGED_PATH_INDEXES)) {
      const noteAndCall = (_: object, args: unknown[], call: () => unknown): unknown => {
        const copy = findCopy();
        // Errors are ignored here, so that `fs` itself rejects bad arguments.
        if (copy !== undefined) attempt(() => this.#noteFsCall(copy, name, args, pathIndexes));
        return call();
      };
      wrapMethod(fs, name, noteAndCall);
      wrapMethod(fs, `${name}Sync`, noteAndCall);
      wrapMethod(fs.promises, name, noteAndCall);
    }
    // Makes named imports from `node:fs` see the patches.
    syncBuiltinESMExports();
    // Node loads each native add-on, such as better-sqlite3, through `process.dlopen`.
    wrapMethod(process, 'dlopen', (_, [addOn], load) => {
      load();
      attempt(() => this.#scanBeforeClose((addOn as { exports: object }).exports));
    });
  }

  /** Call it before the first copy of a test is sent. */
  beginRace(): void {
    this.#raceBegunAtMs = now();
    this.#scanOpenFiles();
    // Loading `node:sqlite` prints a warning, so it is patched only if Node's undocumented list shows it as loaded.
    const loadedModules = Reflect.get(process, 'moduleLoadList') as string[] | undefined;
    if (this.#hasPatchedNodeSqlite || loadedModules?.includes('NativeModule sqlite') !== true) return;
    this.#hasPatchedNodeSqlite = true;
    this.#scanBeforeClose(process.getBuiltinModule('node:sqlite'));
  }

  beginCopy(copy: Copy): void {
    this.#scanOpenFiles();
    this.#runningCopies.add(copy);
  }

  async endCopy(copy: Copy): Promise<void> {
    this.#scanOpenFiles();
    this.#runningCopies.delete(copy);
    this.#lastEndedCopy = copy;
    if (this.#runningCopies.size === 0) await this.#reportWrites();
  }

  /** Call it before the tests go on. */
  async endRace(): Promise<void> {
    this.#scanOpenFiles();
    const reporting = this.#reportWrites();
    this.#raceBegunAtMs = undefined;
    this.#lastEndedCopy = undefined;
    this.#runningCopies.clear();
    this.#stampsByPath.clear();
    this.#existedByPath.clear();
    this.#unreportedCopiesByPath.clear();
    await reporting;
  }

  #noteFsCall(copy: Copy, functionName: string, args: unknown[], pathIndexes: readonly number[]): void {
    if (functionName === 'open') {
      const [_path, flags] = args;
      if (!opensForWriting(flags)) return;
    }
    for (const index of pathIndexes) {
      const path = toAbsolutePath(args[index]);
      if (path === undefined) continue;
      const exists = existsSync(path);
      const changesNothing = exists ? functionName === 'mkdir' : REMOVING_FUNCTIONS.includes(functionName);
      if (changesNothing) continue;
      getOrInsert(this.#existedByPath, path, () => exists);
      this.#noteWrite(copy, path);
    }
  }

  /**
   * A request may open and close its own SQLite connection between two scans. So each class among a module's exports
   * that has a method `close` gets a scan before that method.
   */
  #scanBeforeClose(exports: object): void {
    for (const exported of Object.values(exports)) {
      const { prototype } = Object(exported) as { prototype?: object };
      if (prototype === undefined || !Object.hasOwn(prototype, 'close')) continue;
      wrapMethod(prototype, 'close', (_, _args, close) => {
        this.#scanOpenFiles();
        return close();
      });
    }
  }

  #scanOpenFiles(): void {
    const raceBegunAtMs = this.#raceBegunAtMs;
    if (raceBegunAtMs === undefined) return;
    const openFiles = listFilesOpenForWriting();
    for (const [path, stats] of openFiles) {
      const stamp = `${stats.size} ${stats.mtimeMs}`;
      const previousStamp = this.#stampsByPath.get(path);
      this.#stampsByPath.set(path, stamp);
      const hasChanged =
        previousStamp === undefined ? stats.mtimeMs >= raceBegunAtMs : previousStamp !== stamp;
      // Even a reader of SQLite may create an empty log, or move earlier writes from the log into the database.
      const mayBeFromReader = stats.size === 0 || openFiles.has(`${path}-wal`);
      if (!hasChanged || mayBeFromReader) continue;
      const file = path.replace(SQLITE_JOURNAL_SUFFIX, '');
      for (const copy of this.#listSuspects(file)) this.#noteWrite(copy, file);
    }
  }

  /** Returns the copies that get the blame for a change that a scan has found. */
  #listSuspects(file: string): Copy[] {
    const suspects = [...this.#runningCopies];
    if (suspects.length === 0 && this.#lastEndedCopy !== undefined) suspects.push(this.#lastEndedCopy);
    // Each request runs alone before it overlaps with another request, and has then shown whether it writes this file.
    const knownWriters = suspects.filter(({ route }) => this.#routesByPath.get(file)?.has(route) === true);
    return knownWriters.length > 0 ? knownWriters : suspects;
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
   * A path that neither existed before nor exists now was a temporary file, and is not reported. It stays in the list
   * until the race ends, because the write that creates it may also be still on its way.
   */
  async #reportWrites(): Promise<void> {
    const isAbsentThroughout = (path: string): boolean =>
      this.#existedByPath.get(path) === false && !existsSync(path);
    const writes = [...this.#unreportedCopiesByPath].filter(([path]) => !isAbsentThroughout(path));
    for (const [path] of writes) this.#unreportedCopiesByPath.delete(path);
    await Promise.all(
      writes.flatMap(([path, copies]) => [...copies].map(({ route }) => this.#onWrite(route, path))),
    );
  }
}

/** @param flags the second argument of `fs.open`: a bit mask, or a string such as `r`, `r+`, `w` or `a` */
function opensForWriting(flags: unknown): boolean {
  const { O_WRONLY, O_RDWR } = fs.constants;
  if (typeof flags === 'number') return (flags & (O_WRONLY | O_RDWR)) !== 0;
  return typeof flags === 'string' && /[wa+]/.test(flags);
}

/** Takes a string, a Buffer or a URL. Returns undefined for a descriptor or a FileHandle. */
function toAbsolutePath(argument: unknown): string | undefined {
  if (typeof argument === 'string' || Buffer.isBuffer(argument)) return resolve(String(argument));
  return 'href' in Object(argument) ? fileURLToPath(argument as URL) : undefined;
}

/**
 * Returns this process's regular files that are open for writing, by path, without deleted files and its own output.
 */
function listFilesOpenForWriting(): Map<string, fs.Stats> {
  const files = new Map<string, fs.Stats>();
  const standardStreamPaths: string[] = [];
  for (const descriptor of attempt(() => readdirSync('/dev/fd').map(Number)) ?? []) {
    const stats = attempt(() => fstatSync(descriptor));
    if (stats?.isFile() !== true || stats.nlink === 0) continue;
    // The permissions of this entry show how the file was opened. On Linux it is a link to the file, but not on macOS.
    const entry = `/dev/fd/${descriptor}`;
    const mode = attempt(() => lstatSync(entry).mode) ?? 0;
    if ((mode & fs.constants.S_IWUSR) === 0) continue;
    const path = attempt(() => readlinkSync(entry)) ?? `file descriptor ${descriptor}`;
    files.set(path, stats);
    if (descriptor <= STDERR_DESCRIPTOR) standardStreamPaths.push(path);
  }
  for (const path of standardStreamPaths) files.delete(path);
  return files;
}
