/**
 * The disk of a process node: the files in its data directory, which the harness can damage, copy and restore. Every
 * method is synchronous, so no other part of the harness sees a half-done change. The caller must stop the node, so
 * that it sees none either.
 */
import {
  chmodSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  readSync,
  rmSync,
  symlinkSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { Directory } from '../../cluster/directory.ts';
import { withFile } from './with-file.ts';

const ZEROS = Buffer.alloc(65_536);

export class NodeDirectory extends Directory {
  readonly #copies: string;

  /** @param copies the directory for saved copies */
  constructor(path: string, copies: string) {
    super(path);
    this.#copies = copies;
  }

  /** Copies all files to this directory, which is created, except those with the given absolute paths. */
  copyTo(directory: string, except: readonly string[] = []): void {
    rmSync(directory, { recursive: true, force: true });
    copy(this.path, directory, except);
  }

  copyFrom(directory: string): void {
    copy(directory, this.path, []);
  }

  save(id: number): void {
    this.copyTo(join(this.#copies, String(id)));
  }

  load(id: number): void {
    rmSync(this.path, { recursive: true, force: true });
    copy(join(this.#copies, String(id)), this.path, []);
  }

  wipe(): void {
    for (const name of readdirSync(this.path))
      rmSync(join(this.path, name), { recursive: true, force: true });
  }
}

/** Keeps links and modes: PostgreSQL refuses a directory that others can read. Sockets and pipes are left out. */
function copy(from: string, to: string, except: readonly string[]): void {
  if (except.includes(from)) return;
  const found = lstatSync(from);
  if (found.isSymbolicLink()) {
    symlinkSync(readlinkSync(from), to);
  } else if (found.isDirectory()) {
    mkdirSync(to, { recursive: true });
    for (const name of readdirSync(from)) copy(join(from, name), join(to, name), except);
    chmodSync(to, found.mode);
  } else if (found.isFile()) {
    withFile(from, 'r', (source) => withFile(to, 'w', (sink) => copySparsely(source, sink, found.size)));
    chmodSync(to, found.mode);
  }
}

/** Zeros become holes. Otherwise each copy of a new etcd's disk would take 128 MB. */
function copySparsely(source: number, sink: number, size: number): void {
  const buffer = Buffer.allocUnsafe(ZEROS.length);
  ftruncateSync(sink, size);
  for (let at = 0; at < size; at += buffer.length) {
    const count = readSync(source, buffer, 0, buffer.length, at);
    if (buffer.compare(ZEROS, 0, count, 0, count) !== 0) writeSync(sink, buffer, 0, count, at);
  }
}
