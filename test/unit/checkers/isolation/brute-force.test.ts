/**
 * Tests the oracle itself: by known anomalies, by a second oracle, and by what the levels imply.
 */
import assert from 'node:assert/strict';
import { LEVELS, levels, strongerThan } from '../../../../checkers/isolation/levels.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { ANOMALIES } from './anomalies.ts';
import { bruteForce } from '../../../support/isolation/brute-force.ts';
import { randomPredicates } from './random-predicates.ts';
import { randomTransactions } from './random-transactions.ts';
import { canReplay } from '../../../support/isolation/replay.ts';
import { SUBTLE_ANOMALIES } from './subtle-anomalies.ts';
import { sized } from '../../../support/size.ts';

const failing = (history) => {
  const holds = bruteForce(history);
  return levels.filter((level) => !holds[level]);
};

describe('bruteForce', () => {
  for (const { name, forbiddenBy, history, wrong, right } of [...ANOMALIES, ...SUBTLE_ANOMALIES]) {
    it(`should find ${name} from ${forbiddenBy.join(' and ')} on`, () => {
      const stronger = new Set(forbiddenBy.flatMap(strongerThan));
      const expected = levels.filter((level) => stronger.has(level));
      assert.deepEqual(failing(history(wrong)), expected);
      assert.deepEqual(failing(history(right)), []);
    });
  }
});

/** The snapshots that the second oracle allows for a base level. */
const REPLAYED = { prefix: 'all', 'snapshot-isolation': 'without conflict', serializable: 'latest' };

for (const generate of [randomTransactions, randomPredicates])
  describe(`bruteForce on ${generate.name}`, () => {
    const RUNS = sized({ quick: 2000, full: 4000 });
    let histories;
    let verdicts;
    before(() => {
      histories = Array.from({ length: RUNS }, (_, seed) => generate(createRandom(seed)));
      verdicts = histories.map((one) => bruteForce(one));
    });

    for (const level of levels.filter((one) => LEVELS[one].implies.length > 0)) {
      const { implies, order } = LEVELS[level];
      it(`should let ${level} imply ${implies.join(' and ')}`, () => {
        for (const weaker of implies) {
          const wrong = verdicts.findIndex((holds) => holds[level] && !holds[weaker]);
          assert.equal(wrong, -1, `${weaker} fails for seed ${wrong}`);
        }
      });

      const snapshots = REPLAYED[level.replace(/^(strong-session|strong|strict)-/, '')];
      if (snapshots === undefined) continue;
      it(`should agree with a replay on ${level}`, () => {
        for (const [seed, history] of histories.entries())
          assert.equal(canReplay(history, snapshots, order), verdicts[seed][level], `seed ${seed}`);
      });
    }
  });
