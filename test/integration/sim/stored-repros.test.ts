/**
 * A `repro.json` of each target, written by an earlier version. Its failure must come back, in its own run or in a
 * neighbour. Never write these files again to fix this test.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { CHECKER_LIMIT_MS } from '../../../harness/explore/evaluate/evaluate.ts';
import { createLocalEvaluator } from '../../../harness/explore/evaluate/local-evaluator.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { makeNeighbour } from '../../../harness/repro/tasks/neighbours.ts';
import { readRepro } from '../../../harness/repro/run/repro.ts';
import { findFalseClaimsOfRun } from '../../support/proofs/index.ts';
import { testbedOf } from '../../support/simulate.ts';

const FOLDER = join(import.meta.dirname, '../../fixtures/stored/repros');

describe('stored repros', () => {
  for (const file of readdirSync(FOLDER))
    it(`should fail as before, with a true proof, and not without the variant: ${file}`, async () => {
      const { scenario: stored, failure } = readRepro(join(FOLDER, file));
      const testbed = await testbedOf(stored.target);
      const evaluator = createLocalEvaluator(testbed);
      let scenario = stored;
      for (let number = 1; (await evaluator.evaluate(scenario)).failure?.kind !== failure.kind; number++) {
        assert.ok(number < 200);
        scenario = makeNeighbour(stored, number);
      }
      const { variant: _variant, ...mended } = scenario;
      const run = await simulate(scenario, testbed);
      const judgement = await judge(run, testbed, CHECKER_LIMIT_MS);
      const results = { ...judgement, faults: run.faults, harnessProblems: [] };
      assert.deepEqual(findFalseClaimsOfRun({ ...run, results }), []);
      assert.notEqual((await evaluator.evaluate(mended)).valid, false);
    });
});
