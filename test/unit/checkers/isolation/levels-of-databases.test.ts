/**
 * The checker on histories of simulated databases: it finds the level that a database keeps, and the anomalies that
 * this level allows.
 */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { levels, weakerThan } from '../../../../checkers/isolation/levels.ts';
import { recordHistory } from './clients.ts';
import { databaseLevels } from './database.ts';

const SEEDS = [1, 2, 3, 4, 5];

describe('checkIsolation on simulated databases', () => {
  for (const level of databaseLevels) {
    it(`should accept ${level} and reject stronger levels`, async () => {
      // The order of the commits agrees with real time at every level.
      const orderly = level === 'read-uncommitted' ? 'strong-read-uncommitted' : 'strong-read-committed';
      const promised = [level, orderly].flatMap(weakerThan);
      for (const seed of SEEDS) {
        const { levels: found } = await checkIsolation(recordHistory({ level, seed }), {
          consistency: levels,
        });
        for (const one of levels) assert.equal(found[one], promised.includes(one), `${one}, seed ${seed}`);
      }
    });

    it(`should not reject ${level} with registers`, async () => {
      for (const seed of SEEDS) {
        const { levels: found } = await checkIsolation(recordHistory({ level, seed, registers: true }));
        for (const one of weakerThan(level)) assert.notEqual(found[one], false, `${one}, seed ${seed}`);
      }
    });
  }
});
