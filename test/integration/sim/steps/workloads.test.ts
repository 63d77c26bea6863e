import assert from 'node:assert/strict';
import { UsageError } from '../../../../harness/base/errors.ts';
import { listRecoveryWaits } from '../../../../harness/history/recovery.ts';
import { sized } from '../../../support/size.ts';
import { DEPOT, assertPassed, planSteps } from './search.ts';

const nemesis = 'power,pause';
/** The closing phase chooses the nodes of its reads in any run. */
const namesNodes = ({ history }) =>
  history
    .slice(0, listRecoveryWaits(history).at(-1).index)
    .some(({ type, node }) => type === 'invoke' && node !== undefined);

describe('the workloads of a run in steps', () => {
  for (const [workload, checkers] of Object.entries({
    'list-append': /isolation|durability/,
    queue: /delivery/,
    stream: /stream-order/,
    lock: /mutual-exclusion|fencing/,
    own: /linearizable/,
    'own-steppable': /linearizable/,
  }))
    it(`should pass a correct server under ${workload}, and fail a server that does not sync`, async () => {
      const correct = await planSteps(DEPOT, { workload, nemesis });
      // The queue's checker cannot rule out lost messages if many dequeues have an unknown outcome. About one correct
      // run in 15 gets the verdict unknown for that reason.
      let unknownLeft = workload === 'queue' ? sized({ quick: 0, full: 2 }) : 0;
      for (const scenario of correct.scenarios.slice(0, sized({ quick: 1, full: 10 }))) {
        const run = await correct.run(scenario);
        if (run.valid !== 'unknown' || unknownLeft-- === 0) assertPassed(run);
        assert.ok(run.faults.filter(({ confirmed }) => confirmed).length >= 5);
        assert.equal(namesNodes(run), workload !== 'own');
      }
      const broken = await planSteps(DEPOT, { workload, nemesis, variant: 'no-sync' });
      const { checks } = await broken.findFailure();
      assert.match(checks.find(({ valid }) => valid === false).checker, checkers);
    });

  it("should keep the workload's generator if the user names a rate", async () => {
    const { scenarios, run } = await planSteps(DEPOT, { workload: 'stream', nemesis, rate: '20' });
    assert.equal(namesNodes(await run(scenarios[0])), false);
  });

  it('should name the workload and the field if steppable() gives no generator', async () => {
    const { scenarios, run } = await planSteps(DEPOT, { workload: 'own-broken', nemesis });
    await assert.rejects(run(scenarios[0]), (error) => {
      assert.match(error.message, /workload own-broken.*steppable\(\): reads: expected a generator/);
      return error instanceof UsageError;
    });
  });
});
