import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { createRandom } from '../../../harness/base/random.ts';
import { statements } from '../../../nemesis/application/statements.ts';

describe('statements:commit', () => {
  const nodes = ['app-1'];
  const plan = statements.plan('commit', nodes, createRandom('1'));

  /** Injects the fault into an application whose proxies count this. Times are in planned lengths of the fault. */
  async function inject(planned, tally, { awaitsCommit = async () => false, arming = 0 } = {}) {
    let trouble;
    let now = 0;
    const application = {
      instances: nodes,
      awaitsCommit,
      async disturb(given) {
        trouble = given;
        now += arming;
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
    now = 1;
    // Each pause between two looks takes no real time, and a quarter of the planned length.
    let pausedMs = 0;
    mock.method(performance, 'now', () => pausedMs);
    mock.method(globalThis, 'setTimeout', (wake, ms) => {
      [pausedMs, now] = [pausedMs + ms, now + 0.25];
      return setImmediate(wake);
    });
    const confirmation = await fault.conclude().finally(() => mock.restoreAll());
    return { trouble, overtime: now - 1, ...confirmation };
  }

  for (const [what, tally, confirmed] of [
    ['a certain write', { affected: 1, doubtful: 0, hasWrites: true }, true],
    ['possible writes, if there are no others', { affected: 0, doubtful: 2, hasWrites: false }, true],
    ['possible writes, if certain ones were spared', { affected: 0, doubtful: 2, hasWrites: true }, false],
  ])
    it(`should ${confirmed ? '' : 'not '}be confirmed by ${what}`, async () =>
      assert.equal((await inject(plan, tally)).confirmed, confirmed));

  it('should give each type of commit several turns', async () => {
    assert.equal((await inject(plan, { affected: 1 })).trouble.turns, 4);
    assert.equal((await inject({ ...plan, kind: 'delay' }, { affected: 1 })).trouble.turns, 1);
  });

  describe('after its planned end', () => {
    const whilePatient = async (isPatient) => isPatient;

    for (const [what, planned, options, lengths] of [
      ['end if nothing is awaited', plan, {}, 0],
      ['make up for the time that the proxies took to get ready', plan, { arming: 0.75 }, 0.75],
      ['wait for turns and retries four times its length', plan, { awaitsCommit: whilePatient }, 4],
      ['wait as long if the proxies were slow', plan, { awaitsCommit: whilePatient, arming: 0.75 }, 4],
    ])
      it(`should ${what}`, async () =>
        assert.equal((await inject(planned, { affected: 1 }, options)).overtime, lengths));
  });
});
