/** What a search on real clusters draws, refuses, and needs for a pass. No cluster is started. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { searchRequirements } from '../../../../../harness/plan/search.ts';
import { prepareExploration } from '../../../../../harness/tasks/search/plan.ts';
import { requiredAbilities } from '../../../../../harness/cluster/fault.ts';
import { drawScenario } from '../../../../../harness/explore/swarm.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { Checklist } from '../../../../../harness/run/checks/requirements.ts';
import { listMissing } from '../../../../../harness/tasks/search/real.ts';

const TALLY = join(ROOT, 'test/fixtures/outside/tally/target.ts');

describe('a search on real clusters', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const USUAL = { shrink: true, out: scratch.path };
  const prepare = (target, more = {}) => prepareExploration(target, { ...USUAL, ...more });

  async function drawn(target, more = {}) {
    const prepared = await prepare(target, more);
    const scenarios = Array.from({ length: 60 }, (_, seed) => drawScenario(prepared.space, String(seed)));
    const plans = scenarios.flatMap(({ faults }) => faults.map(({ plan }) => plan));
    return { ...prepared, scenarios, plans, families: new Set(plans.map(({ family }) => family)) };
  }

  it('should be the default only for an outside system, with shorter runs and more time', async () => {
    const about = ({ runtime, space, budgetMs }) => [runtime.name, space.fixed.timeLimitMs, budgetMs];
    assert.deepEqual(about(await prepare(TALLY)), ['process', 10_000, 300_000]);
    assert.deepEqual(about(await prepare('raft', { runtime: 'process', timeLimit: '4s' })), [
      'process',
      4000,
      300_000,
    ]);
    assert.deepEqual(about(await prepare('raft')), ['sim', 20_000, 60_000]);
  });

  it('should give every run faults that the runtime can do, and no setting of the simulator', async () => {
    const { scenarios, plans, runtime, testbed, space } = await drawn('raft', { runtime: 'process' });
    assert.ok(
      scenarios.every(({ faults, settings }) => faults.length > 0 && settings.loss === 0 && !settings.late),
    );
    for (const { family, kind } of plans) {
      const needs = requiredAbilities(
        testbed.families.find(({ name }) => name === family),
        kind,
      );
      assert.ok(
        needs.every((ability) => runtime.abilities.has(ability)),
        `${family}:${kind}`,
      );
    }
    const first = scenarios.slice(0, space.workloads.length).map(({ workload }) => workload);
    assert.deepEqual(first, space.workloads);
  });

  it('should damage files only on request, and cut no links of a single node', async () => {
    const has = ({ families }) => ['kill', 'files', 'partition'].map((name) => families.has(name));
    assert.deepEqual(has(await drawn(TALLY)), [true, false, false]);
    assert.deepEqual(has(await drawn(TALLY, { nodes: '3', claims: 'all' })), [true, true, true]);
  });

  it('should refuse the options of the simulator by name', async () => {
    for (const [name, value] of Object.entries({ sim: 'loss=0.1', coverage: true, shard: '1/2', jobs: '2' }))
      await assert.rejects(
        prepare(TALLY, { [name]: value }),
        new RegExp(`--${name} works only in the simulator`),
      );
    await assert.rejects(prepare(TALLY, { runtime: 'sim' }), /--runtime sim: only programs/);
    assert.equal((await prepare(TALLY, { jobs: '1' })).jobs, 1);
  });

  it('should need each workload under a confirmed fault, and each family that the user names', async () => {
    const required = async (nemesis) => {
      const { space } = await prepare(TALLY, { nemesis });
      return searchRequirements({ ...space, workloads: ['a', 'b'] }, nemesis);
    };
    const workloads = ['workload a under a confirmed fault', 'workload b under a confirmed fault'];
    assert.deepEqual(await required(undefined), ['fault', ...workloads]);
    assert.deepEqual(await required('kill,pause'), ['fault kill', 'fault pause', ...workloads]);
    assert.deepEqual(await required('none'), ['workload a', 'workload b']);
  });
});

describe('the JSON report of a search on real clusters', () => {
  it('should list missing workloads and faults in the released words', () => {
    const checklist = new Checklist(['fault', 'fault pause', 'workload lock under a confirmed fault']);
    assert.deepEqual(listMissing(checklist.missing), [
      'the workload lock under a confirmed fault',
      'a confirmed fault of the family pause',
    ]);
    assert.deepEqual(listMissing([]), []);
  });
});
