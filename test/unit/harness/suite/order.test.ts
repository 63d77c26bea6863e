import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { type Queued, RunQueue } from '../../../../harness/suite/queue.ts';
import { parseShard, assignShares } from '../../../../harness/suite/shards.ts';

describe('shards', () => {
  const piece = fc.record({
    runs: fc.integer({ min: 1, max: 50 }),
    costMs: fc.integer({ min: 1, max: 30_000 }),
    together: fc.constantFrom(undefined, undefined, 'a', 'b'),
  });

  it('should give every run to one shard, and no shard more than one piece above another', async () => {
    const property = fc.property(
      fc.array(piece, { minLength: 1 }),
      fc.integer({ min: 1, max: 9 }),
      (work, count) => {
        const shards = Array.from({ length: count }, (_, at) => assignShares(work, { index: at + 1, count }));
        for (const [place, { runs, together }] of work.entries()) {
          const own = shards.map((shares) => shares[place]).filter((share) => share.count > 0);
          const given = own.flatMap(({ first, count }) =>
            Array.from({ length: count }, (_, at) => first + at),
          );
          assert.deepEqual(given, [...Array(runs).keys()]);
          if (together !== undefined) assert.equal(own.length, 1);
        }
        const costOf = ({ runs, costMs, together }, taken: number): number =>
          (costMs * taken) / (together ? runs : 1);
        const loads = shards.map((shares) =>
          work.reduce((sum, one, at) => sum + costOf(one, shares[at].count), 0),
        );
        const pieces = work.map(({ together, costMs }) =>
          together
            ? work.reduce((sum, one) => sum + (one.together === together ? one.costMs : 0), 0)
            : costMs,
        );
        assert.ok(Math.max(...loads) - Math.min(...loads) <= Math.max(...pieces) + 1e-6);
      },
    );
    await fc.assert(property, { seed: 1 });
  });

  it('should count shards from 1', () => {
    assert.deepEqual(parseShard('3/20'), { index: 3, count: 20 });
    for (const text of ['0/2', '3/2', '1', '/', '1/0', ''])
      assert.throws(() => parseShard(text), /--shard: expected/);
  });
});

describe('the queue of runs', () => {
  const entry = (name: string, kind: Queued['kind'], count: number, isExclusive = false): Queued => ({
    name,
    kind,
    share: { first: 0, count },
    runMs: 100,
    isExclusive,
  });
  function orderOf(entries: Queued[], seed = '1', leftMs = Infinity): string {
    const queue = new RunQueue(entries, seed);
    let order = '';
    for (let turn = queue.take(leftMs); turn !== undefined; turn = queue.take(leftMs)) {
      order += entries[turn.entry].name;
      queue.end(turn, 100, false);
    }
    return order;
  }
  const entries = [
    entry('a', 'test', 2),
    entry('b', 'test', 5),
    entry('c', 'caught', 3),
    entry('r', 'regression', 1),
  ];

  it('should take regressions, then every entry once, then variants, then equal parts', () => {
    assert.match(orderOf(entries), /^r(?=.{0,2}a)(?=.{0,2}b)(?=.{0,2}c)...ccbbabb$/);
  });

  it('should rotate with the seed', () => {
    assert.ok(new Set([...'12345678'].map((seed) => orderOf(entries, seed))).size > 1);
  });

  it('should begin only the runs that the verdict needs when no other would end in time', () => {
    assert.equal([...orderOf(entries, '1', 50)].sort().join(''), 'abcccr');
    assert.equal(orderOf(entries, '1', 0), '');
  });

  it('should never have two runs under way on clusters that are running already', () => {
    for (const isExclusive of [true, false]) {
      const queue = new RunQueue(
        [entry('a', 'test', 2, isExclusive), entry('b', 'test', 2, isExclusive)],
        '1',
      );
      const first = queue.take(Infinity);
      assert.equal(queue.take(Infinity) === undefined, isExclusive);
      assert.ok(first);
      queue.end(first, 1, false);
      assert.ok(queue.take(Infinity));
    }
  });
});
