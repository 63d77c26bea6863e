/**
 * Compares every algorithm with the oracle, with reductions and without, on small concurrent histories of every
 * model, with crashes, failures, duplicate values and wrong answers. They must agree, and both verdicts must occur
 * often. `npm run tool -- fuzz` does the same a million times for each algorithm.
 */
import assert from 'node:assert/strict';
import { algorithms } from '../../../../checkers/linearizable/search.ts';
import { compare } from '../../../tools/fuzz/compare.ts';
import { SUBJECTS } from './subjects.ts';
import { sized } from '../../../support/size.ts';

const HISTORIES = sized({ quick: 1500, full: 6000 });
/** Smallest share of each verdict among the histories of a subject. */
const OFTEN = sized({ quick: 0.03, full: 0.1 });
/** The same in every run, so that a failure can be repeated. The long fuzz test draws another seed each time. */
const SEED = 'test';

const names = Object.keys(SUBJECTS);
const count = Math.ceil(HISTORIES / names.length);

describe('algorithms against the oracle', function () {
  for (const subject of names) {
    it(`should agree on ${count} histories of ${subject}`, async () => {
      const tallies = await compare({ subject, seed: SEED, first: 0, count, algorithms });
      for (const { algorithm, linearizable, not, undecided, disagreements } of tallies) {
        assert.ok(disagreements.length === 0, disagreements.join('\n'));
        if (undecided > 0) continue;
        const seen = `${algorithm}: ${linearizable} linearizable, ${not} not`;
        assert.ok(Math.min(linearizable, not) >= OFTEN * count, `one verdict hardly came up: ${seen}`);
      }
    });
  }
});
