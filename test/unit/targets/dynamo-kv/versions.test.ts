/** Sets of dots, and joins of versions: compared with plain sets, and in any order. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { NOTHING_SEEN, seenAfter } from '../../../../targets/dynamo-kv/contexts.ts';
import { dotsOf, has, union, type Dot } from '../../../../targets/dynamo-kv/dots.ts';
import { joinLatest, joinSiblings, nameOf, type Version } from '../../../../targets/dynamo-kv/versions.ts';

const SEED = { seed: 1 };
const dot = fc.tuple(fc.constantFrom('n1.1', 'n1.2', 'n2.1'), fc.integer({ min: 1, max: 9 }));

describe('dots', () => {
  it('should contain exactly the dots that were joined', async () => {
    const property = fc.property(fc.array(dot), dot, (dots: Dot[], other: Dot) => {
      const set = union(dots.map(dotsOf));
      assert.equal(
        has(set, other),
        dots.some((each) => each.join() === other.join()),
      );
      for (const ranges of Object.values(set))
        for (const [at, [first]] of ranges.entries()) assert.ok(at === 0 || first > ranges[at - 1][1] + 1);
    });
    await fc.assert(property, { ...SEED, numRuns: 1000 });
  });

  it('should be as short as a version vector once there is no gap', () => {
    const parts = [5, 1, 2, 4].map((count) => dotsOf(['n1.1', count]));
    assert.deepEqual(union(parts), {
      'n1.1': [
        [1, 2],
        [4, 5],
      ],
    });
    assert.deepEqual(union([...parts, dotsOf(['n1.1', 3])]), { 'n1.1': [[1, 5]] });
  });
});

/**
 * Clients write one after another, and each has seen any of the earlier versions. So versions have pasts that can
 * really occur, in which a version that was seen brings along everything that it replaced.
 */
const written = fc
  .array(
    fc.record({
      sees: fc.array(fc.nat(9), { maxLength: 3 }),
      at: fc.constantFrom('n1.1', 'n2.1'),
      time: fc.nat(5),
    }),
    {
      minLength: 1,
      maxLength: 10,
    },
  )
  .map((writes) => {
    const versions: Version[] = [];
    for (const [value, { sees, at, time }] of writes.entries()) {
      const count = versions.filter(({ dot: [name] }) => name === at).length + 1;
      const { seen: past } = seenAfter(
        NOTHING_SEEN,
        sees.flatMap((index) => versions.slice(index, index + 1)),
      );
      versions.push({ dot: [at, count], past, replacedIn: {}, value, time, bytes: 0 });
    }
    return versions;
  });

/** Versions that arrive in a random order, each of them twice, at two copies that are joined in the end. */
const delivered = written.chain((versions) =>
  fc.record({
    versions: fc.constant(versions),
    order: fc.shuffledSubarray([...versions, ...versions], { minLength: 2 * versions.length }),
    half: fc.nat(2 * versions.length),
  }),
);

describe('joins of versions', () => {
  for (const [name, join] of Object.entries({ joinSiblings, joinLatest })) {
    it(`should give the same versions in whatever order they arrive, and however often: ${name}`, async () => {
      const property = fc.property(delivered, ({ versions, order, half }) => {
        const together = (some: Version[]) => some.reduce((copy, version) => join(copy, [version]), []);
        assert.deepEqual(
          join(together(order.slice(0, half)), together(order.slice(half))),
          together(versions),
        );
      });
      await fc.assert(property, { ...SEED, numRuns: 1000 });
    });
  }

  it('should keep exactly the versions that no other one has seen', async () => {
    const property = fc.property(written, (versions) => {
      const kept = versions.reduce((copy, version) => joinSiblings(copy, [version]), []).map(nameOf);
      const latest = versions.filter((each) => !versions.some(({ past }) => has(past, each.dot))).map(nameOf);
      assert.deepEqual(kept, latest.toSorted());
    });
    await fc.assert(property, { ...SEED, numRuns: 1000 });
  });
});
