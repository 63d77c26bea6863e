/**
 * SQLite's native code cannot see a node's files, which are in memory. So while a database is open, SQLite has a real
 * *working copy* of it and of its journals, and the node's files show what that copy holds. A closed database is an
 * ordinary file again.
 *
 * When a process dies, the node keeps the bytes of that moment. So SQLite recovers from its journal at the next start,
 * as after a real kill.
 */
import fs from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import { type Host, runOnHost } from '../../guard/host.ts';
import { type Inode, type NodeFiles, type Place, S_IFREG } from '../files/node-files.ts';
import { mounts } from '../files/system-calls.ts';
import { createRefusal, refuse } from '../replace.ts';
import { createScratchDirectory } from './scratch.ts';

export const SUFFIXES = ['', '-journal', '-wal', '-shm'];

export interface DatabaseUse {
  /** Absolute, without symbolic links. */
  readonly path: string;
  readonly isReadOnly: boolean;
}

interface Copy {
  readonly files: readonly (Place & { readonly inode: Inode })[];
  users: number;
}

export const workingCopies = new WeakMap<Host, WorkingCopies>();

export class WorkingCopies {
  readonly #host: Host;
  readonly #files: NodeFiles;
  readonly #onOpen: (use: DatabaseUse) => void;
  /** Both are by the path on the node. */
  readonly #realPaths = new Map<string, string>();
  readonly #copies = new Map<string, Copy>();
  #scratch: string | undefined;

  /** @param onOpen called before SQLite opens a file, and may throw a refusal */
  constructor(host: Host, files: NodeFiles, onOpen: (use: DatabaseUse) => void) {
    this.#host = host;
    this.#files = files;
    this.#onOpen = onOpen;
  }

  resolve(given: string): string {
    const path = isAbsolute(given) ? given : `${process.cwd()}/${given}`;
    return this.#locate(path)?.path ?? path;
  }

  /** The real path for a path on the node. Without a copy its directory is missing, so SQLite cannot open it. */
  toReal(path: string): string {
    if (this.#host.hasEnded) throw new Error('the process has exited');
    const scratch = (this.#scratch ??= this.#createScratch());
    return this.#realPaths.getOrInsertComputed(path, () =>
      join(scratch, String(this.#realPaths.size), 'database'),
    );
  }

  toSimulated(real: unknown): unknown {
    return [...this.#realPaths].find(([, realPath]) => realPath === real)?.[0] ?? real;
  }

  isOpen(path: string): boolean {
    return (this.#copies.get(path)?.users ?? 0) > 0;
  }

  /** Makes sure that there is a copy. Without a user, it lasts until the program next looks at the file. */
  provide(use: DatabaseUse): void {
    const { path } = use;
    const real = this.toReal(path);
    if (this.isOpen(path)) {
      this.#onOpen(use);
      return;
    }
    // If the path cannot be a database, there is no copy, and SQLite reports its usual error.
    const place = this.#locate(path);
    if (place === undefined || (place.inode !== undefined && place.inode.type !== S_IFREG)) return;
    this.#onOpen(use);
    if (place.inode?.refresh !== undefined)
      refuse(this.#host, `SQLite for ${path}`, 'a database that is open under two names is not simulated');
    runOnHost(undefined, () => fs.mkdirSync(dirname(real)));
    const copy = { files: SUFFIXES.map((suffix) => this.#copyToReal(place, suffix, real)), users: 0 };
    this.#copies.set(path, copy);
    for (const [at, { inode }] of copy.files.entries())
      inode.refresh = () =>
        copy.users > 0 ? this.#copyFromReal(inode, real + SUFFIXES[at]) : this.#removeCopy(path);
  }

  hold(use: DatabaseUse): () => void {
    this.provide(use);
    let copy = this.#copies.get(use.path);
    if (copy !== undefined) copy.users++;
    return () => {
      if (copy !== undefined && --copy.users === 0) this.#removeCopy(use.path);
      // A second call must not release the copy again.
      copy = undefined;
    };
  }

  #locate(path: string): Place | undefined {
    return attempt(() => this.#files.locate(path, true));
  }

  #createScratch(): string {
    const scratch = runOnHost(undefined, createScratchDirectory);
    mounts.get(this.#host)?.watchers.add((_, path) => this.#refuseChange(path));
    this.#host.cleanups.add(() => {
      for (const path of this.#copies.keys()) this.#removeCopy(path);
      runOnHost(undefined, () => fs.rmSync(scratch, { recursive: true }));
    });
    return scratch;
  }

  #refuseChange(changed: string): void {
    for (const [path, { files, users }] of this.#copies) {
      if (!files.some((file) => `${file.path}/`.startsWith(`${changed}/`))) continue;
      const why = `SQLite has ${path} open, and would not see the change`;
      if (users === 0) this.#removeCopy(path);
      else this.#host.refuse(createRefusal(this.#host, `node:fs to change ${changed}`, why));
    }
  }

  #copyToReal({ parent, name, path }: Place, suffix: string, real: string): Copy['files'][number] {
    const found = parent.child(name + suffix);
    const inode = found ?? this.#files.createInode(S_IFREG | 0o644, this.#host.wall());
    if (found === undefined) parent.entries.set(name + suffix, inode);
    else runOnHost(undefined, () => fs.writeFileSync(real + suffix, found.bytes));
    return { parent, name: name + suffix, path: path + suffix, inode };
  }

  #copyFromReal(inode: Inode, real: string): void {
    const bytes = runOnHost(undefined, () => (fs.existsSync(real) ? fs.readFileSync(real) : undefined));
    inode.isAbsent = bytes === undefined;
    if (bytes !== undefined) inode.adopt(bytes, this.#host.wall());
  }

  #removeCopy(path: string): void {
    const copy = this.#copies.get(path);
    const real = this.#realPaths.get(path);
    if (copy === undefined || real === undefined) return;
    this.#copies.delete(path);
    for (const [at, { parent, name, inode }] of copy.files.entries()) {
      inode.refresh = undefined;
      this.#copyFromReal(inode, real + SUFFIXES[at]);
      if (inode.isAbsent) parent.entries.set(name, undefined);
    }
    runOnHost(undefined, () => fs.rmSync(dirname(real), { recursive: true }));
  }
}
