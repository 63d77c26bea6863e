/** One process's view of its node's files: the working directory, the descriptors, and the rules of Linux. */
import { constants } from 'node:fs';
import { dirname, isAbsolute, resolve } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import type { Host } from '../../guard/host.ts';
import { fillRandomly } from '../randomness.ts';
import type { Disk, DiskWait, NameChange, NameOperation } from './disk.ts';
import type { FileThreads } from './file-threads.ts';
import { fail, Failure, type Inode, type NodeFiles, type Place, systemError } from './node-files.ts';

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY, O_NOFOLLOW } = constants;
const { S_IFCHR, S_IFDIR, S_IFLNK, S_IFREG } = constants;

/** Far above all real descriptors, so that one that reaches the real kernel names no file. */
const FIRST_DESCRIPTOR = 2 ** 24;
const BYTES_MAX = { name: 255, path: 4095 };
const STANDARD_STREAMS = ['stdin', 'stdout', 'stderr'];

interface OpenFile {
  readonly inode: Inode;
  readonly path: string;
  readonly flags: number;
  position: number;
}

/** The system calls of each host that has its own files. Only the hosts of applications do. */
export const mounts = new WeakMap<Host, SystemCalls>();

export class SystemCalls {
  readonly host: Host;
  readonly watchers = new Set<(event: 'rename' | 'change', path: string) => void>();
  cwd: string;
  readonly disk: Disk | undefined;
  /** If there are no threads, asynchronous calls take effect at once. */
  threads: FileThreads | undefined;
  readonly #files: NodeFiles;
  readonly #print: (text: string) => void;
  readonly #openFiles = new Map<number, OpenFile>();
  #nextDescriptor = FIRST_DESCRIPTOR;
  #mask = 0o022;
  #wait: DiskWait | undefined;

  constructor(host: Host, files: NodeFiles, cwd: string, print: (text: string) => void, disk?: Disk) {
    this.disk = disk;
    this.host = host;
    this.cwd = cwd;
    this.#files = files;
    this.#print = print;
    for (const [fd, name] of STANDARD_STREAMS.entries())
      this.#openFiles.set(fd, { inode: files.createDevice(name), path: '', flags: O_RDWR, position: 0 });
  }

  takeWait(): DiskWait | undefined {
    const wait = this.#wait;
    this.#wait = undefined;
    return wait;
  }

  chdir(path: string): void {
    try {
      if (this.find(path).type !== S_IFDIR) fail('ENOTDIR');
    } catch (error) {
      throw error instanceof Failure ? systemError(error.message, 'chdir', this.cwd, path) : error;
    }
    this.cwd = this.realpath(path);
  }

  umask(mask: string | number = this.#mask): number {
    const before = this.#mask;
    this.#mask = typeof mask === 'string' ? Number.parseInt(mask, 8) : mask;
    return before;
  }

  find(path: string, followsLink = true): Inode {
    return this.#locate(path, followsLink || path.endsWith('/')).inode ?? fail('ENOENT');
  }

  tryFind(path: string, followsLink = true): Inode | undefined {
    return attempt(() => this.#locate(path, followsLink).inode);
  }

  realpath(given: string): string {
    const { inode, path } = this.#locate(given, true);
    return inode === undefined ? fail('ENOENT') : path;
  }

  file(fd: number): OpenFile {
    return this.#openFiles.get(fd) ?? fail('EBADF');
  }

  open(path: string, flags: number, mode = 0o666): number {
    const has = (flag: number): boolean => (flags & flag) !== 0;
    const place = this.#locate(path, !has(O_NOFOLLOW | O_EXCL));
    if (has(O_CREAT) && path.endsWith('/')) fail('EISDIR');
    const creates = has(O_CREAT) && (has(O_EXCL) || place.inode === undefined);
    const inode = creates ? this.#create(place, S_IFREG, mode) : (place.inode ?? fail('ENOENT'));
    if (inode.type === S_IFLNK) fail('ELOOP');
    if (inode.type === S_IFDIR && has(O_WRONLY | O_RDWR)) fail('EISDIR');
    if (inode.type !== S_IFDIR && has(O_DIRECTORY)) fail('ENOTDIR');
    while (this.#openFiles.has(this.#nextDescriptor)) this.#nextDescriptor++;
    const fd = this.#nextDescriptor++;
    this.#openFiles.set(fd, { inode, path: place.path, flags, position: 0 });
    if (has(O_TRUNC) && !creates) this.truncate(fd, 0);
    return fd;
  }

  close(fd: number): void {
    if (!this.#openFiles.delete(fd)) fail('EBADF');
    // The lowest free number comes next, so a stale descriptor soon names another file.
    if (this.disk !== undefined && fd >= FIRST_DESCRIPTOR)
      this.#nextDescriptor = Math.min(this.#nextDescriptor, fd);
  }

  /** Without a position, `read` and `write` use the descriptor's own position, and advance it. */
  read(fd: number, into: Buffer, position?: number): number {
    const file = this.file(fd);
    const { inode } = file;
    if ((file.flags & O_WRONLY) !== 0) fail('EBADF');
    if (inode.type === S_IFDIR) fail('EISDIR');
    if (inode.device === 'zero') return into.fill(0).length;
    if (inode.device === 'random' || inode.device === 'urandom') return fillRandomly(this.host, into).length;
    this.#wait = this.#findDisk(file.path)?.read();
    const count = inode.bytes.subarray(position ?? file.position).copy(into);
    if (position === undefined) file.position += count;
    return count;
  }

  write(fd: number, bytes: Buffer, position?: number): number {
    const file = this.file(fd);
    const { inode } = file;
    if (!isWritable(file)) fail('EBADF');
    if (STANDARD_STREAMS.some((name) => name === inode.device)) this.#print(bytes.toString());
    if (inode.type === S_IFCHR || bytes.length === 0) return bytes.length;
    const start = (file.flags & O_APPEND) === 0 ? (position ?? file.position) : inode.size;
    const count = this.#findDisk(file.path)?.reserve(start, bytes.length) ?? bytes.length;
    this.#changeContent(file, start, bytes.subarray(0, count));
    if (position === undefined) file.position = start + count;
    // `O_SYNC` includes this bit.
    if ((file.flags & constants.O_DSYNC) !== 0) this.sync(fd);
    return count;
  }

  truncate(fd: number, size: number): void {
    const file = this.file(fd);
    if (!isWritable(file)) fail('EINVAL');
    this.#changeContent(file, size);
  }

  sync(fd: number): void {
    const { inode, path } = this.file(fd);
    this.#wait = this.#findDisk(path)?.sync(inode, path);
  }

  mkdir(path: string, mode: number): void {
    this.#create(this.#locate(path, false), S_IFDIR, mode);
  }

  /** Returns the first directory that was missing. */
  mkdirAll(path: string, mode: number): string | undefined {
    if (this.tryFind(path)?.type === S_IFDIR) return undefined;
    const parent = dirname(path);
    const isParentMissing = parent !== path && this.tryFind(parent) === undefined;
    const firstCreated = isParentMissing ? this.mkdirAll(parent, mode) : undefined;
    if (this.tryFind(path)?.type !== S_IFDIR) this.mkdir(path, mode);
    return firstCreated ?? resolve(this.cwd, path);
  }

  symlink(target: string, path: string): void {
    const inode = this.#create(this.#locateNewFile(path), S_IFLNK, 0);
    Object.assign(inode, { target, mode: S_IFLNK | 0o777 });
  }

  link(from: string, to: string): void {
    const inode = this.find(from, false);
    const place = this.#locateNewFile(to);
    if (inode.type === S_IFDIR) fail('EPERM');
    inode.links++;
    this.#changeNames('creation', { place, inode });
  }

  remove(path: string, what: 'file' | 'directory' | 'tree'): void {
    const place = this.#locate(path, false);
    const inode = place.inode ?? fail('ENOENT');
    if (inode.type === S_IFLNK && path.endsWith('/')) fail('ENOTDIR');
    if (what !== 'tree') assertRemovable(inode, what === 'directory');
    // A disk must see each removal, because a power failure may undo only some of them.
    else if (inode.type === S_IFDIR && this.disk !== undefined)
      for (const [name] of inode.list()) this.remove(`${place.path}/${name}`, 'tree');
    this.#changeNames('removal', { place, inode: undefined });
  }

  rename(fromPath: string, toPath: string): void {
    const from = this.#locate(fromPath, false);
    const to = this.#locate(toPath, false);
    const inode = from.inode ?? fail('ENOENT');
    if (inode.type !== S_IFDIR && [fromPath, toPath].some((path) => path.endsWith('/'))) fail('ENOTDIR');
    if (inode === to.inode) return;
    if (to.path.startsWith(`${from.path}/`)) fail('EINVAL');
    if (from.path.startsWith(`${to.path}/`)) fail('ENOTEMPTY');
    if (to.inode !== undefined) assertRemovable(to.inode, inode.type === S_IFDIR);
    inode.links++;
    this.#changeNames('rename', { place: from, inode: undefined }, { place: to, inode });
  }

  #locate(path: string, followsLink: boolean): Place {
    if (path === '') fail('ENOENT');
    if (Buffer.byteLength(path) > BYTES_MAX.path) fail('ENAMETOOLONG');
    const place = this.#files.locate(isAbsolute(path) ? path : `${this.cwd}/${path}`, followsLink);
    if (Buffer.byteLength(place.name) > BYTES_MAX.name) fail('ENAMETOOLONG');
    return path.endsWith('/') && place.inode?.type === S_IFREG ? fail('ENOTDIR') : place;
  }

  #locateNewFile(path: string): Place {
    const place = this.#locate(path, false);
    if (place.inode !== undefined) fail('EEXIST');
    return path.endsWith('/') ? fail('ENOENT') : place;
  }

  #create(place: Place, type: number, mode: number): Inode {
    if (place.inode !== undefined) fail('EEXIST');
    const inode = this.#files.createInode(type | (mode & 0o7777 & ~this.#mask), this.host.wall());
    this.#changeNames('creation', { place, inode });
    return inode;
  }

  #findDisk(path: string): Disk | undefined {
    return this.disk?.holds(path) === true ? this.disk : undefined;
  }

  /** Writes the bytes at `start`. Without any, the file ends there. */
  #changeContent({ inode, path }: OpenFile, start: number, bytes?: Buffer): void {
    const apply = (): void => {
      inode.resize(bytes === undefined ? start : Math.max(inode.size, start + bytes.length));
      bytes?.copy(inode.bytes, start);
      this.#touch(inode, 'change', path);
    };
    const disk = this.#findDisk(path);
    if (disk === undefined) apply();
    else disk.write(inode, path, start, bytes, apply);
  }

  #changeNames(kind: NameOperation, ...changes: NameChange[]): void {
    const apply = (): void => {
      for (const { place, inode } of changes) {
        if (place.inode !== undefined) place.inode.links--;
        place.parent.entries.set(place.name, inode);
        this.#touch(place.parent, 'rename', place.path);
      }
    };
    const disk = changes.map(({ place }) => this.#findDisk(dirname(place.path))).find(Boolean);
    if (disk === undefined) apply();
    else disk.changeNames(kind, changes, apply);
  }

  #touch({ times }: Inode, event: 'rename' | 'change', path: string): void {
    times.modify = times.change = this.host.wall();
    for (const watcher of this.watchers) watcher(event, path);
  }
}

function isWritable({ flags }: OpenFile): boolean {
  return (flags & (O_WRONLY | O_RDWR)) !== O_RDONLY;
}

function assertRemovable(inode: Inode, asDirectory: boolean): void {
  if (asDirectory && inode.list().length > 0) fail('ENOTEMPTY');
  if (!asDirectory && inode.type === S_IFDIR) fail('EISDIR');
}
