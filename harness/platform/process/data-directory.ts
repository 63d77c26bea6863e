/**
 * A server's files, which are reset before each run. PostgreSQL has a thousand files, and a run changes only a few. So
 * each restored file gets a fixed modification time in the past, and is rewritten only if that time has changed.
 */
import { hash } from 'node:crypto';
import {
  chownSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import type { LocalUser } from './user.ts';

export type Snapshot = ReadonlyMap<string, Buffer | Snapshot>;

const RESTORED_TIME = new Date(Date.UTC(2000, 0, 1));

export class DataDirectory {
  readonly path: string;
  /** The server's user, if it is not that of the harness. */
  readonly owner: LocalUser | undefined;

  constructor(path: string, owner: LocalUser | undefined) {
    this.path = path;
    this.owner = owner;
    this.restore(new Map());
  }

  /** Equal files share a buffer, because a cluster begins with three copies of one database. */
  read(path = this.path, known = new Map<string, Buffer>()): Snapshot {
    const readFile = (file: string): Buffer => {
      const bytes = readFileSync(file);
      return known.getOrInsert(hash('sha1', bytes), bytes);
    };
    return new Map(
      readdirSync(path, { withFileTypes: true }).map((entry) => {
        const below = `${path}/${entry.name}`;
        return [entry.name, entry.isDirectory() ? this.read(below, known) : readFile(below)];
      }),
    );
  }

  restore(content: Snapshot | Buffer, path = this.path): void {
    const found = lstatSync(path, { throwIfNoEntry: false });
    const isChanged = found?.mtimeMs !== RESTORED_TIME.getTime();
    if (Buffer.isBuffer(content)) {
      if (!isChanged) return;
      // Truncating a file makes ext4 write it to the disk.
      const isInPlace = found?.isFile() === true && found.size <= content.length;
      if (found !== undefined && !isInPlace) rmSync(path, { recursive: true });
      writeFileSync(path, content, { mode: 0o600, flag: isInPlace ? 'r+' : 'wx' });
    } else {
      if (found?.isDirectory() !== true) {
        rmSync(path, { force: true });
        mkdirSync(path, { mode: 0o700 });
      }
      for (const name of isChanged ? readdirSync(path) : [])
        if (!content.has(name)) rmSync(`${path}/${name}`, { recursive: true });
      for (const [name, entry] of content) this.restore(entry, `${path}/${name}`);
      if (!isChanged) return;
    }
    if (this.owner !== undefined) chownSync(path, this.owner.uid, this.owner.gid);
    utimesSync(path, RESTORED_TIME, RESTORED_TIME);
  }
}
