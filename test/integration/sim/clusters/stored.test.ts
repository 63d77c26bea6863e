/**
 * What commit 5d2d113 stored for a simulated server, whose directory is written as `/`. Never write these files again
 * to fix this test.
 */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { HARNESS } from '../../../../harness/simulator/application/tcp.ts';
import { currentHost } from '../../../../harness/simulator/guard/host.ts';
import { loadStoredTestbed } from '../../../../harness/stock/testbed.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { planShortTest } from '../../../tools/determinism/transcript.ts';

const RUN = join(ROOT, 'test/fixtures/stored/server/store/server/1');

describe('the stored files of a simulated server', () => {
  it('should fail as before, and not without the fault', async () => {
    const stored = await readStoredRun(join(RUN, 'repro.json'));
    const evaluator = createLocalEvaluator(await loadStoredTestbed(stored));
    assert.equal((await evaluator.evaluate(stored.scenario)).failure?.kind, 'linearizable');
    assert.equal((await evaluator.evaluate({ ...stored.scenario, faults: [] })).failure, undefined);
  });

  it("should keep Node's HTTP client, which a new run does without", async () => {
    const stored = await readStoredRun(join(RUN, 'repro.json'));
    const countRequests = async (scenario, testbed) => {
      let requests = 0;
      // The server sends requests too.
      const count = () => currentHost()?.id === HARNESS && requests++;
      subscribe('http.client.request.created', count);
      const { history } = await simulate(scenario, testbed).finally(() =>
        unsubscribe('http.client.request.created', count),
      );
      assert.ok(history.some(({ type }) => type === 'ok'));
      return requests;
    };
    const testbed = await loadStoredTestbed(stored);
    assert.ok((await countRequests(stored.scenario, testbed)) > 0);
    const { createScenario } = await planShortTest(fileURLToPath(testbed.modules.targetModule));
    assert.equal(await countRequests(createScenario('1'), testbed), 0);
  });
});
