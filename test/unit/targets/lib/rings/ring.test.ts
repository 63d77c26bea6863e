/** The hash ring, beside a simple model of it, and the promises that make hashing consistent. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { hash32, HashRing } from '../../../../../targets/lib/rings/ring.ts';

const KEYS = Array.from({ length: 2000 }, (_, index) => `key/${index}`);
const names = (count) => Array.from({ length: count }, (_, index) => `n${index + 1}`);

const node = fc.record({ name: fc.string(), weight: fc.constantFrom(0, 0.5, 1, 3) });
const members = fc.uniqueArray(node, { selector: ({ name }) => name, maxLength: 8 });

/** All nodes in order from the key on, by sorting all points by their distance from it. */
function modelOwners(nodes, virtualNodes, key) {
  const points = nodes.flatMap(({ name, weight }) =>
    Array.from({ length: Math.round(weight * virtualNodes) }, (_, index) => ({
      name,
      distance: (hash32(`${name}#${index}`) - hash32(key)) >>> 0,
    })),
  );
  points.sort((a, b) => a.distance - b.distance || (a.name < b.name ? -1 : 1));
  return [...new Set(points.map(({ name }) => name))];
}

describe('hash ring', () => {
  it('should find the nodes from the key on, in order, once each', async () => {
    await fc.assert(
      fc.property(members, fc.constantFrom(1, 4, 20), fc.string(), (nodes, virtualNodes, key) => {
        const ring = new HashRing(nodes, { virtualNodes });
        const expected = modelOwners(nodes, virtualNodes, key);
        assert.deepEqual(ring.ownersOf(key, 10), expected);
        assert.deepEqual(ring.ownersOf(key, 2), expected.slice(0, 2));
        if (expected.length > 0) assert.equal(ring.ownerOf(key), expected[0]);
      }),
    );
  });

  it('should begin again after the last point', () => {
    const pointsOf = (name) => (name === 'a' ? [100, 300] : [200]);
    const ring = new HashRing(['a', 'b'], { virtualNodes: 2, hash: Number, pointsOf });
    const owners = ['0', '100', '101', '200', '201', '300', '301', '4294967295'].map((key) =>
      ring.ownerOf(key),
    );
    assert.deepEqual(owners, ['a', 'a', 'b', 'b', 'a', 'a', 'a', 'a']);
    assert.deepEqual(ring.ownersOf('301', 2), ['a', 'b']);
  });

  it('should be the same for the same nodes in any order', () => {
    const [one, other] = [new HashRing(names(9)), new HashRing(names(9).toReversed())];
    for (const key of KEYS) assert.deepEqual(one.ownersOf(key, 3), other.ownersOf(key, 3));
  });

  for (const probes of [1, 2]) {
    it(`should insert a newcomer among the owners, and change nothing else, with ${probes} probes`, () => {
      const [before, after] = [names(9), names(10)].map((nodes) => new HashRing(nodes, { probes }));
      let moved = 0;
      for (const key of KEYS) {
        const owners = after.ownersOf(key, 10);
        assert.deepEqual(
          owners.filter((name) => name !== 'n10'),
          before.ownersOf(key, 9),
        );
        if (owners[0] === 'n10') moved++;
      }
      assert.ok(moved > 0 && moved < KEYS.length / 5, `${moved} keys moved`);
    });
  }

  it('should give a node keys in proportion to its weight', () => {
    const ring = new HashRing(['a', { name: 'b', weight: 3 }, { name: 'c', weight: 0 }]);
    const share = KEYS.filter((key) => ring.ownerOf(key) === 'b').length / KEYS.length;
    assert.ok(share > 0.65 && share < 0.85, `b has ${share}`);
    assert.deepEqual(ring.ownersOf('x', 3).toSorted(), ['a', 'b']);
  });

  it('should spread keys more evenly with two probes', () => {
    const peaks = [1, 2].map((probes) => {
      const ring = new HashRing(names(50), { probes });
      const loads = Map.groupBy(
        Array.from({ length: 50_000 }, (_, index) => ring.ownerOf(`key/${index}`)),
        (name) => name,
      );
      return Math.max(...[...loads.values()].map(({ length }) => length)) / 1000;
    });
    assert.ok(peaks[0] < 1.4 && peaks[1] < 1.25 && peaks[1] < peaks[0], peaks.join(' '));
  });

  it('should pass over nodes that are not accepted', () => {
    const ring = new HashRing(names(5));
    const [first, second, third] = ring.ownersOf('x', 3);
    assert.equal(
      ring.find('x', (name) => name !== first && name !== second),
      third,
    );
    assert.equal(
      ring.find('x', () => false),
      undefined,
    );
  });

  it('should refuse wrong weights, and say that an empty ring has no owner', () => {
    for (const weight of [-1, NaN, Infinity]) {
      assert.throws(
        () => new HashRing([{ name: 'a', weight }]),
        /RangeError: the weight of node a must be a non-negative number/,
      );
    }
    assert.throws(() => new HashRing([]).ownerOf('x'), /RangeError: .*the hash ring has no nodes/);
    assert.deepEqual(new HashRing([]).ownersOf('x', 1), []);
    assert.equal(new HashRing(['a', 'a']).ownerOf('x'), 'a');
  });
});
