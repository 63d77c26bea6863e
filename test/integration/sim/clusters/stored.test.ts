/**
 * What commit 5d2d113 stored for a simulated server, whose directory is written as `/`. Never write these files again
 * to fix this test.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { loadStoredTestbed } from '../../../../harness/stock/testbed.ts';
import { ROOT } from '../../../support/e2e/cli.ts';

const RUN = join(ROOT, 'test/fixtures/stored/server/store/server/1');

describe('the stored files of a simulated server', () => {
  it('should fail as before, and not without the fault', async () => {
    const stored = await readStoredRun(join(RUN, 'repro.json'));
    const evaluator = createLocalEvaluator(await loadStoredTestbed(stored));
    assert.equal((await evaluator.evaluate(stored.scenario)).failure?.kind, 'linearizable');
    assert.equal((await evaluator.evaluate({ ...stored.scenario, faults: [] })).failure, undefined);
  });
});
