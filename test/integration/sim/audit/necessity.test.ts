/** A restart damages a follower of a Raft server. It refuses requests like any follower, until the cluster needs it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { withParam } from '../../../../harness/base/loading/parameters.ts';
import { judge, simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { findAudit } from '../../../../harness/history/recovery.ts';
import { parseSettings } from '../../../../harness/simulator/options.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { testbedOf } from '../../../support/simulate.ts';

const TARGET = pathToFileURL(join(ROOT, 'test/fixtures/cases/audit/server.ts')).href;
/** The first pause shows that the server fails over. n2 is away longest, and with this seed is not the last leader. */
const SEED = '1';
const FAULTS = [
  { id: 0, start: 1000, end: 2500, plan: { family: 'pause', kind: 'one', parameters: ['n1'] } },
  { id: 1, start: 2700, end: 4400, plan: { family: 'kill', kind: 'one', parameters: ['n2'] } },
];

async function run(failure: string, removalShare: number) {
  const testbed = await testbedOf(withParam(TARGET, `server=consensus,nodes=one,failure=${failure}`));
  const scenario = {
    target: TARGET,
    workload: 'read-write',
    seed: SEED,
    nodes: ['n1', 'n2', 'n3'],
    concurrency: 4,
    rate: 30,
    timeLimitMs: 5000,
    operationTimeoutMs: 1000,
    recoveryLimitMs: 5000,
    progressLimitMs: 0,
    final: true,
    settings: parseSettings({}),
    faults: FAULTS,
    audit: { limitMs: 5000, sample: 8, removalShare },
  };
  const simulated = await simulate(scenario, testbed);
  const { valid, checks } = await judge(simulated, testbed, 60_000);
  const failed = checks.filter((check) => check.valid === false);
  return { valid, failed, audit: findAudit(simulated.history)?.value };
}

describe('the audit of a follower', () => {
  it('should make a healthy follower lead, read its data, and pass', async () => {
    const { valid, audit } = await run('none', 1);
    assert.equal(valid, true);
    assert.ok(audit.servedWithout.length > 0);
    const { led, readBack } = audit.nodes.find(({ node }) => node === 'n2');
    assert.deepEqual({ led, readBack }, { led: true, readBack: audit.keyCount });
  });

  for (const [failure, checker, summary] of [
    ['deaf', 'recovery', /though only n\d was taken away/],
    ['refusals', 'recovery', /the shard is locked/],
    ['empty', 'linearizable', /./],
  ])
    it(`should find the failure "${failure}" only if it makes the follower necessary`, async () => {
      assert.equal((await run(failure, 0)).valid, true);
      const { failed } = await run(failure, 1);
      assert.match(failed.find((check) => check.checker === checker)?.summary ?? '', summary);
    });
});
