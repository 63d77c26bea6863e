/**
 * Finds writes to files that this process has open, for file-writes.ts. Such a write goes through a file descriptor,
 * and native code such as SQLite makes it without `node:fs`, so no patch could see it. Instead, a *scan* lists the open
 * files, and compares the size and the time of modification of each with those at the previous scan.
 *
 * A scan cannot tell who has written, and misses a file that was opened and closed since the previous scan. A request
 * may do that with a SQLite connection, so the `close` methods of native modules are patched to scan first.
 */
import fs from 'node:fs';
import { attempt } from '../../../../base/attempt.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';

// Saved at load time, because the tests may mock `fs` and the clock later.
const { fstatSync, lstatSync, readdirSync, readlinkSync } = fs;
const { now } = Date;

/** A write to `app.db-wal` or `app.db-journal` is reported as a write to `app.db`. */
const SQLITE_JOURNAL_SUFFIX = /-(?:wal|journal)$/;
/** The descriptors up to this one are standard input, output and error. */
const STDERR_DESCRIPTOR = 2;

export class OpenFileScanner {
  readonly #onChange: (file: string) => void;
  /** When `start` was called, in ms since 1970. Undefined while the scanner is stopped. */
  #startedAtMs: number | undefined;
  /** For each open file's path: its size and time of modification at the last scan. */
  readonly #stampsByPath = new Map<string, string>();
  #hasPatchedNodeSqlite = false;

  /** @param onChange is called during a scan, with each file that has changed */
  constructor(onChange: (file: string) => void) {
    this.#onChange = onChange;
  }

  /** Call it once, before the tests load. Node loads each add-on, such as better-sqlite3, through `process.dlopen`. */
  watchNativeAddOns(): void {
    wrapMethod(process, 'dlopen', (_, [addOn], load) => {
      load();
      attempt(() => this.#scanBeforeClose((addOn as { exports: object }).exports));
    });
  }

  /** Makes the first scan. Changes from before this call are not reported. */
  start(): void {
    this.#startedAtMs = now();
    this.scan();
    this.#patchNodeSqlite();
  }

  /** Does nothing while the scanner is stopped. */
  scan(): void {
    const startedAtMs = this.#startedAtMs;
    if (startedAtMs === undefined) return;
    const openFiles = listFilesOpenForWriting();
    for (const [path, stats] of openFiles) {
      const stamp = `${stats.size} ${stats.mtimeMs}`;
      const previousStamp = this.#stampsByPath.get(path);
      this.#stampsByPath.set(path, stamp);
      const isNewlyOpen = previousStamp === undefined;
      const hasChanged = isNewlyOpen ? stats.mtimeMs >= startedAtMs : stamp !== previousStamp;
      // Even a reader of SQLite may create an empty write-ahead log (`app.db-wal`), or move earlier writes from that
      // log into the database. A real write to such a database shows in its log.
      const mayBeFromReader = stats.size === 0 || openFiles.has(`${path}-wal`);
      if (hasChanged && !mayBeFromReader) this.#onChange(path.replace(SQLITE_JOURNAL_SUFFIX, ''));
    }
  }

  stop(): void {
    this.#startedAtMs = undefined;
    this.#stampsByPath.clear();
  }

  /** Loading `node:sqlite` prints a warning, so it is patched only if Node's undocumented list shows it as loaded. */
  #patchNodeSqlite(): void {
    const loadedModules = Reflect.get(process, 'moduleLoadList') as string[] | undefined;
    if (this.#hasPatchedNodeSqlite || loadedModules?.includes('NativeModule sqlite') !== true) return;
    this.#hasPatchedNodeSqlite = true;
    this.#scanBeforeClose(process.getBuiltinModule('node:sqlite'));
  }

  /** Patches each class among a module's exports that has a method `close`. */
  #scanBeforeClose(exports: object): void {
    for (const exported of Object.values(exports)) {
      const { prototype } = Object(exported) as { prototype?: object };
      if (prototype === undefined || !Object.hasOwn(prototype, 'close')) continue;
      wrapMethod(prototype, 'close', (_, _args, close) => {
        this.scan();
        return close();
      });
    }
  }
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
