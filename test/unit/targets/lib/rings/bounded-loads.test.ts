/** The bound for loads, with hot keys, weights and nodes that leave. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { BoundedLoads } from '../../../../../targets/lib/rings/bounded-loads.ts';
import { HashRing } from '../../../../../targets/lib/rings/ring.ts';

const KEYS = Array.from({ length: 300 }, (_, index) => `key/${index}`);
const names = (count) => Array.from({ length: count }, (_, index) => `n${index + 1}`);

describe('bounded loads', () => {
  it('should never give a node more than its bound, even if all load is for one key', async () => {
    const key = fc.constantFrom('hot', 'x', 'y', 'z');
    await fc.assert(
      fc.property(fc.array(key, { maxLength: 200 }), fc.constantFrom(0, 0.25, 1), (keys, epsilon) => {
        const loads = new BoundedLoads(new HashRing(names(5)), epsilon);
        keys.forEach((each, at) => {
          const node = loads.assign(each);
          assert.ok(loads.loadOf(node) <= Math.ceil(((1 + epsilon) * (at + 1)) / 5));
        });
      }),
    );
  });

  it('should give a key to its owner while that has room, and then to the next node', () => {
    const ring = new HashRing(names(3));
    const [first, second] = ring.ownersOf('hot', 2);
    const loads = new BoundedLoads(ring, 0);
    assert.deepEqual([loads.assign('hot'), loads.assign('hot')], [first, second]);
    loads.release(first);
    assert.equal(loads.assign('hot'), first);
  });

  it('should allow a node with twice the weight twice the load', () => {
    const loads = new BoundedLoads(new HashRing(['a', { name: 'b', weight: 2 }]), 0);
    for (const key of KEYS) loads.assign(key);
    assert.deepEqual([loads.loadOf('a'), loads.loadOf('b')], [100, 200]);
  });

  it('should keep the load of nodes that leave, and not count it for the others', () => {
    const loads = new BoundedLoads(new HashRing(names(2)), 0);
    for (const key of KEYS.slice(0, 20)) loads.assign(key);
    loads.changeTo(new HashRing(['n2', 'n3']));
    // Together with this one, n2 and n3 have 11 units, and each may have 6.
    assert.equal(loads.assign('x'), 'n3');
    assert.deepEqual(
      names(3).map((name) => loads.loadOf(name)),
      [10, 10, 1],
    );
    loads.release('n1');
    assert.equal(loads.loadOf('n1'), 9);
  });

  it('should refuse to release what a node does not have', () => {
    const loads = new BoundedLoads(new HashRing(['a']), 0);
    loads.assign('x');
    loads.release('a');
    assert.throws(() => loads.release('a'), /RangeError: cannot release a, because it has no load/);
  });
});
