/** Histories in which a value is written twice, or nil is written as a delete. */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { levels } from '../../../../checkers/isolation/levels.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { alone, history } from '../histories.ts';
import { bruteForce } from '../../../support/isolation/brute-force.ts';
import { recordHistory } from './clients.ts';
import { randomTransactions } from './random-transactions.ts';
import { sized } from '../../../support/size.ts';

const RUNS = sized({ quick: 60, full: 500 });
const ORIGINALS_MAX = 200;

/** The history in which each value is replaced, so that different ones become equal. */
function merge(entries, replace) {
  const inStep = (item) => (Array.isArray(item) ? item.map(inStep) : item === null ? null : replace(item));
  return [...entries].map((entry) => ({
    ...entry,
    value: entry.value.map(([f, key, item]) => [f, key, inStep(item)]),
  }));
}

/** Empty if there are too many combinations. */
function product(choices) {
  const count = choices.reduce((all, own) => all * own.length, 1);
  if (count === 0 || count > ORIGINALS_MAX) return [];
  return choices.reduce((all, own) => all.flatMap((some) => own.map((one) => [...some, one])), [[]]);
}

/** All histories with these writes that look the same after `merge`. */
function listOriginals(entries, replace, areLists) {
  const writes = entries.flatMap(({ type, value }) =>
    type === 'invoke' ? value.filter(([f]) => f !== 'r') : [],
  );
  const merged = (item) => (item === null ? null : replace(item));
  const alike = (key, item) => {
    const written = writes.filter((step) => step[1] === key).map((step) => step[2]);
    return [...new Set([item, null, ...written])].filter((other) => merged(other) === merged(item));
  };
  const results = (key, read) =>
    areLists
      ? product((read ?? []).map((item) => alike(key, item))).filter(
          (list) => new Set(list).size === list.length,
        )
      : alike(key, read);
  const steps = ([f, key, item]) => (f === 'r' ? results(key, item) : [item]).map((one) => [f, key, one]);
  return product(
    entries.map((entry) =>
      entry.type === 'ok' ? product(entry.value.map(steps)).map((value) => ({ ...entry, value })) : [entry],
    ),
  );
}

const serial = (...transactions) => history(...transactions.flatMap((steps, at) => alone(at, 'txn', steps)));
const write = (value) => [['w', 'x', value]];
const read = (value) => [['r', 'x', value]];

describe('checkIsolation with repeated values', () => {
  it('should accept a level exactly if brute force does for some choice of the writes that were read', async () => {
    const counts = { true: 0, false: 0, unknown: 0, searched: 0 };
    for (let seed = 0; seed < RUNS; seed++) {
      const entries = randomTransactions(createRandom(seed));
      const areLists = entries.some(({ value }) => value.some(([f]) => f === 'append'));
      const replace = (item) => (item % 2 === 0 && !areLists && seed % 2 === 0 ? null : item % 2);
      const originals = listOriginals(entries, replace, areLists);
      const merged = merge(entries, replace);
      const beginsWithSetup = merged[0].value.every(([f, , item]) => f === 'w' && item === null);
      if (originals.length < 2 || beginsWithSetup) continue;
      const mayBeDirty = areLists && entries.some(({ type }) => type === 'fail');
      const oracles = originals.map((original) => bruteForce(original));
      const found = await checkIsolation(merged, { consistency: levels });
      if (found.anomalies.some(({ name }) => name === 'no-read-source')) counts.searched++;
      for (const level of levels) {
        const valid = found.levels[level];
        // The checker credits an element to a committed append, though a dirty read may have seen an aborted one.
        if (valid === false && mayBeDirty && level.endsWith('read-uncommitted')) continue;
        counts[valid]++;
        if (valid !== 'unknown')
          assert.equal(
            valid,
            oracles.some((holds) => holds[level]),
            `seed ${seed}, ${level}`,
          );
      }
    }
    const isEnough = counts.searched > RUNS / 50 && Math.min(counts.true, counts.false) > 10 * counts.unknown;
    assert.ok(isEnough, JSON.stringify(counts));
  });

  for (const [name, remove] of [
    ['nil', write(null)],
    ['a delete step', [['delete', 'x']]],
  ]) {
    it(`should decide a history with ${name}`, async () => {
      const check = (last, options?) =>
        checkIsolation(serial(write(1), remove, read(null), write(2), read(last)), options);
      assert.equal((await check(2)).valid, true);
      assert.equal((await check(2, { anomalies: ['G2-realtime'] })).valid, true);
      const { valid, anomalies } = await check(null);
      assert.equal(valid, false);
      assert.match(
        anomalies[0].examples[0].explanation,
        /^T1 read nil from x; several writes fit some reads/,
      );
      assert.equal((await check(null, { consistency: ['serializable'] })).valid, true);
      assert.equal((await check(null, { anomalies: ['G2-realtime'] })).valid, 'unknown');
    });
  }

  it('should begin with the given initial value', async () => {
    const check = async (first) =>
      (await checkIsolation(serial(read(first), write(1), write(0), write(1), read(1)), { init: 0 })).valid;
    assert.deepEqual([await check(0), await check(1)], [true, false]);
  });

  it('should find the serial order of a long history of concurrent clients', async () => {
    for (const registers of [true, false]) {
      const entries = recordHistory({
        seed: 'repeated',
        transactions: 3000,
        clients: 4,
        keys: 8,
        registers,
      });
      assert.equal((await checkIsolation(merge(entries, (item) => item % 3))).valid, true);
    }
  });

  it('should find one stale read among many', async () => {
    const rounds = Array.from({ length: 100 }, (_, round) => [write(round % 5), read(round % 5)]).flat();
    const check = async (last) =>
      (await checkIsolation(serial(...rounds, read(last)), { othersMs: 0 })).valid;
    assert.deepEqual([await check(4), await check(3)], [true, false]);
  });
});
