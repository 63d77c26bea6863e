/** Repros of an earlier release as regressions, one for each target. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createLocalEvaluator } from '../../../harness/explore/evaluate/local-evaluator.ts';
import { readRepro } from '../../../harness/repro/run/repro.ts';
import { tryWithOtherTiming } from '../../support/targets/other-timing.ts';
import { testbedOf } from '../../support/simulate.ts';

const FOLDER = join(import.meta.dirname, '../../fixtures/stored/repros');

describe('a regression with other latencies and start times', () => {
  for (const file of readdirSync(FOLDER))
    it(`should catch its variant, and be green for the correct target: ${file}`, async () => {
      const repro = readRepro(join(FOLDER, file));
      const evaluator = createLocalEvaluator(await testbedOf(repro.scenario.target));
      const { caughtBy, falseAlarm } = await tryWithOtherTiming(repro, evaluator);
      assert.ok(caughtBy);
      assert.equal(falseAlarm, undefined);
    });
});
