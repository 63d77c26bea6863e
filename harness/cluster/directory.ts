/**
 * Applies damage (damage.ts) to the real files below a directory, while their program may be running. Each file stays
 * open from the first read to the last write, so an edit never hits another file that has taken its name.
 *
 * Databases preallocate files: etcd starts with 128 MB of zeros around a few kB of data. Such zeros do not count as
 * contents, or hardly any damage would hit the data.
 *
 * Among many files, most bytes are in logs and in files that a test never uses, such as PostgreSQL's templates. And a
 * program that notices damage in one file often replaces the others too. So there, one round of bit flips goes to one
 * recently written file, and the next round to another.
 */
import assert from 'node:assert';
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, readdirSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sum } from '../base/collections.ts';
import { createRandom } from '../base/random.ts';
import type { FlippedBit, SwappedBlocks, TruncatedFile } from './cluster.ts';
import {
  type Bytes,
  type Contents,
  type Damage,
  flipBits,
  swapBlocks,
  truncateFiles,
  unflipBits,
} from './damage.ts';

/** Zeros at the end of a file count as preallocated if there are at least this many. */
const UNUSED_BYTES_MIN = 4096;
const FEW_FILES = 8;
const RECENT_FILES = 16;
/** A log that rotates always has a new, large file. So each turn divides the chances of its folder by this number. */
const FOLDER_DISCOUNT = 16;
const ZEROS = Buffer.alloc(65_536);

export class Directory {
  readonly path: string;
  /** The identity of the file in which each bit was flipped. */
  readonly #flippedIn = new Map<string, string>();
  /** The files that `#focus` has chosen. */
  readonly #chosen = new Set<string>();

  constructor(path: string) {
    this.path = path;
  }

  flip(places: readonly number[]): readonly FlippedBit[] {
    return this.#damage((files) => {
      const damage = flipBits(files.size > FEW_FILES ? this.#focus(files, places) : usedParts(files), places);
      for (const bit of damage.done) this.#flippedIn.set(keyOf(bit), fileOf(files, bit).identity);
      return damage;
    });
  }

  unflip(bits: readonly FlippedBit[]): void {
    this.#damage((files) => {
      const left = bits.filter((bit) => this.#flippedIn.get(keyOf(bit)) === files.get(bit.file)?.identity);
      // Damage may be repaired long after it was done, when the program has used the byte for something else.
      const isUnchanged = ({ file, offset }: FlippedBit): boolean =>
        left.some((bit) => bit.file === file && bit.offset === offset && bit.is === this.byte(file, offset));
      return { edits: unflipBits(files, left.filter(isUnchanged)), done: [] };
    });
    for (const bit of bits) this.#flippedIn.delete(keyOf(bit));
  }

  truncate(places: readonly number[]): readonly TruncatedFile[] {
    return this.#damage((files) => truncateFiles(usedParts(files), places));
  }

  swap(pairs: readonly (readonly [number, number])[]): readonly SwappedBlocks[] {
    return this.#damage((files) => swapBlocks(usedParts(files), pairs));
  }

  hasFiles(): boolean {
    return this.#names('').length > 0;
  }

  /** Undefined if the file is missing or too short. */
  byte(name: string, offset: number): number | undefined {
    const file = ifReachable(() => new OpenFile(join(this.path, name)));
    try {
      return file !== undefined && offset < file.length ? file.subarray(offset, offset + 1)[0] : undefined;
    } finally {
      file?.close();
    }
  }

  /** Runs a write. Writing into a hole of a sparse file takes space, so a subclass that fills the disk frees some. */
  protected withRoom(write: () => void): void {
    write();
  }

  /** Chooses one file, with a chance by its size. Returns all files once each has had its turn. */
  #focus(files: OpenFiles, places: readonly number[]): Contents {
    const fresh = [...files].filter(([name, { length }]) => length > 0 && !this.#chosen.has(name));
    const recent = usedParts(
      new Map(fresh.sort(([, a], [, b]) => b.writtenMs - a.writtenMs).slice(0, RECENT_FILES)),
    );
    const chosenByFolder = Map.groupBy(this.#chosen, (name) => dirname(name));
    const weigh = ([name, { length }]: [string, Bytes]): number =>
      length / FOLDER_DISCOUNT ** (chosenByFolder.get(dirname(name))?.length ?? 0);
    let rest = createRandom(places.join()).next() * sum([...recent].map(weigh));
    for (const [name, bytes] of recent) {
      rest -= weigh([name, bytes]);
      if (rest >= 0) continue;
      this.#chosen.add(name);
      return new Map([[name, bytes]]);
    }
    return usedParts(files);
  }

  #damage<T>(plan: (files: OpenFiles) => Damage<T>): readonly T[] {
    const files = new Map<string, OpenFile>();
    try {
      for (const name of this.#names('').sort())
        ifReachable(() => files.set(name, new OpenFile(join(this.path, name))));
      const { edits, done } = plan(files);
      this.withRoom(() => {
        for (const edit of edits) {
          const { descriptor } = fileOf(files, edit);
          if ('length' in edit) ftruncateSync(descriptor, edit.length);
          else writeSync(descriptor, edit.bytes, 0, edit.bytes.length, edit.offset);
        }
      });
      return done;
    } finally {
      for (const file of files.values()) file.close();
    }
  }

  /** Skips links, and hidden files at the top level, which belong to the node's runtime (node/durable-file.ts). */
  #names(parent: string): string[] {
    const entries = ifReachable(() => readdirSync(join(this.path, parent), { withFileTypes: true })) ?? [];
    return entries.flatMap((entry) => {
      const name = join(parent, entry.name);
      if (entry.isDirectory()) return this.#names(name);
      return entry.isFile() && (parent !== '' || !name.startsWith('.')) ? [name] : [];
    });
  }
}

type OpenFiles = ReadonlyMap<string, OpenFile>;

class OpenFile implements Bytes {
  readonly descriptor: number;
  readonly length: number;
  /** Distinguishes the file from others with the same name. Inode numbers are reused, but birth times are not. */
  readonly identity: string;
  readonly writtenMs: number;

  constructor(path: string) {
    this.descriptor = openSync(path, 'r+');
    const { size, ino, birthtimeNs, mtimeMs } = fstatSync(this.descriptor, { bigint: true });
    this.writtenMs = Number(mtimeMs);
    this.length = Number(size);
    this.identity = `${ino} ${birthtimeNs}`;
  }

  subarray(start: number, end: number): Buffer {
    const bytes = Buffer.alloc(end - start);
    readSync(this.descriptor, bytes, 0, bytes.length, start);
    return bytes;
  }

  /** The file without its preallocated zeros. */
  usedPart(): Bytes {
    let used = 0;
    for (let end = this.length; end > 0 && used === 0; end -= ZEROS.length) {
      const start = Math.max(0, end - ZEROS.length);
      const chunk = this.subarray(start, end);
      if (!chunk.equals(ZEROS.subarray(0, chunk.length))) used = start + chunk.findLastIndex(Boolean) + 1;
    }
    if (this.length - used < UNUSED_BYTES_MIN) return this;
    return { length: used, subarray: (start, end) => this.subarray(start, end) };
  }

  close(): void {
    closeSync(this.descriptor);
  }
}

function usedParts(files: OpenFiles): Contents {
  return new Map(Array.from(files, ([name, file]) => [name, file.usedPart()]));
}

function fileOf(files: OpenFiles, { file }: { readonly file: string }): OpenFile {
  const open = files.get(file);
  assert(open !== undefined, `cannot corrupt ${file}, because the file is not open`);
  return open;
}

function keyOf({ file, offset, was, is }: FlippedBit): string {
  return `${offset} ${was} ${is} ${file}`;
}

/** Undefined if the program has removed the file meanwhile, has made it read-only, or executes it. */
function ifReachable<T>(open: () => T): T | undefined {
  try {
    return open();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EACCES' || code === 'ETXTBSY') return undefined;
    throw error;
  }
}
