/** What a search on real clusters draws, refuses, and needs for a pass. No cluster is started. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { explainLeftOut } from '../../../../../harness/plan/search.ts';
import { prepareExploration } from '../../../../../harness/tasks/search/plan.ts';
import { requiredAbilities } from '../../../../../harness/cluster/fault.ts';
import { listRequirements } from '../../../../../harness/explore/strategies/requirements.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { Checklist } from '../../../../../harness/run/checks/checklist.ts';
import { describeReach } from '../../../../../harness/tasks/search/real.ts';

const TALLY = join(ROOT, 'test/fixtures/external/tally/target.ts');

describe('a search on real clusters', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const USUAL = { shrink: true, out: scratch.path };
  const prepare = (target, more = {}) => prepareExploration(target, { ...USUAL, ...more });

  async function drawn(target, more = {}) {
    const prepared = await prepare(target, more);
    const scenarios = Array.from({ length: 60 }, (_, seed) => prepared.createScenario(String(seed + 1)));
    const plans = scenarios.flatMap(({ faults }) => faults.map(({ plan }) => plan));
    return { ...prepared, scenarios, plans, families: new Set(plans.map(({ family }) => family)) };
  }

  it('should be the default only for an outside system, with more time', async () => {
    const about = ({ runtime, space, budgetMs }) => [runtime.name, space.fixed.timeLimitMs, budgetMs];
    assert.deepEqual(about(await prepare(TALLY)), ['process', 25_000, 300_000]);
    assert.deepEqual(about(await prepare('raft', { runtime: 'process', timeLimit: '4s' })), [
      'process',
      4000,
      300_000,
    ]);
    assert.deepEqual(about(await prepare('raft')), ['sim', 20_000, 60_000]);
  });

  it('should make one run in steps longer, unless the user has set the time limit', async () => {
    const listLimits = async (more) => {
      const { scenarios } = await drawn(TALLY, { nodes: '3', ...more });
      return [...new Set(scenarios.flatMap(({ steps, timeLimitMs }) => (steps ? timeLimitMs : [])))];
    };
    assert.deepEqual(await listLimits({}), [25_000, 125_000]);
    assert.deepEqual(await listLimits({ timeLimit: '4s' }), [4000]);
  });

  it('should give the runs faults that the runtime can do, and no setting of the simulator', async () => {
    const { scenarios, plans, runtime, testbed, space } = await drawn('raft', { runtime: 'process' });
    assert.ok(scenarios.every(({ settings }) => settings.loss === 0 && !settings.late));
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

  it('should end a run at its first failure, unless the search keeps going', async () => {
    const [usual, going] = [await drawn(TALLY), await drawn(TALLY, { keepGoing: true })];
    assert.ok(usual.scenarios.every(({ failFast }) => failFast));
    assert.deepEqual(
      going.scenarios,
      usual.scenarios.map((one) => ({ ...one, failFast: false })),
    );
  });

  it('should damage files only on request, and cut no links of a single node', async () => {
    const has = ({ families }) => ['kill', 'files', 'partition'].map((name) => families.has(name));
    assert.deepEqual(has(await drawn(TALLY)), [true, false, false]);
    assert.deepEqual(has(await drawn(TALLY, { nodes: '3', claims: 'all' })), [true, true, true]);
  });

  it('should say that damaged disks were left out, unless they were searched or faults are named', async () => {
    const explain = async (more) => explainLeftOut(await prepare(TALLY, more)).join();
    assert.match(await explain({}), /^power loss.*damaged disks: not claimed/);
    assert.doesNotMatch(await explain({ claims: 'all' }), /not claimed|damaged disks/);
    assert.equal(await explain({ nemesis: 'kill' }), '');
  });

  it('should load a server at full speed with many clients, unless the user sets the load', async () => {
    const { scenarios } = await drawn(TALLY);
    const fast = scenarios.filter(({ rate }) => rate === undefined);
    assert.ok(fast.length > 40 && fast.length < 60 && fast.some(({ concurrency }) => concurrency >= 50));
    assert.ok(fast.some(({ faults }) => faults.length === 0));
    const set = await drawn(TALLY, { rate: '30', concurrency: '4', nemesis: 'kill' });
    assert.ok(
      set.scenarios.every(
        ({ rate, concurrency, faults }) => rate === 30 && concurrency === 4 && faults.length > 0,
      ),
    );
  });

  it('should let some clients wait longer, unless the user sets the timeout', async () => {
    const isPatient = async (more) =>
      (await drawn(TALLY, more)).scenarios.some(({ habits }) => habits?.patienceMs > 0);
    assert.deepEqual([await isPatient({}), await isPatient({ operationTimeout: '1s' })], [true, false]);
  });

  it('should begin at the start of a round, whatever the seed', async () => {
    const { firstSeed, strategy } = await prepare(TALLY, { nodes: '3' });
    assert.equal(firstSeed % strategy.cycleLength, 1);
  });

  it('should pass known failures on to its runs and its repeat command', async () => {
    const knownFailure = ['a: b', 'c: d, e'];
    const { createScenario, command } = await prepare(TALLY, { knownFailure });
    assert.deepEqual(createScenario('1').known, knownFailure);
    assert.match(command(), / --known-failure 'a: b' --known-failure 'c: d, e'$/);
    await assert.rejects(prepare('raft', { knownFailure, shard: '1/2' }), /cannot be combined with --shard/);
  });

  it('should refuse the options of the simulator by name', async () => {
    for (const [name, value] of Object.entries({ sim: 'loss=0.1', coverage: true, shard: '1/2', jobs: '2' }))
      await assert.rejects(
        prepare(TALLY, { [name]: value }),
        new RegExp(`--${name} works only in the simulator`),
      );
    assert.equal((await prepare(TALLY, { runtime: 'sim', shard: '1/2', runs: '2' })).runtime.name, 'sim');
    assert.equal((await prepare(TALLY, { jobs: '1' })).jobs, 1);
  });

  it('should need each workload under a confirmed fault, and each family that the user names', async () => {
    const required = async (nemesis) => {
      const { space, strategy } = await prepare(TALLY, { nemesis });
      return listRequirements({ ...space, workloads: ['a', 'b'] }, strategy, nemesis);
    };
    const workloads = ['workload a under a confirmed fault', 'workload b under a confirmed fault'];
    assert.deepEqual(await required(undefined), ['fault', ...workloads]);
    assert.deepEqual(await required('kill,pause'), ['fault kill', 'fault pause', ...workloads]);
    assert.deepEqual(await required('none'), ['workload a', 'workload b']);
  });

  it('should list missing workloads and faults in the released words of the JSON report', async () => {
    const prepared = await prepare(TALLY);
    const list = (missing) => describeReach(prepared, { confirmed: new Set() }, missing).missing;
    const checklist = new Checklist(['fault', 'fault pause', 'workload lock under a confirmed fault']);
    assert.deepEqual(list(checklist.missing), [
      'the workload lock under a confirmed fault',
      'a confirmed fault of the family pause',
    ]);
    assert.deepEqual(list([]), []);
  });
});
