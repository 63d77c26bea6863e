/**
 * A `repro.json` of each target, written by an earlier version. It holds times and a seed, so it loses its failure if
 * the target's nodes or clients act otherwise than they did. Never write these files again to mend this test.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { CHECKER_LIMIT_MS } from '../../../harness/explore/evaluate/evaluate.ts';
import { createLocalEvaluator } from '../../../harness/explore/evaluate/local-evaluator.ts';
import { toOutcome } from '../../../harness/explore/evaluate/outcome.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { readRepro } from '../../../harness/run/repro/repro.ts';
import { findFalseClaimsOfRun } from '../../support/proofs/index.ts';
import { testbedOf } from '../../support/simulate.ts';

const FOLDER = join(import.meta.dirname, '../../fixtures/stored/repros');

describe('stored repros', () => {
  for (const file of readdirSync(FOLDER))
    it(`should fail as before, with a true proof, and not without the variant: ${file}`, async () => {
      const { scenario, failure } = readRepro(join(FOLDER, file));
      const { variant: _variant, ...mended } = scenario;
      const testbed = await testbedOf(scenario.target);
      const run = await simulate(scenario, testbed);
      const judgement = await judge(run, testbed, CHECKER_LIMIT_MS);
      const broken = toOutcome(run, judgement, {});
      assert.deepEqual([broken.valid, broken.failure?.kind], [false, failure.kind]);
      const results = { ...judgement, faults: run.faults, harnessProblems: [] };
      assert.deepEqual(findFalseClaimsOfRun({ ...run, results }), []);
      assert.notEqual((await createLocalEvaluator(testbed).evaluate(mended)).valid, false);
    });
});
