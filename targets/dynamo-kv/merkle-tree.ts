/**
 * A Merkle tree over the keys that two nodes share (Merkle, "A Digital Signature Based on a Conventional Encryption
 * Function", CRYPTO 1987). Equal trees have equal digests, and where two trees differ, the digests of their parts say
 * in which part. So two replicas find the keys that differ without a list of all keys.
 *
 * Each hexadecimal digit of a key's hash chooses one of 16 parts. A tree with few keys has no parts. So the form of a
 * tree depends only on its keys, and not on the order in which they came and went.
 */
import { sometimes } from '../../harness/node/assertions.ts';
import { hash32 } from '../lib/rings/ring.ts';

/** By default, a tree with more keys is split into parts. */
export const FEW_KEYS = 16;
export const PARTS = 16;
const DIGITS = 8;
const BITS_OF_DIGIT = 4;

export class MerkleTree {
  readonly #leafKeys: number;
  /** The length of the hash prefix that leads to this subtree. */
  readonly #depth: number;
  /** The digest of each key's copy. Empty if the tree has parts. */
  #digests = new Map<string, number>();
  #parts: readonly MerkleTree[] = [];
  #digest: number | undefined;

  constructor(leafKeys = FEW_KEYS, depth = 0) {
    this.#leafKeys = leafKeys;
    this.#depth = depth;
  }

  get isSmall(): boolean {
    return this.#parts.length === 0;
  }

  get digests(): ReadonlyMap<string, number> {
    return this.#digests;
  }

  /** 0 for an empty tree. */
  get digest(): number {
    this.#digest ??= this.isSmall
      ? digestOfAll([...this.#digests].toSorted(([a], [b]) => (a < b ? -1 : 1)).flat())
      : digestOfAll(this.#parts.map(({ digest }) => digest));
    return this.#digest;
  }

  set(key: string, digest: number): void {
    this.#digest = undefined;
    if (!this.isSmall) {
      this.#partOf(key).set(key, digest);
      return;
    }
    this.#digests.set(key, digest);
    if (this.#digests.size > this.#leafKeys && this.#depth < DIGITS) this.#split();
  }

  delete(key: string): void {
    this.#digest = undefined;
    if (this.isSmall) {
      this.#digests.delete(key);
      return;
    }
    this.#partOf(key).delete(key);
    if (!this.#parts.every(({ isSmall }) => isSmall)) return;
    const remaining = this.#parts.flatMap(({ digests }) => [...digests]);
    sometimes(remaining.length <= this.#leafKeys, 'the parts of a Merkle tree become one again');
    if (remaining.length > this.#leafKeys) return;
    this.#digests = new Map(remaining);
    this.#parts = [];
  }

  /** The subtree for this hash prefix. A small tree has no parts, so it builds a temporary one. */
  at(digits: readonly number[]): MerkleTree {
    if (digits.length === 0) return this;
    const [digit, ...rest] = digits;
    if (!this.isSmall) return this.#parts[digit].at(rest);
    const part = new MerkleTree(this.#leafKeys, this.#depth + 1);
    for (const [key, digest] of this.#digests) if (this.#digitOf(key) === digit) part.set(key, digest);
    return part.at(rest);
  }

  #split(): void {
    const digests = this.#digests;
    this.#digests = new Map();
    this.#parts = Array.from({ length: PARTS }, () => new MerkleTree(this.#leafKeys, this.#depth + 1));
    for (const [key, digest] of digests) this.#partOf(key).set(key, digest);
  }

  #partOf(key: string): MerkleTree {
    return this.#parts[this.#digitOf(key)];
  }

  #digitOf(key: string): number {
    return (hash32(key) >>> (BITS_OF_DIGIT * (DIGITS - 1 - this.#depth))) % PARTS;
  }
}

function digestOfAll(content: readonly (string | number)[]): number {
  return content.length === 0 ? 0 : hash32(JSON.stringify(content));
}
