/** Damages, copies and replaces the files in the data directory of an ordinary program. All of that is durable. */
import assert from 'node:assert';
import type { FlippedBit, SwappedBlocks, TruncatedFile } from '../../cluster/cluster.ts';
import { type Damage, flipBits, swapBlocks, truncateFiles } from '../../cluster/damage.ts';
import { Inode, S_IFDIR, S_IFREG } from '../builtins/files/node-files.ts';

export class DiskContents {
  readonly #root: Inode;
  readonly #flush: () => void;
  /** The flipped bits that the program has not overwritten. They stay with their file when it is renamed. */
  readonly #flipped = new Map<FlippedBit, Inode>();
  readonly #saved = new Map<number, Inode>();

  constructor(root: Inode, flush: () => void) {
    this.#root = root;
    this.#flush = flush;
  }

  get files(): Map<string, Inode> {
    return new Map(listFiles(this.#root, ''));
  }

  flip(places: readonly number[]): readonly FlippedBit[] {
    const { files } = this;
    const bits = this.#damage((contents) => flipBits(contents, places));
    for (const bit of bits) this.#flipped.set(bit, files.get(bit.file) as Inode);
    return bits;
  }

  unflip(bits: readonly FlippedBit[]): void {
    this.#flush();
    for (const bit of bits) {
      const bytes = this.#flipped.get(bit)?.bytes;
      this.#flipped.delete(bit);
      if (bytes !== undefined && bit.offset < bytes.length) bytes[bit.offset] ^= bit.was ^ bit.is;
    }
  }

  /** Call before the program changes this range of a file. */
  overwrite(inode: Inode, start: number, end: number): void {
    for (const [bit, flipped] of this.#flipped)
      if (flipped === inode && bit.offset >= start && bit.offset < end) this.#flipped.delete(bit);
  }

  truncate(places: readonly number[]): readonly TruncatedFile[] {
    return this.#damage((contents) => truncateFiles(contents, places));
  }

  swap(pairs: readonly (readonly [number, number])[]): readonly SwappedBlocks[] {
    return this.#damage((contents) => swapBlocks(contents, pairs));
  }

  save(id: number): void {
    this.#saved.set(id, copyTree(this.#root));
  }

  load(id: number): void {
    const saved = this.#saved.get(id);
    assert(saved !== undefined, 'a disk is saved before it is loaded');
    this.wipe();
    for (const [name, inode] of saved.list()) this.#root.entries.set(name, copyTree(inode));
  }

  wipe(): void {
    this.#flush();
    this.#root.entries.clear();
  }

  #damage<T>(plan: (contents: Map<string, Buffer>) => Damage<T>): readonly T[] {
    const { files } = this;
    const { edits, done } = plan(new Map([...files].map(([path, { bytes }]) => [path, bytes])));
    this.#flush();
    for (const edit of edits) {
      const inode = files.get(edit.file) as Inode;
      // `resize` also detaches a file from the real file that it was read from, so it is called for every edit.
      inode.resize('length' in edit ? edit.length : inode.size);
      if ('bytes' in edit) inode.bytes.set(edit.bytes, edit.offset);
    }
    return done;
  }
}

function listFiles(directory: Inode, prefix: string): [string, Inode][] {
  return directory.list().flatMap(([name, inode]): [string, Inode][] => {
    if (inode.type === S_IFDIR) return listFiles(inode, `${prefix}${name}/`);
    return inode.type === S_IFREG ? [[prefix + name, inode]] : [];
  });
}

function copyTree(inode: Inode): Inode {
  const copy = new Inode(inode.number, inode.mode, inode.times.modify);
  copy.target = inode.target;
  copy.device = inode.device;
  if (inode.type === S_IFDIR)
    for (const [name, child] of inode.list()) copy.entries.set(name, copyTree(child));
  if (inode.type !== S_IFREG) return copy;
  copy.resize(inode.size);
  inode.bytes.copy(copy.bytes);
  return copy;
}
