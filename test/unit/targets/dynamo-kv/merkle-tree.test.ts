/** Merkle trees of many sizes: equal for equal keys, and different just where the keys differ. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { FEW_KEYS, MerkleTree, PARTS } from '../../../../targets/dynamo-kv/merkle-tree.ts';

type Digests = readonly (readonly [key: string, digest: number])[];

function treeOf(digests: Digests): MerkleTree {
  const tree = new MerkleTree();
  for (const [key, digest] of digests) tree.set(key, digest);
  return tree;
}

/** The keys that differ, found as two nodes find them. */
function differences(a: MerkleTree, b: MerkleTree, part: readonly number[] = []): string[] {
  const [one, other] = [a.at(part), b.at(part)];
  if (one.digest === other.digest) return [];
  if (one.isSmall && other.isSmall) {
    assert.ok(Math.max(one.digests.size, other.digests.size) <= FEW_KEYS);
    const keys = new Set([...one.digests.keys(), ...other.digests.keys()]);
    return [...keys].filter((key) => one.digests.get(key) !== other.digests.get(key));
  }
  return Array.from({ length: PARTS }, (_, digit) => differences(a, b, [...part, digit])).flat();
}

/** Up to 400 keys, of which one tree lacks some and has others with another digest. */
const pairs = fc.record({
  size: fc.constantFrom(0, 5, 16, 17, 60, 400),
  missing: fc.array(fc.nat(399), { maxLength: 30 }),
  changed: fc.array(fc.nat(399), { maxLength: 30 }),
});

describe('Merkle tree', () => {
  it('should find exactly the keys that differ', async () => {
    const property = fc.property(pairs, ({ size, missing, changed }) => {
      const all: Digests = Array.from({ length: size }, (_, index) => [`key ${index}`, index + 1]);
      const others = all
        .filter((_, index) => !missing.includes(index))
        .map(([key, digest]) => [key, changed.includes(digest - 1) ? -digest : digest] as const);
      const expected = all
        .map(([key]) => key)
        .filter((_, index) => missing.includes(index) || changed.includes(index));
      const [a, b] = [treeOf(all), treeOf(others.toReversed())];
      assert.deepEqual(differences(a, b).sort(), expected.toSorted());
      assert.equal(a.digest === b.digest, expected.length === 0);
    });
    await fc.assert(property, { seed: 1, numRuns: 150 });
  });

  it('should be the same after deletions as if the keys had never been there', () => {
    const all: Digests = Array.from({ length: 400 }, (_, index) => [`key ${index}`, index]);
    const tree = treeOf(all);
    let left = all.length;
    for (const size of [399, 60, FEW_KEYS + 1, FEW_KEYS, 0]) {
      while (left > size) tree.delete(all[--left][0]);
      assert.equal(tree.digest, treeOf(all.slice(0, size)).digest, `${size} keys`);
    }
  });

  it('should have another digest after each change, and the first one again after its reversal', () => {
    const tree = treeOf(Array.from({ length: 100 }, (_, index) => [`key ${index}`, index]));
    const { digest } = tree;
    tree.set('key 7', 8);
    assert.notEqual(tree.digest, digest);
    tree.set('key 7', 7);
    assert.equal(tree.digest, digest);
  });
});
