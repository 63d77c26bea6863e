/** The guest's files, as the host reads and writes them by system calls. */
import { ftruncateSync, mkdirSync, writeSync } from 'node:fs';
import { join, posix } from 'node:path';
import { withFile } from '../../../platform/process/with-file.ts';
import type { Guest } from './guest.ts';
import { OPEN } from './linux.ts';

const CHUNK_BYTES = 65_536;
const PATH_BYTES_MAX = 4096;
const SEEK = { end: 2, data: 3 };
/** `struct linux_dirent64` */
const DIRENT = { length: 16, type: 18, name: 19, directory: 4, file: 8 };

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

interface DirectoryEntry {
  readonly name: string;
  readonly isDirectory: boolean;
  readonly isFile: boolean;
}

export class GuestFiles {
  readonly #guest: Guest;

  constructor(guest: Guest) {
    this.#guest = guest;
  }

  open(path: string, flags = OPEN.read, mode = 0o644): number {
    return this.#guest.call('open', path, flags | OPEN.cloexec, mode);
  }

  withFile<T>(path: string, flags: number, use: (file: number) => T): T {
    const file = this.open(path, flags);
    try {
      return use(file);
    } finally {
      this.#guest.tryCall('close', file);
    }
  }

  exists(path: string): boolean {
    return this.#guest.tryCall('access', path, 0) === 0;
  }

  /** All bytes from this offset to the end of the file. */
  readFrom(file: number, offset: number): Buffer {
    const chunks: Buffer[] = [];
    for (let at = offset; ;) {
      const chunk = this.#guest.read(file, at);
      if (typeof chunk === 'number' || chunk.length === 0) return Buffer.concat(chunks);
      chunks.push(chunk);
      at += chunk.length;
    }
  }

  readText(path: string): string {
    return this.withFile(path, OPEN.read, (file) => this.readFrom(file, 0).toString());
  }

  /** Empty if there is no such link. */
  readLink(path: string): string {
    const target = Buffer.alloc(PATH_BYTES_MAX);
    const length = this.#guest.tryCall('readlink', path, target, target.length);
    return length < 0 ? '' : target.toString('utf8', 0, length);
  }

  readSize(file: number): number {
    return this.#guest.tryCall('lseek', file, 0, SEEK.end);
  }

  /** Without flags, it creates or empties the file. */
  write(path: string, content: string | Uint8Array, flags = OPEN.create): void {
    const bytes = Buffer.from(content);
    this.withFile(path, flags, (file) => {
      for (let at = 0; at < bytes.length;) {
        const chunk = bytes.subarray(at, at + CHUNK_BYTES);
        at += this.#guest.call('write', file, chunk, chunk.length);
      }
    });
  }

  /** Also makes the directories above it. Those that are new get the owner. */
  makeDirectory(path: string, owner?: Owner): void {
    if (this.exists(path)) return;
    this.makeDirectory(posix.dirname(path), owner);
    this.#guest.call('mkdir', path, 0o755);
    if (owner !== undefined) this.changeOwner(path, owner);
  }

  changeOwner(path: string, { uid, gid }: Owner): void {
    this.#guest.call('lchown', path, uid, gid);
  }

  list(directory: string): DirectoryEntry[] {
    const entries: DirectoryEntry[] = [];
    const buffer = Buffer.alloc(CHUNK_BYTES);
    this.withFile(directory, OPEN.read, (file) => {
      for (let end; (end = this.#guest.call('getdents', file, buffer, buffer.length)) > 0;)
        for (let at = 0; at < end; at += buffer.readUInt16LE(at + DIRENT.length)) {
          const name = buffer.toString('utf8', at + DIRENT.name, buffer.indexOf(0, at + DIRENT.name));
          const type = buffer[at + DIRENT.type];
          if (name !== '.' && name !== '..')
            entries.push({ name, isDirectory: type === DIRENT.directory, isFile: type === DIRENT.file });
        }
    });
    return entries;
  }

  hasFiles(directory: string): boolean {
    return this.list(directory).some(
      ({ name, isFile, isDirectory }) => isFile || (isDirectory && this.hasFiles(`${directory}/${name}`)),
    );
  }

  empty(directory: string): void {
    for (const { name, isDirectory } of this.list(directory)) {
      if (isDirectory) this.empty(`${directory}/${name}`);
      this.#guest.call(isDirectory ? 'rmdir' : 'unlink', `${directory}/${name}`);
    }
  }

  /**
   * Copies a directory to this machine, without its links, which could lead anywhere there. Holes stay holes: etcd, for
   * one, reserves 128 MB.
   */
  copyOut(directory: string, to: string, except: readonly string[]): void {
    mkdirSync(to, { recursive: true });
    for (const { name, isDirectory, isFile } of this.list(directory)) {
      const path = `${directory}/${name}`;
      if (isDirectory) this.copyOut(path, join(to, name), except);
      else if (isFile && !except.includes(path))
        this.withFile(path, OPEN.read, (file) =>
          withFile(join(to, name), 'w', (copy) => this.#copyFile(file, copy)),
        );
    }
  }

  #copyFile(file: number, copy: number): void {
    ftruncateSync(copy, this.readSize(file));
    for (let at = 0; (at = this.#guest.tryCall('lseek', file, at, SEEK.data)) >= 0;) {
      const chunk = this.#guest.read(file, at);
      if (typeof chunk === 'number' || chunk.length === 0) return;
      at += writeSync(copy, chunk, 0, chunk.length, at);
    }
  }
}
