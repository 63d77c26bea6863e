/** What is assumed about the order of a register's values rests on external reads alone. */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/index.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { alone, history } from '../histories.ts';
import { listOutcomes, type Transaction } from '../../../support/isolation/committed.ts';
import { randomTransactions } from './random-transactions.ts';

const check = (entries, assume) => checkIsolation(entries, { consistency: ['read-uncommitted'], assume });
const inTurn = (...all) => history(...all.flatMap((steps) => alone(0, 'txn', steps)));

/** Whether one transaction begins its work on a key by reading the other's last write, and then writes the key. */
function replaces({ steps }: Transaction, other: Transaction): boolean {
  return steps.some(([f, key]) => {
    const [first, , value] = steps.find((step) => step[1] === key) ?? [];
    const last = other.steps.findLast((step) => step[0] === 'w' && step[1] === key);
    return f === 'w' && first === 'r' && last?.[2] === value;
  });
}

function hasWriteCycle(left: readonly Transaction[]): boolean {
  const rest = left.filter((one) => left.some((other) => other !== one && replaces(one, other)));
  return rest.length === left.length ? left.length > 0 : hasWriteCycle(rest);
}

describe('assumptions about registers', () => {
  it('should explain a write cycle by the reads that the writes followed', async () => {
    const one = [
      ['w', 'x', 1],
      ['r', 'y', 1],
      ['w', 'y', 2],
    ];
    const other = [
      ['w', 'y', 1],
      ['r', 'x', 1],
      ['w', 'x', 2],
    ];
    const { anomalies } = await check(inTurn(one, other), { writesFollowReads: true });
    const [{ name, examples }] = anomalies;
    assert.equal(name, 'G0');
    for (const key of ['x', 'y']) {
      assert.match(
        examples[0].explanation,
        new RegExp(`read the 1 that T\\d wrote to ${key}, and itself wrote 2`),
      );
    }
    assert.equal((await check(inTurn(one, other), {})).valid, true);
  });

  // After these transactions, each assumption forbids another one to read 1 and then write 3.
  const overwritten = [[['w', 'x', 1]], [['w', 'x', 2]]];
  const BEFORE = {
    writesFollowReads: [
      [
        ['r', 'x', 3],
        ['w', 'x', 1],
      ],
    ],
    sequentialKeys: overwritten,
    linearizableKeys: overwritten,
  };
  for (const [assumption, before] of Object.entries(BEFORE)) {
    it(`should not take a read after the own write for the first version, with ${assumption}`, async () => {
      const valid = async (...steps) => (await check(inTurn(...before, steps), { [assumption]: true })).valid;
      assert.equal(await valid(['w', 'x', 3], ['r', 'x', 1]), true);
      assert.equal(await valid(['r', 'x', 1], ['w', 'x', 3]), false);
    });
  }

  it('should find exactly the write cycles that external reads show', async () => {
    let cycles = 0;
    for (let seed = 0; seed < 3000; seed++) {
      const entries = randomTransactions(createRandom(seed));
      if (!entries.some(({ value }) => value.some(([f]) => f === 'w'))) continue;
      const [plain, assumed] = [await check(entries, {}), await check(entries, { writesFollowReads: true })];
      const hasCycle = hasWriteCycle(listOutcomes(entries)[0]);
      const holds = plain.levels['read-uncommitted'] === true && !hasCycle;
      assert.equal(assumed.levels['read-uncommitted'], holds, `seed ${seed}`);
      if (hasCycle) cycles++;
    }
    assert.ok(cycles > 0);
  });
});
