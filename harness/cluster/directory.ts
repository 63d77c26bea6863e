/**
 * Applies damage (damage.ts) to the real files below a directory, while their program may be running. Each file stays
 * open from the first read to the last write, so an edit never hits another file that has taken its name.
 *
 * Preallocated zeros do not count as content, or hardly any damage would hit the data: etcd starts with 128 MB of zeros
 * around a few kB. If there are many files, most bytes are in logs and in files that a test never reads, such as
 * PostgreSQL's templates. So each round of bit flips then goes to one recently written file, a different one each time.
 */
import assert from 'node:assert';
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, readdirSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sum } from '../base/collections.ts';
import { createRandom } from '../base/random.ts';
import type { FlippedBit, SwappedBlocks, TruncatedFile } from './cluster.ts';
import { flipBits, swapBlocks, truncateFiles, unflipBits } from './damage.ts';
import type { Bytes, Contents, Damage } from './damage.ts';

/** Zeros at the end of a file count as preallocated if there are at least this many. */
const UNUSED_BYTES_MIN = 4096;
const FEW_FILES_MAX = 8;
const RECENT_FILES_MAX = 16;
/** A rotating log always has a new, large file. So each choice of a file divides the weight of its folder by this. */
const FOLDER_DISCOUNT = 16;
const ZEROS = Buffer.alloc(65_536);

export class Directory {
  readonly path: string;
  /** For each flipped bit, the identity of its file, so that `unflip` spares a new file of the same name. */
  readonly #flippedIn = new Map<string, string>();
  readonly #chosenFiles = new Set<string>();

  constructor(path: string) {
    this.path = path;
  }

  flip(places: readonly number[]): readonly FlippedBit[] {
    return this.#damage((files) => {
      const contents = files.size > FEW_FILES_MAX ? this.#chooseRecentFile(files, places) : usedParts(files);
      const damage = flipBits(contents, places);
      for (const bit of damage.done) this.#flippedIn.set(toKey(bit), requireOpenFile(files, bit).identity);
      return damage;
    });
  }

  unflip(bits: readonly FlippedBit[]): void {
    this.#damage((files) => {
      const isInSameFile = (bit: FlippedBit): boolean =>
        this.#flippedIn.get(toKey(bit)) === files.get(bit.file)?.identity;
      const flips = bits.filter(isInSameFile);
      // Damage may be repaired long after it was done, when the program has used the byte for something else.
      const isUnchanged = ({ file, offset }: FlippedBit): boolean =>
        flips.some((bit) => bit.file === file && bit.offset === offset && bit.is === this.byte(file, offset));
      return { edits: unflipBits(files, flips.filter(isUnchanged)), done: [] };
    });
    for (const bit of bits) this.#flippedIn.delete(toKey(bit));
  }

  truncate(places: readonly number[]): readonly TruncatedFile[] {
    return this.#damage((files) => truncateFiles(usedParts(files), places));
  }

  swap(pairs: readonly (readonly [number, number])[]): readonly SwappedBlocks[] {
    return this.#damage((files) => swapBlocks(usedParts(files), pairs));
  }

  hasFiles(): boolean {
    return this.#listFiles('').length > 0;
  }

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

  /** Chooses one file at random, weighted by size. Returns all files if each has been chosen before. */
  #chooseRecentFile(files: OpenFiles, places: readonly number[]): Contents {
    const candidates = [...files].filter(([name, { length }]) => length > 0 && !this.#chosenFiles.has(name));
    candidates.sort(([, a], [, b]) => b.writtenMs - a.writtenMs);
    const recent = usedParts(new Map(candidates.slice(0, RECENT_FILES_MAX)));
    const chosenByFolder = Map.groupBy(this.#chosenFiles, (name) => dirname(name));
    const weigh = ([name, { length }]: [string, Bytes]): number =>
      length / FOLDER_DISCOUNT ** (chosenByFolder.get(dirname(name))?.length ?? 0);
    let remainingWeight = createRandom(places.join()).next() * sum([...recent].map(weigh));
    for (const [name, bytes] of recent) {
      remainingWeight -= weigh([name, bytes]);
      if (remainingWeight >= 0) continue;
      this.#chosenFiles.add(name);
      return new Map([[name, bytes]]);
    }
    return usedParts(files);
  }

  #damage<T>(plan: (files: OpenFiles) => Damage<T>): readonly T[] {
    const files = new Map<string, OpenFile>();
    try {
      for (const name of this.#listFiles('').sort())
        ifReachable(() => files.set(name, new OpenFile(join(this.path, name))));
      const { edits, done } = plan(files);
      this.withRoom(() => {
        for (const edit of edits) {
          const { descriptor } = requireOpenFile(files, edit);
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
  #listFiles(parent: string): string[] {
    const entries = ifReachable(() => readdirSync(join(this.path, parent), { withFileTypes: true })) ?? [];
    return entries.flatMap((entry) => {
      const name = join(parent, entry.name);
      if (entry.isDirectory()) return this.#listFiles(name);
      const belongsToRuntime = parent === '' && name.startsWith('.');
      return entry.isFile() && !belongsToRuntime ? [name] : [];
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

  /** The file without its preallocated zeros. Reads backwards, up to the last byte that is not zero. */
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

function requireOpenFile(files: OpenFiles, { file }: { readonly file: string }): OpenFile {
  const open = files.get(file);
  assert(open !== undefined, `cannot corrupt ${file}, because the file is not open`);
  return open;
}

function toKey({ file, offset, was, is }: FlippedBit): string {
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
