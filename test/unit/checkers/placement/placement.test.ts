/**
 * Placement of keys: each broken promise of a ring, beside a correct ring. The logs come from real rings, through the
 * same function that nodes use.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { placement } from '../../../../checkers/index.ts';
import { logPlacement } from '../../../../targets/lib/rings/placement-log.ts';
import { hash32, HashRing } from '../../../../targets/lib/rings/ring.ts';

/** The log of a node that adopts these rings one after another, with epochs from 1 on. */
function logOf(...rings) {
  const entries = [];
  const info = (event, fields) => entries.push({ time: 0, level: 'info', event, ...fields });
  rings.forEach((ring, at) => logPlacement({ info }, at + 1, ring));
  return entries;
}

const check = (logs) => placement.check([], { logs, timeoutMs: 1000 });
const titles = (logs) => check(logs).problems.map(({ title }) => title);
const ring = (...nodes) => new HashRing(nodes);

/** Wrong: the hash modulo the number of nodes. */
class ModuloRing extends HashRing {
  find(key, accepts) {
    const first = hash32(key) % this.nodes.length;
    return [...this.nodes.slice(first), ...this.nodes.slice(0, first)].find(accepts);
  }
}

/** Wrong: the ring does not begin again. */
class OpenRing extends HashRing {
  wrapped(index) {
    return index;
  }
}

/** Gives the last sample key to this owner. */
function withLast(log, owner) {
  const [first, ...others] = log;
  return [{ ...first, owners: { ...first.owners, [Object.keys(first.owners).at(-1)]: owner } }, ...others];
}

describe('placement', () => {
  it('should accept nodes with the same ring, through joins and leaves', () => {
    const rings = [ring('n1', 'n2'), ring('n2', 'n1', 'n3'), ring('n3', 'n4')];
    const verdict = check({ n1: logOf(...rings), n2: logOf(...rings.slice(0, 2)), n3: [] });
    assert.deepEqual([verdict.valid, verdict.problems], [true, []]);
    assert.deepEqual(verdict.details, { placements: 5, epochs: 3 });
  });

  it('should reject two nodes that know different members in one epoch, and name keys', () => {
    const logs = { n1: logOf(ring('n1', 'n2')), n2: logOf(ring('n1', 'n2', 'n3')) };
    assert.deepEqual(titles(logs), ['Different owners in epoch 1: n1 and n2']);
    assert.match(
      check(logs).problems[0].explanation,
      /differ for \d+ of 257 sample keys, such as k\d+ \(n\d, then n3\).*know different members: n1 n2, and n1 n2 n3/,
    );
  });

  it('should reject two nodes that know the same members and have different rings', () => {
    const other = new HashRing(['n1', 'n2'], { virtualNodes: 150 });
    const logs = { n1: logOf(ring('n1', 'n2')), n2: logOf(other) };
    assert.deepEqual(titles(logs), ['Different owners in epoch 1: n1 and n2']);
    assert.match(check(logs).problems[0].explanation, /Both know the same members/);
  });

  it('should reject a join and a leave that move keys between other members', () => {
    const [two, three] = [new ModuloRing(['n1', 'n2']), new ModuloRing(['n1', 'n2', 'n3'])];
    assert.deepEqual(titles({ n1: logOf(two, three) }), ['Keys moved between old members from epoch 1 to 2']);
    assert.deepEqual(titles({ n1: logOf(three, two) }), ['Keys moved between old members from epoch 1 to 2']);
    assert.deepEqual(titles({ n1: logOf(three, three) }), []);
  });

  it('should accept a new weight that moves keys only to the heavier or from the lighter member', () => {
    const heavier = ring('n1', { name: 'n2', weight: 2 }, 'n3');
    assert.deepEqual(titles({ n1: logOf(ring('n1', 'n2', 'n3'), heavier, ring('n1', 'n2', 'n3')) }), []);
  });

  it('should reject a key without an owner, and one whose owner is no member', () => {
    const log = logOf(ring('n1', 'n2'));
    assert.deepEqual(titles({ n1: log }), []);
    assert.deepEqual(titles({ n1: logOf(new OpenRing(['n1', 'n2'])) }), [
      'Keys without an owner in epoch 1, on n1',
    ]);
    for (const owner of [null, 'n3']) {
      assert.deepEqual(titles({ n1: withLast(log, owner) }), ['Keys without an owner in epoch 1, on n1']);
    }
  });

  it('should reject a member with far more than its share, by the number of its virtual nodes', () => {
    const [log] = logOf(ring('n1', 'n2', 'n3', 'n4'));
    const keys = Object.keys(log.owners);
    const loaded = (share) => ({
      ...log,
      owners: Object.fromEntries(
        keys.map((key, at) => [key, at < share * keys.length ? 'n1' : `n${2 + (at % 3)}`]),
      ),
    });
    assert.deepEqual(titles({ n1: [loaded(0.6)] }), ['n1 has too many keys in epoch 1']);
    assert.deepEqual(titles({ n1: [loaded(0.3)] }), []);
    // With a single point for each, such a share is nothing special.
    const members = { n1: 1, n2: 1, n3: 1, n4: 1 };
    assert.deepEqual(titles({ n1: [{ ...loaded(0.6), members }] }), []);
  });

  it('should judge the balance of many sample keys on many virtual nodes', () => {
    const [log] = logOf(new HashRing(['n1', 'n2'], { virtualNodes: 1000 }));
    const loaded = (keys) => ({
      ...log,
      owners: Object.fromEntries(Array.from({ length: 10_000 }, (_, at) => [at, at < keys ? 'n1' : 'n2'])),
    });
    assert.deepEqual(titles({ n1: [loaded(5200)] }), []);
    assert.deepEqual(titles({ n1: [loaded(6000)] }), ['n1 has too many keys in epoch 1']);
  });

  it('should never reject a correct ring, with any names, weights and numbers of virtual nodes', async () => {
    const node = fc.record({ name: fc.string({ minLength: 1 }), weight: fc.constantFrom(0.5, 1, 2) });
    const members = fc.uniqueArray(node, { selector: ({ name }) => name, minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(members, members, fc.constantFrom(2, 20, 160), (before, after, virtualNodes) => {
        const rings = [before, after].map((nodes) => new HashRing(nodes, { virtualNodes }));
        assert.deepEqual(titles({ n1: logOf(...rings), n2: logOf(...rings) }), []);
      }),
    );
  });

  it('should be unknown if no node logged a placement', () => {
    assert.equal(check({ n1: [{ time: 0, level: 'info', event: 'started' }] }).valid, 'unknown');
    assert.equal(check({ n1: [{ ...logOf(ring('n1'))[0], owners: {} }] }).valid, 'unknown');
    assert.equal(check({ n1: logOf(ring('n1')) }).valid, true);
  });

  it('should show the owners by two nodes side by side', () => {
    const [{ nodes, figures }] = check({ n1: logOf(ring('a')), n2: logOf(ring('b')) }).problems;
    assert.deepEqual(nodes, ['n1', 'n2']);
    assert.deepEqual(figures[0].rows[2], ['Owner of k0', 'a', { wrong: 'b' }]);
  });
});
