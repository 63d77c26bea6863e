import assert from 'node:assert/strict';
import { startOrderSearch } from '../../../../../checkers/isolation/version-orders/index.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import type { Forbids, Transaction } from './version-order-problems.ts';
import {
  allows,
  drawProblem,
  isPossible,
  KINDS_OF_CYCLES,
  problemOf,
  sessions,
  verify,
} from './version-order-problems.ts';
import { perform } from './version-order-store.ts';
import { sized } from '../../../../support/size.ts';

const PROBLEMS = sized({ quick: 150, full: 1000 });
const findVersionOrders = (problem, remainingMs) => startOrderSearch(problem, remainingMs)(remainingMs);
const FOREVER = () => 1e9;

/** The levels at which the transactions have a possible order. Also verifies the orders and refutations. */
function allowedBy(transactions: readonly Transaction[]): Forbids[] {
  return KINDS_OF_CYCLES.filter((forbids) => {
    const problem = problemOf(transactions, forbids);
    const result = findVersionOrders(problem, FOREVER);
    assert.notEqual(result.valid, 'unknown');
    if (result.valid === false) verify(problem, result.refutation);
    if (result.valid === true)
      assert.ok(
        allows(
          problem,
          result.orders.map((order) => [...order]),
        ),
      );
    return result.valid === true;
  });
}

/** Lets one transaction read a version that was replaced long before. */
function withStaleRead(transactions: readonly Transaction[]): Transaction[] {
  const versions = new Map<string, number[]>();
  const stale = transactions.findIndex(({ reads, writes }, txn) => {
    if (txn > transactions.length / 2 && reads.some(([key]) => (versions.get(key)?.length ?? 0) > 20))
      return true;
    for (const [key, value] of writes) versions.set(key, [...(versions.get(key) ?? []), value]);
    return false;
  });
  assert.notEqual(stale, -1);
  const { reads, ...rest } = transactions[stale];
  const [key] = reads.find(([name]) => (versions.get(name)?.length ?? 0) > 20) ?? [''];
  const old = versions.get(key)?.at(-20) ?? 0;
  return transactions.with(stale, {
    ...rest,
    reads: reads.map((read) => (read[0] === key ? [key, old] : read)),
  });
}

describe('version orders', () => {
  for (const forbids of KINDS_OF_CYCLES) {
    it(`should agree with brute force, and prove it (${forbids})`, () => {
      const found = new Set<boolean>();
      for (let number = 0; number < PROBLEMS; number++) {
        const problem = drawProblem(createRandom(`${forbids} ${number}`), forbids);
        const expected = isPossible(problem);
        const result = findVersionOrders(problem, FOREVER);
        assert.equal(result.valid, expected, `problem ${number}`);
        if (result.valid === true)
          assert.ok(
            allows(
              problem,
              result.orders.map((order) => [...order]),
            ),
          );
        if (result.valid === false) verify(problem, result.refutation);
        found.add(expected);
      }
      assert.equal(found.size, 2);
    });

    it(`should find orders where transactions compete for few keys (${forbids})`, () => {
      for (let number = 0; number < 40; number++) {
        const random = createRandom(`few keys ${number}`);
        const transactions = perform(random, forbids, {
          count: 300,
          sessions: 5 + number,
          keys: 2 + random.int(20),
        });
        const unordered = transactions.map(({ reads, writes }) => ({ reads, writes }));
        for (const some of [transactions, unordered]) {
          assert.equal(findVersionOrders(problemOf(some, forbids), FOREVER).valid, true, `history ${number}`);
        }
      }
    });

    it(`should decide 10,000 transactions, right or with one stale read (${forbids}) @full`, () => {
      const options = { count: 10_000, sessions: 50, keys: 200 };
      const transactions = perform(createRandom('large'), forbids, options);
      const right = findVersionOrders(problemOf(transactions, forbids), FOREVER);
      assert.equal(right.valid, true);
      const problem = problemOf(withStaleRead(transactions), forbids);
      const wrong = findVersionOrders(problem, FOREVER);
      assert.equal(wrong.valid, false);
      verify(problem, wrong.refutation);
    });
  }

  it('should find a long fork: two readers see two writes in opposite orders', () => {
    const fork = sessions(['wx1'], ['wy1'], ['rx1 ry0'], ['rx0 ry1']);
    assert.deepEqual(allowedBy(fork), []);
    const mended = sessions(['wx1'], ['wy1'], ['rx1 ry0'], ['rx1 ry1']);
    assert.deepEqual(allowedBy(mended), KINDS_OF_CYCLES);
  });

  it('should allow a write skew only at weaker levels', () => {
    const skew = sessions(['rx0 ry0 wx1'], ['rx0 ry0 wy1']);
    assert.deepEqual(allowedBy(skew), ['separate-rw', 'prefix']);
    const mended = sessions(['rx0 ry0 wx1'], ['rx1 ry0 wy1']);
    assert.deepEqual(allowedBy(mended), KINDS_OF_CYCLES);
  });

  it('should allow a lost update only at the prefix level', () => {
    assert.deepEqual(allowedBy(sessions(['rx0 wx1'], ['rx0 wx2'])), ['prefix']);
    assert.deepEqual(allowedBy(sessions(['rx0 wx1'], ['rx1 wx2'])), KINDS_OF_CYCLES);
    assert.deepEqual(allowedBy(sessions(['wx3'], ['rx3 wx1'], ['rx3 wx2'])), ['prefix']);
  });

  it('should place blind writes before or after others, as the reads require', () => {
    // One session sees 2 replaced by 1, or the reverse. Another one agrees, or does not.
    const writes = [['wx1'], ['wx2']];
    assert.deepEqual(allowedBy(sessions(...writes, ['rx1', 'rx2'], ['rx1', 'rx2'])), KINDS_OF_CYCLES);
    assert.deepEqual(allowedBy(sessions(...writes, ['rx2', 'rx1'], ['rx2', 'rx1'])), KINDS_OF_CYCLES);
    assert.deepEqual(allowedBy(sessions(...writes, ['rx1', 'rx2'], ['rx2', 'rx1'])), []);
  });

  it('should distinguish cases where either order of two writes is impossible', () => {
    const problem = problemOf(sessions(['wx1'], ['wx2'], ['rx1', 'rx2'], ['rx2', 'rx1']), 'all');
    const result = findVersionOrders(problem, FOREVER);
    assert.ok(result.valid === false && 'cases' in result.refutation);
    assert.deepEqual(
      result.refutation.cases.map(({ earlier, later }) => [earlier, later]),
      [
        [0, 1],
        [1, 0],
      ],
    );
    for (const { refutation } of result.refutation.cases)
      assert.ok('cycle' in refutation && refutation.cycle.length === 3);
  });

  it('should not decide when the time is up', () => {
    const transactions = perform(createRandom('time'), 'all', { count: 2000, sessions: 20, keys: 20 });
    assert.deepEqual(
      findVersionOrders(problemOf(transactions, 'all'), () => 0),
      {
        valid: 'unknown',
        why: 'the check timed out',
      },
    );
  });
});
