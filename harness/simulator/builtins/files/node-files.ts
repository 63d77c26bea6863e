/**
 * The files of one node, across restarts: a tree in memory that is filled from the real files as they are looked up. No
 * write reaches the real disk, so nothing can be damaged or left behind. Only the data directory lies on a disk that
 * can fail or lose writes (disk.ts). Permissions are stored, but not enforced.
 */
import fs from 'node:fs';
import os from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getSystemErrorMap } from 'node:util';
import { SeedHash } from '../../../base/random.ts';
import { runOnHost } from '../../guard/host.ts';

export const { S_IFMT, S_IFREG, S_IFDIR, S_IFLNK, S_IFCHR } = fs.constants;

/** The time of every real file, a year before simulations begin. The true times differ between checkouts. */
const REAL_FILES_MS = Date.UTC(2025, 0, 1);
const LINKS_MAX = 40;
const DEVICES = ['null', 'zero', 'random', 'urandom', 'stdin', 'stdout', 'stderr'];

/** A failed system call. The message is the error code, and replace-files.ts adds the call's name and paths. */
export class Failure extends Error {}

export function fail(code: keyof typeof os.constants.errno): never {
  throw new Failure(code);
}

let descriptions: Map<number, [string, string]> | undefined;

/** Creates the error of a system call, with the message and the fields that Node.js gives it. */
export function systemError(code: string, syscall: string, path?: string, dest?: string): Error {
  const errno = -Number(Reflect.get(os.constants.errno, code));
  const description = (descriptions ??= getSystemErrorMap()).get(errno)?.[1] ?? '';
  const places = Object.entries({ path, dest }).filter(([, place]) => place !== undefined);
  const message = `${code}: ${description}, ${syscall}${places.map(([, place]) => ` '${place}'`).join(' ->')}`;
  return Object.assign(new Error(message), { errno, code, syscall }, Object.fromEntries(places));
}

export function toPath(given: unknown): string {
  return given instanceof URL ? fileURLToPath(given) : String(given);
}

export class Inode {
  readonly number: number;
  mode: number;
  links = 1;
  readonly times: { access: number; modify: number; change: number; readonly birth: number };
  /** Where a symbolic link points. */
  target = '';
  device: string | undefined;
  /** The path of the real file or directory that this inode mirrors. A file's first change clears it. */
  source: string | undefined;
  /** A directory's entries so far. `undefined` marks a name as absent, even if a real file has it. */
  readonly entries = new Map<string, Inode | undefined>();
  /** Present while SQLite has a working copy of the file (../sqlite). It brings the inode up to date. */
  refresh: (() => void) | undefined;
  /** Whether the inode only keeps the place of a file that SQLite may create. */
  isAbsent = false;
  #size = 0;
  #buffer: Buffer | undefined;

  constructor(number: number, mode: number, ms = REAL_FILES_MS) {
    this.number = number;
    this.mode = mode;
    this.times = { access: ms, modify: ms, change: ms, birth: ms };
  }

  get type(): number {
    return this.mode & S_IFMT;
  }

  get size(): number {
    this.refresh?.();
    return this.#size;
  }

  set size(size: number) {
    this.#size = size;
  }

  get bytes(): Buffer {
    this.refresh?.();
    return this.#load().subarray(0, this.#size);
  }

  /** Makes these bytes the content. If they differ from it, the file counts as changed at this time. */
  adopt(bytes: Buffer, ms: number): void {
    if (bytes.equals(this.#load().subarray(0, this.#size))) return;
    this.#buffer = bytes;
    this.#size = bytes.length;
    this.source = undefined;
    this.times.modify = this.times.change = ms;
  }

  resize(size: number): void {
    const buffer = size === 0 ? Buffer.alloc(0) : this.#load();
    // Doubling keeps appending cheap.
    this.#buffer = size > buffer.length ? Buffer.concat([buffer], Math.max(size, 2 * buffer.length)) : buffer;
    if (size > this.#size) this.#buffer.fill(0, this.#size, size);
    this.#size = size;
    this.source = undefined;
  }

  child(name: string): Inode | undefined {
    const { source, entries } = this;
    if (source !== undefined && !entries.has(name))
      runOnHost(undefined, () => entries.set(name, mirrorRealFile(join(source, name))));
    const inode = entries.get(name);
    inode?.refresh?.();
    return inode?.isAbsent === true ? undefined : inode;
  }

  list(): [string, Inode][] {
    const { source } = this;
    if (this.type !== S_IFDIR) fail('ENOTDIR');
    // The real content of the temporary directory is hidden, because other programs keep changing it.
    const real = runOnHost(undefined, () =>
      source === undefined || [os.tmpdir(), '/tmp'].includes(source) ? [] : fs.readdirSync(source),
    );
    return [...new Set([...real, ...this.entries.keys()])].toSorted().flatMap((name) => {
      const inode = this.child(name);
      return inode === undefined ? [] : [[name, inode]];
    });
  }

  #load(): Buffer {
    const { source } = this;
    this.#buffer ??=
      source === undefined ? Buffer.alloc(0) : runOnHost(undefined, () => fs.readFileSync(source));
    return this.#buffer;
  }
}

/** Creates the inode of a real file, directory or link. Its number is a hash, far above those of new files. */
function mirrorRealFile(path: string): Inode | undefined {
  const stats = fs.lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined || ![S_IFREG, S_IFDIR, S_IFLNK].includes(stats.mode & S_IFMT)) return undefined;
  const inode = new Inode(2 ** 32 + new SeedHash(path).a, stats.mode);
  inode.source = path;
  if (stats.isFile()) inode.size = stats.size;
  if (stats.isSymbolicLink()) inode.target = fs.readlinkSync(path);
  return inode;
}

/** A name in a directory. */
export interface Place {
  readonly parent: Inode;
  readonly name: string;
  /** Absolute, without symbolic links. */
  readonly path: string;
  readonly inode: Inode | undefined;
}

export class NodeFiles {
  #inodes = 0;
  readonly #root = this.createInode(S_IFDIR | 0o755);

  constructor() {
    this.#root.source = '/';
    const devices = this.createInode(S_IFDIR | 0o755);
    for (const name of DEVICES) devices.entries.set(name, this.createDevice(name));
    // /proc and /sys are hidden, because they describe the real machine.
    this.#root.entries.set('dev', devices).set('proc', undefined).set('sys', undefined);
  }

  createInode(mode: number, ms?: number): Inode {
    return new Inode(++this.#inodes, mode, ms);
  }

  createDevice(name: string): Inode {
    return Object.assign(this.createInode(S_IFCHR | 0o666), { device: name });
  }

  mount(path: string): Inode {
    const names = path.split('/').filter((name) => name !== '');
    let directory = this.#root;
    for (const [at, name] of names.entries()) {
      // The mounted directory starts empty, even if a real one has its path.
      const existing = at === names.length - 1 ? undefined : directory.child(name);
      const child = existing?.type === S_IFDIR ? existing : this.createInode(S_IFDIR | 0o755);
      directory.entries.set(name, child);
      directory = child;
    }
    return directory;
  }

  /** Resolves an absolute path. Only its last name may be missing. A link there is followed if `followsLast` is set. */
  locate(path: string, followsLast: boolean): Place {
    const trail: Place[] = [{ parent: this.#root, name: '', path: '/', inode: this.#root }];
    const names = path.split('/').filter((name) => name !== '');
    let links = 0;
    for (let name = names.shift(); name !== undefined; name = names.shift()) {
      const current = trail[trail.length - 1];
      const parent = current.inode ?? fail('ENOENT');
      if (parent.type !== S_IFDIR) fail('ENOTDIR');
      if (name === '..' && trail.length > 1) trail.pop();
      if (name === '' || name === '.' || name === '..') continue;
      const inode = parent.child(name);
      if (inode?.type === S_IFLNK && (followsLast || names.length > 0)) {
        if (++links > LINKS_MAX) fail('ELOOP');
        if (inode.target.startsWith('/')) trail.length = 1;
        names.unshift(...inode.target.split('/'));
      } else trail.push({ parent, name, path: join(current.path, name), inode });
    }
    return trail[trail.length - 1];
  }

  /** Copies the files that the node has written into a real directory, each under its absolute path. */
  copyTo(directory: string): void {
    const copy = (inode: Inode | undefined, path: string): void => {
      for (const name of inode?.entries.keys() ?? []) copy(inode?.child(name), join(path, name));
      if (inode?.type !== S_IFREG || inode.source !== undefined) return;
      fs.mkdirSync(dirname(path), { recursive: true });
      fs.writeFileSync(path, inode.bytes);
    };
    runOnHost(undefined, () => copy(this.#root, directory));
  }

  /** Frees the memory, even if something still refers to a host. */
  close(): void {
    this.#root.entries.clear();
  }
}
