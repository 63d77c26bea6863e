import assert from 'node:assert/strict';
import { createRandom } from '../../../harness/base/random.ts';
import { statements } from '../../../nemesis/application/statements.ts';

describe('statements:commit', () => {
  const nodes = ['app-1'];
  const plan = statements.plan('commit', nodes, createRandom('1'));
  const LENGTH_NS = 100;
  let now = 0;

  /** Injects the fault into an application whose proxies count this. */
  async function inject(planned, tally, awaitsCommit = async () => false) {
    let trouble;
    const application = {
      instances: nodes,
      awaitsCommit,
      async disturb(given) {
        trouble = given;
        return async () => ({ wasUsed: true, ...tally });
      },
    };
    const ledger = {
      cluster: { nodes, system: { application }, time: { now: () => now } },
      healthy: () => nodes,
      members: () => nodes,
    };
    const fault = await statements.aim(planned, ledger);
    await fault.inject();
    now += LENGTH_NS;
    return { trouble, ...(await fault.conclude()) };
  }

  for (const [what, tally, confirmed] of [
    ['a certain write', { affected: 1, doubtful: 0, hasWrites: true }, true],
    ['possible writes, if there are no others', { affected: 0, doubtful: 2, hasWrites: false }, true],
    ['possible writes, if certain ones were spared', { affected: 0, doubtful: 2, hasWrites: true }, false],
  ])
    it(`should ${confirmed ? '' : 'not '}be confirmed by ${what}`, async () =>
      assert.equal((await inject(plan, tally)).confirmed, confirmed));

  it('should give each type of commit several turns, unless it comes from an older repro', async () => {
    const { turns: _, ...parameters } = plan.parameters;
    assert.equal((await inject(plan, { affected: 1 })).trouble.turns, 4);
    assert.equal((await inject({ ...plan, parameters }, { affected: 1 })).trouble.turns, undefined);
  });

  it('should wait for turns and retries four times its length, but not in an older repro', async () => {
    const { turns: _, ...parameters } = plan.parameters;
    async function countPatientLooks(planned) {
      let looks = 0;
      await inject(planned, { affected: 1 }, async (isPatient) => {
        now += LENGTH_NS;
        if (isPatient) looks++;
        return isPatient;
      });
      return looks;
    }
    assert.equal(await countPatientLooks(plan), 4);
    assert.equal(await countPatientLooks({ ...plan, parameters }), 0);
  });

  it('should affect possible writes, unless it comes from an older repro', async () => {
    const { doubtful: _, ...parameters } = plan.parameters;
    assert.equal((await inject(plan, { affected: 1 })).trouble.doubtful, true);
    assert.equal((await inject({ ...plan, parameters }, { affected: 1 })).trouble.doubtful, false);
  });
});
