/** Acknowledged writes of transactions that the final reads lack. */
import assert from 'node:assert/strict';
import { checkIsolation, durability } from '../../../../checkers/index.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { alone, type Entry } from '../histories.ts';
import { randomTransactions } from '../isolation/random-transactions.ts';
import { judged } from '../workloads/any-history.ts';
import { sized } from '../../../support/size.ts';

const txn = (...steps): Entry[] => alone(0, 'txn', steps);
const append = (value, key = 'x') => txn(['append', key, value]);
const write = (value) => txn(['w', 'x', value]);
const read = (value, key = 'x') => alone(1, 'txn', [['r', key, null]], [['r', key, value]]);
const ending = (type, step): Entry[] => [
  [2, 'invoke', 'txn', [step]],
  [2, type, 'txn', [step]],
];
const verdictOn = (...parts: Entry[][]) => judged(durability(), ...parts.flat());
const valid = (...parts: Entry[][]) => verdictOn(...parts).valid;

describe('durability of transactions', () => {
  it('should name each acknowledged append that the final read lacks', () => {
    const { problems, summary } = verdictOn(append(1), append(2), append(3), read([2]));
    assert.deepEqual(
      problems.map(({ title }) => title),
      ['The append of 1 to x was lost', 'The append of 3 to x was lost'],
    );
    assert.equal(summary, 'Final reads of 1 key tested 3 acknowledged writes: 2 lost.');
    assert.equal(valid(append(1), read(null)), false);
    assert.equal(valid(append(1), append(2), read([2, 1])), true);
  });

  it('should not miss appends that failed, had no answer, or overlap the read', () => {
    for (const type of ['fail', 'info', 'ok']) {
      assert.equal(valid(append(1), ending(type, ['append', 'x', 2]), read([1])), type !== 'ok');
    }
    const [begin, end] = append(2);
    assert.equal(valid(append(1), [begin], read([1]), [end]), true);
    assert.equal(valid(append(1), [begin], read([2]), [end]), false);
  });

  it('should find a register with its initial value, or with one that was certainly overwritten', () => {
    assert.deepEqual(
      [null, 1, 2, 42].map((last) => valid(write(1), write(2), read(last))),
      [false, false, true, false],
    );
    assert.deepEqual(
      [1, 2].map((last) => valid(txn(['w', 'x', 1], ['w', 'x', 2]), read(last))),
      [false, true],
    );
    assert.equal(valid(ending('fail', ['w', 'x', 1]), write(2), read(1)), false);
  });

  it('should let a concurrent or unanswered write be the last one, unless it was read and replaced', () => {
    const [begin, end] = ending('ok', ['w', 'x', 1]);
    assert.equal(valid([begin], write(2), [end], read(1)), true);
    const unanswered = ending('info', ['w', 'x', 1]);
    assert.equal(valid(unanswered, write(2), read(1)), true);
    assert.equal(valid(unanswered, txn(['r', 'x', 1], ['w', 'x', 2]), read(1)), false);
  });

  it('should judge only a read after the last fault and the last write', () => {
    const healed: Entry[] = [['nemesis', 'info', 'stop-partition']];
    assert.equal(valid(append(1), read([]), read([1])), true);
    assert.equal(valid(append(1), read([]), healed), 'unknown');
    assert.equal(valid(append(1), healed, read([])), false);
    assert.equal(valid(append(1), read([]), append(2)), 'unknown');
    assert.equal(valid(append(1), txn(['r', 'x', []], ['append', 'x', 2])), 'unknown');
  });

  it('should say which keys had no final read', () => {
    const partly = verdictOn(append(1), append(1, 'y'), read([1]));
    assert.match(partly.summary, /No final read tested 1 acknowledged value, on y\./);
    assert.deepEqual(partly.examined?.leftOut, [{ f: 'txn', count: 1, matters: false }]);
    const fully = verdictOn(append(1), append(1, 'y'), read([1]), read([1], 'y'));
    assert.deepEqual([fully.examined?.judged, fully.examined?.leftOut], [2, []]);
    assert.match(verdictOn(append(1)).summary, /End the test with a read of each key/);
  });

  it('should keep the keys of independent objects apart', () => {
    const on = (key, entries) => entries.map((entry) => [...entry, { key }]);
    const both = [...on(1, append(1)), ...on(2, append(2)), ...on(1, read([1]))];
    assert.equal(valid(both, on(2, read([2]))), true);
    assert.equal(valid(both, on(2, read([1]))), false);
  });

  it('should have no verdict beside another function with an argument, unless that is declared harmless', () => {
    const beside = (value) => [...append(1), ...alone(0, 'other', value), ...read([1])];
    assert.equal(valid(beside(null)), true);
    assert.equal(valid(beside('x')), 'unknown');
    assert.equal(judged(durability().ignoring('other'), ...beside('x')).valid, true);
  });

  it('should never fail a strictly serializable history', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < sized({ quick: 100, full: 1000 }); seed++) {
      const history = randomTransactions(createRandom(seed));
      const isStrict = (await checkIsolation(history)).valid === true;
      const verdict = await durability().check(history, { logs: {}, timeoutMs: 60_000 });
      assert.ok(!isStrict || verdict.valid !== false, `seed ${seed}`);
      seen.add(`${isStrict} ${verdict.valid}`);
    }
    assert.ok(seen.has('true true') && seen.has('false false'));
  });
});
