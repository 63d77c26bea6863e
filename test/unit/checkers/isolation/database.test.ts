/**
 * Tests that the simulated database keeps the promise of its level, and no stronger one.
 */
import assert from 'node:assert/strict';
import { levels, weakerThan } from '../../../../checkers/isolation/levels.ts';
import { bruteForce } from '../../../support/isolation/brute-force.ts';
import { recordHistory } from './clients.ts';
import { databaseLevels } from './database.ts';

const SMALL = { transactions: 6, clients: 3, keys: 2, crashes: 0.1, aborts: 0.1 };
const RUNS = 300;

describe('the simulated database', () => {
  for (const level of databaseLevels) {
    it(`should satisfy ${level} and what that implies, and break every other level`, () => {
      const verdicts = Array.from({ length: RUNS }, (_, seed) =>
        bruteForce([...recordHistory({ ...SMALL, level, seed })]),
      );
      // The order of the commits agrees with real time at every level.
      const orderly = level === 'read-uncommitted' ? 'strong-read-uncommitted' : 'strong-read-committed';
      const promised = [level, orderly].flatMap(weakerThan);
      assert.deepEqual(
        levels.filter((one) => verdicts.every((holds) => holds[one])),
        levels.filter((one) => promised.includes(one)),
      );
    });

    it(`should satisfy ${level} with registers`, () => {
      for (let seed = 0; seed < RUNS; seed++) {
        const history = [...recordHistory({ ...SMALL, level, seed, registers: true })];
        assert.ok(bruteForce(history)[level], `seed ${seed}`);
      }
    });
  }
});

describe('recordHistory', () => {
  it('should record every transaction, with all outcomes, and replace keys', () => {
    const history = [...recordHistory({ transactions: 1000, keys: 2, writesPerKey: 10 })];
    const count = (type) => history.filter((entry) => entry.type === type).length;
    assert.equal(count('invoke'), 1000);
    assert.equal(count('ok') + count('fail') + count('info'), 1000);
    assert.ok(Math.min(count('ok'), count('fail'), count('info')) > 10);
    const keys = new Map();
    const writes = history.filter(({ type }) => type === 'invoke').flatMap(({ value }) => value);
    for (const [f, key] of writes) if (f !== 'r') keys.set(key, (keys.get(key) ?? 0) + 1);
    assert.ok(keys.size > 50);
    assert.equal(Math.max(...keys.values()), 10);
  });

  it('should give the same history for the same seed, and another one for another seed', () => {
    const record = (seed) => [...recordHistory({ seed })];
    assert.deepEqual(record(1), record(1));
    assert.notDeepEqual(record(1), record(2));
  });
});
