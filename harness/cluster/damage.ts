/**
 * Computes damage to the files of a disk: which bits, lengths and blocks change. The result is a list of small edits,
 * which each runtime applies in its own way to real files, files in a container or simulated ones. So a file that the
 * node is writing to changes only in the few damaged bytes.
 */
import type { BlockPlace, FlippedBit, SwappedBlocks, TruncatedFile } from './cluster.ts';

/** The bytes of a file. Only the damaged ones are read, so a big file need not be loaded. */
export interface Bytes {
  readonly length: number;
  subarray(start: number, end: number): Uint8Array;
}

export type Contents = ReadonlyMap<string, Bytes>;

/** Overwrites bytes of a file, or truncates it to `length`. */
export type Edit =
  | { readonly file: string; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly file: string; readonly length: number };

export interface Damage<T> {
  readonly edits: readonly Edit[];
  readonly done: readonly T[];
}

/** Size of a block: the classic sector size. Small disks get smaller blocks. */
const BLOCK_BYTES = 512;
const BLOCKS_MIN = 8;

/** Flips a bit at each place. Here a place selects a bit, not a byte. */
export function flipBits(contents: Contents, places: readonly number[]): Damage<FlippedBit> {
  const files = new EditedFiles(contents);
  const done = places.flatMap((place): FlippedBit[] => {
    const at = files.locate(place, 8);
    if (at === undefined) return [];
    const offset = Math.floor(at.offset / 8);
    const was = files.byte(at.file, offset);
    const is = was ^ (1 << (at.offset % 8));
    files.write(at.file, offset, Uint8Array.of(is));
    return [{ file: at.file, offset, was, is }];
  });
  return { edits: files.edits, done };
}

/** Restores the bits that are still as `flipBits` left them. The caller checks that each file is still the same one. */
export function unflipBits(contents: Contents, bits: readonly FlippedBit[]): readonly Edit[] {
  const files = new EditedFiles(contents);
  // Last flip first, because several flips may have hit the same byte.
  for (const { file, offset, was, is } of bits.toReversed()) {
    if (offset >= files.size(file)) continue;
    const mask = was ^ is;
    const now = files.byte(file, offset);
    const isStillFlipped = (now & mask) === (is & mask);
    if (isStillFlipped) files.write(file, offset, Uint8Array.of(now ^ mask));
  }
  return files.edits;
}

export function truncateFiles(contents: Contents, places: readonly number[]): Damage<TruncatedFile> {
  const files = new EditedFiles(contents);
  const done = places.flatMap((place): TruncatedFile[] => {
    const at = files.locate(place);
    if (at === undefined) return [];
    const was = files.size(at.file);
    files.truncate(at.file, at.offset);
    return [{ file: at.file, was, is: at.offset }];
  });
  return { edits: files.edits, done };
}

/**
 * Exchanges the blocks at each pair of places, one after the other. If one block is short because its file ends, only
 * as many bytes are exchanged. Blocks with equal bytes are skipped.
 */
export function swapBlocks(
  contents: Contents,
  pairs: readonly (readonly [number, number])[],
): Damage<SwappedBlocks> {
  const files = new EditedFiles(contents);
  const size = blockBytes(files.total);
  const done = pairs.flatMap(([first, second]): SwappedBlocks[] => {
    const a = files.blockAt(first, size);
    const b = files.blockAt(second, size);
    if (a === undefined || b === undefined) return [];
    const bytes = Math.min(size, files.size(a.file) - a.offset, files.size(b.file) - b.offset);
    const inA = files.slice(a, bytes);
    const inB = files.slice(b, bytes);
    if (Buffer.compare(inA, inB) === 0) return [];
    files.write(a.file, a.offset, inB);
    files.write(b.file, b.offset, inA);
    return [{ bytes, blocks: [a, b] }];
  });
  return { edits: files.edits, done };
}

/** The block size for a disk with `total` bytes: a power of two that yields at least `BLOCKS_MIN` blocks. */
function blockBytes(total: number): number {
  return Math.min(BLOCK_BYTES, 2 ** Math.floor(Math.log2(Math.max(1, total / BLOCKS_MIN))));
}

/** Collects edits without changing the files. Reads see the edits that were made so far. */
class EditedFiles {
  readonly edits: Edit[] = [];
  readonly #contents: Contents;
  readonly #sizes: Map<string, number>;

  constructor(contents: Contents) {
    this.#contents = contents;
    this.#sizes = new Map(Array.from(contents, ([file, { length }]) => [file, length]));
  }

  get total(): number {
    return [...this.#sizes.values()].reduce((sum, length) => sum + length, 0);
  }

  size(file: string): number {
    return this.#sizes.get(file) ?? 0;
  }

  byte(file: string, offset: number): number {
    return this.slice({ file, offset }, 1)[0];
  }

  slice({ file, offset }: BlockPlace, bytes: number): Uint8Array {
    const slice = new Uint8Array(this.#contents.get(file)?.subarray(offset, offset + bytes) ?? []);
    for (const edit of this.edits) {
      if (edit.file !== file || 'length' in edit) continue;
      const start = Math.max(offset, edit.offset);
      const end = Math.min(offset + bytes, edit.offset + edit.bytes.length);
      if (start < end) slice.set(edit.bytes.subarray(start - edit.offset, end - edit.offset), start - offset);
    }
    return slice;
  }

  /** The file and offset of a place. With 8 units per byte, the offset counts bits. */
  locate(place: number, unitsPerByte = 1): BlockPlace | undefined {
    let offset = Math.floor(place * this.total * unitsPerByte);
    for (const [file, length] of this.#sizes) {
      if (offset < length * unitsPerByte) return { file, offset };
      offset -= length * unitsPerByte;
    }
    return undefined;
  }

  blockAt(place: number, size: number): BlockPlace | undefined {
    const at = this.locate(place);
    return at === undefined ? undefined : { file: at.file, offset: at.offset - (at.offset % size) };
  }

  write(file: string, offset: number, bytes: Uint8Array): void {
    this.edits.push({ file, offset, bytes });
  }

  truncate(file: string, length: number): void {
    this.#sizes.set(file, length);
    this.edits.push({ file, length });
  }
}

export function applyEdit(bytes: Uint8Array, edit: Edit): Uint8Array {
  if ('length' in edit) return bytes.slice(0, edit.length);
  const changed = new Uint8Array(bytes);
  changed.set(edit.bytes, edit.offset);
  return changed;
}
