/**
 * Finds the files to which copies write. No undo takes those writes back, so the user must hear of them.
 *
 * A call of `fs` that names a path has the context of its copy. All other writes go through a descriptor, and native
 * code such as SQLite makes them past `fs`. So the process also looks at the files that it holds open, whenever a copy
 * begins or ends.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt } from '../../../../base/attempt.ts';
import { getOrInsert } from '../../../../base/collections.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { type Copy, findCopy } from './context.ts';

// Tests may replace these later.
const { existsSync, fstatSync, lstatSync, readdirSync, readlinkSync } = fs;
const { now } = Date;

/** The functions of `fs` that write, and which of their arguments name what they change. */
const WRITERS = {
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
/** Devices, the caches of compilers, and the index that even readers of an SQLite file change. */
const NOT_DATA = /^\/(?:dev(?!\/shm\/)|proc)\/|\/(?:node_modules|jest_\w+|tsx-\d+)\/|-shm$/;
const SQLITE_JOURNAL = /-(?:wal|journal)$/;

export class FileWrites {
  readonly #ownDirectory: string;
  readonly #onWrite: (route: string, file: string) => Promise<void>;
  readonly #running = new Set<Copy>();
  /** It may still write after its response. */
  #lastEnded: Copy | undefined;
  #begunMs: number | undefined;
  /** For each open file: its size and time at the last look. */
  readonly #stamps = new Map<string, string>();
  /** Whether each named path existed before the first copy named it. */
  readonly #existed = new Map<string, boolean>();
  /** The writes that are not reported yet. */
  readonly #pending = new Map<string, Set<Copy>>();
  readonly #filesOfCopies = new WeakMap<Copy, Set<string>>();
  readonly #routesOfFiles = new Map<string, Set<string>>();
  #watchesSqlite = false;

  /** @param onWrite is called once for each copy and file */
  constructor(ownDirectory: string, onWrite: (route: string, file: string) => Promise<void>) {
    this.#ownDirectory = ownDirectory;
    this.#onWrite = onWrite;
    for (const [name, places] of Object.entries(WRITERS))
      for (const [owner, method] of [
        [fs, name],
        [fs, `${name}Sync`],
        [fs.promises, name],
      ] as const)
        wrapMethod(owner, method, (_, args, write) => {
          const copy = findCopy();
          // `fs` itself rejects bad arguments.
          if (copy !== undefined) attempt(() => this.#noteCall(copy, name, args, places));
          return write();
        });
    syncBuiltinESMExports();
    wrapMethod(process, 'dlopen', (_, [addOn], load) => {
      load();
      attempt(() => this.#lookBeforeClose((addOn as { exports: object }).exports));
    });
  }

  /** Call before copies are sent. */
  begin(): void {
    this.#begunMs = now();
    this.#look();
    // Loading the module would print a warning.
    const loaded = Reflect.get(process, 'moduleLoadList') as string[] | undefined;
    if (this.#watchesSqlite || loaded?.includes('NativeModule sqlite') !== true) return;
    this.#watchesSqlite = true;
    this.#lookBeforeClose(process.getBuiltinModule('node:sqlite'));
  }

  enter(copy: Copy): void {
    this.#look();
    this.#running.add(copy);
  }

  async leave(copy: Copy): Promise<void> {
    this.#look();
    this.#running.delete(copy);
    this.#lastEnded = copy;
    if (this.#running.size === 0) await this.#report();
  }

  /** Call before the tests go on. */
  async end(): Promise<void> {
    this.#look();
    const reported = this.#report();
    this.#begunMs = undefined;
    this.#lastEnded = undefined;
    for (const part of [this.#running, this.#stamps, this.#existed, this.#pending]) part.clear();
    await reported;
  }

  #noteCall(copy: Copy, name: string, args: unknown[], places: readonly number[]): void {
    if (name === 'open' && !opensForWriting(args[1])) return;
    for (const given of places.map((place) => args[place])) {
      const path = toPath(given);
      if (path === undefined) continue;
      const exists = existsSync(path);
      const changesNothing = exists ? name === 'mkdir' : ['rm', 'rmdir', 'unlink'].includes(name);
      if (changesNothing) continue;
      getOrInsert(this.#existed, path, () => exists);
      this.#add(copy, path);
    }
  }

  /** A request may open and close its own SQLite connection. */
  #lookBeforeClose(exports: object): void {
    for (const value of Object.values(exports)) {
      const { prototype } = Object(value) as { prototype?: object };
      if (prototype === undefined || !Object.hasOwn(prototype, 'close')) continue;
      wrapMethod(prototype, 'close', (_, _args, close) => {
        this.#look();
        return close();
      });
    }
  }

  #look(): void {
    if (this.#begunMs === undefined) return;
    const suspects = this.#running.size > 0 ? [...this.#running] : [this.#lastEnded ?? []].flat();
    const files = listOpenFiles();
    for (const [path, stats] of files) {
      const stamp = `${stats.size} ${stats.mtimeMs}`;
      const earlier = this.#stamps.get(path);
      this.#stamps.set(path, stamp);
      const hasChanged = earlier === undefined ? stats.mtimeMs >= this.#begunMs : earlier !== stamp;
      // A reader of SQLite may create an empty log, and move earlier writes from the log to the database.
      if (!hasChanged || stats.size === 0 || files.has(`${path}-wal`)) continue;
      const file = path.replace(SQLITE_JOURNAL, '');
      // Each request runs alone before it overlaps with another, and has then shown whether it writes here.
      const known = suspects.filter(({ route }) => this.#routesOfFiles.get(file)?.has(route) === true);
      for (const copy of known.length > 0 ? known : suspects) this.#add(copy, file);
    }
  }

  #add(copy: Copy, file: string): void {
    const files = getOrInsert(this.#filesOfCopies, copy, () => new Set());
    if (files.has(file) || NOT_DATA.test(file) || file.startsWith(this.#ownDirectory)) return;
    files.add(file);
    getOrInsert(this.#routesOfFiles, file, () => new Set()).add(copy.route);
    getOrInsert(this.#pending, file, () => new Set()).add(copy);
  }

  /** A temporary file leaves nothing behind. It stays pending, because a write may also be on its way. */
  async #report(): Promise<void> {
    const lasting = [...this.#pending].filter(
      ([file]) => this.#existed.get(file) !== false || existsSync(file),
    );
    for (const [file] of lasting) this.#pending.delete(file);
    await Promise.all(
      lasting.flatMap(([file, copies]) => [...copies].map(({ route }) => this.#onWrite(route, file))),
    );
  }
}

function opensForWriting(flags: unknown): boolean {
  const { O_WRONLY, O_RDWR } = fs.constants;
  if (typeof flags === 'number') return (flags & (O_WRONLY | O_RDWR)) !== 0;
  return typeof flags === 'string' && /[wa+]/.test(flags);
}

/** Undefined for a descriptor or a FileHandle. */
function toPath(given: unknown): string | undefined {
  if (typeof given === 'string' || Buffer.isBuffer(given)) return resolve(String(given));
  return 'href' in Object(given) ? fileURLToPath(given as URL) : undefined;
}

/** By path: the regular files that this process holds open for writing, but not its own output or deleted files. */
function listOpenFiles(): Map<string, fs.Stats> {
  const files = new Map<string, fs.Stats>();
  const outputs: string[] = [];
  for (const descriptor of attempt(() => readdirSync('/dev/fd').map(Number)) ?? []) {
    const stats = attempt(() => fstatSync(descriptor));
    if (stats?.isFile() !== true || stats.nlink === 0) continue;
    const link = `/dev/fd/${descriptor}`;
    const mode = attempt(() => lstatSync(link).mode) ?? 0;
    if ((mode & fs.constants.S_IWUSR) === 0) continue;
    const path = attempt(() => readlinkSync(link)) ?? `file descriptor ${descriptor}`;
    files.set(path, stats);
    if (descriptor <= 2) outputs.push(path);
  }
  for (const path of outputs) files.delete(path);
  return files;
}
