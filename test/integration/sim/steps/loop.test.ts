import assert from 'node:assert/strict';
import { join } from 'node:path';
import { diagnose } from '../../../../harness/explore/diagnose/diagnose.ts';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { withListedOperations } from '../../../../harness/explore/evaluate/recorded.ts';
import { runRegression } from '../../../../harness/repro/tasks/regression.ts';
import { buildShrunkRepro } from '../../../../harness/explore/shrink/shrunk-repro.ts';
import { parseScenario } from '../../../../harness/repro/run/scenario.ts';
import { SimNetwork } from '../../../../harness/simulator/network.ts';
import { findDecidingCheck } from '../../../../harness/store/results.ts';
import { describeNeeds } from '../../../../reports/cause.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { SOURCES, copyServers, readBugs } from '../../../tools/mutants/yardstick/bugs.ts';
import { DEPOT, assertPassed, planSteps } from './search.ts';

const FAILOVER = join(ROOT, 'test/fixtures/cases/failover/target.ts');
const serverNamed = (name) => join(SOURCES, name, 'target.ts');

describe('a run in steps', () => {
  let directory;
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => directory.remove());
  const copyBug = async (name) =>
    copyServers(
      (await readBugs()).find((bug) => bug.name === name),
      directory.path,
    ).target;

  it('should cause one failover after another with few operations, without `leads`', async () => {
    const { scenarios, run } = await planSteps(serverNamed('primary-backup'), {
      nemesis: 'partition:one',
      timeLimit: '8s',
    });
    const result = await run(scenarios.find(({ steps }) => steps.bulkShare + steps.earlyShare === 0));
    assertPassed(result);
    assert.equal(
      result.faults.filter(({ family, confirmed }) => family === 'partition' && confirmed).length,
      20,
    );
    assert.ok(result.leaders.length >= 10, `${result.leaders.length} leaders`);
    const chosen = result.history.filter(({ type, node }) => type === 'invoke' && node !== undefined);
    assert.ok(chosen.length < 20 * 20, `${chosen.length} operations`);
  });

  for (const param of ['failoverMs=30000', 'failoverMs=5000,leads=absent,forwards=yes'])
    it(`should wait for a slow failover: ${param} @full`, async () => {
      const { findFailure } = await planSteps(FAILOVER, { param: [param] });
      assert.equal(findDecidingCheck(await findFailure(), false).kind, 'linearizable');
    });

  it('should repeat to the nanosecond from a stored list of its operations and faults', async () => {
    const { scenarios, run } = await planSteps(serverNamed('consensus'));
    const listWork = ({ history }, endMs) =>
      history.filter(({ time, f }) => time < (endMs - 1) * 1e6 && f !== 'recovery');
    for (const scenario of scenarios.slice(0, 4)) {
      const first = await run(scenario);
      const listed = parseScenario(JSON.parse(JSON.stringify(withListedOperations(first))), 'repro.json');
      assert.ok(listed.steps === undefined && listed.operations.length > 50 && listed.faults.length >= 10);
      assert.deepEqual(listWork(await run(listed), listed.timeLimitMs), listWork(first, listed.timeLimitMs));
    }
  });

  it("should be unknown if the simulator's record does not show a cut", async () => {
    const { scenarios, run } = await planSteps(serverNamed('quorum'), { nemesis: 'partition:one' });
    assertPassed(await run(scenarios[0]));
    const cut = Reflect.get(SimNetwork.prototype, 'cut');
    SimNetwork.prototype.cut = () => undefined;
    const { valid, unknownReasons } = await run(scenarios[0]).finally(() => (SimNetwork.prototype.cut = cut));
    assert.equal(valid, 'unknown');
    assert.match(unknownReasons[0], /the simulator has 0 of 4 links cut/);
  });

  it('should fail a system that never serves again', async () => {
    const patch = [
      {
        file: 'consensus/server.ts',
        find: 'storage.term > 0 || SELF === 0',
        replace: 'storage.term === 0 && SELF === 0',
      },
    ];
    const { target } = copyServers({ target: 'consensus', patch }, directory.path);
    const { scenarios, run } = await planSteps(target, { nemesis: 'kill' });
    assert.equal(findDecidingCheck(await run(scenarios[0]), false).kind, 'recovery');
  });

  it('should write until a node compacts its log, and attack there @full', async () => {
    const { findFailure, run } = await planSteps(await copyBug('compaction-misses-last-update'), {
      nemesis: 'kill',
      timeLimit: '2s',
    });
    const withBulks = (bulkShare) => (scenario) => ({ ...scenario, steps: { ...scenario.steps, bulkShare } });
    const { scenario } = await findFailure(withBulks(1));
    assertPassed(await run(withBulks(0)(scenario)));
  });

  it('should move shards on top of its steps @full', async () => {
    const { scenarios, run } = await planSteps(serverNamed('sharded'), { nemesis: 'kill,maintenance' });
    const result = await run(
      scenarios.find(({ faults }) => faults.some(({ plan }) => plan.family === 'maintenance')),
    );
    assertPassed(result);
    assert.ok(result.faults.some(({ evidence }) => evidence.startsWith('move completed')));
  });

  it('should shrink to a cause with the node and the line, and to a regression that the fix passes @full', async () => {
    const { testbed, findFailure } = await planSteps(DEPOT, {
      workload: 'own-steppable',
      nemesis: 'power,pause',
      variant: 'no-sync',
    });
    const isKept = ({ plan }) => plan.family === 'pause' || plan.kind === 'before-sync';
    const failed = await findFailure((scenario) => ({ ...scenario, faults: scenario.faults.filter(isKept) }));
    const failure = findDecidingCheck(failed, false);
    const evaluator = createLocalEvaluator(testbed);
    const shrunk = await diagnose(failed.scenario, failure, evaluator, { testbed, budgetMs: 600_000 });
    assert.ok(shrunk.outcome.operations <= 12, `${shrunk.outcome.operations} operations`);
    assert.deepEqual(
      shrunk.scenario.faults.map(({ plan }) => plan.kind),
      ['before-sync'],
    );
    assert.match(
      describeNeeds(shrunk.diagnosis)[0],
      /n1 died just after it .* It undid a write to journal at server\.ts:37\./,
    );
    const repro = buildShrunkRepro(shrunk, failure);
    const { variant: _broken, ...fixed } = shrunk.scenario;
    assert.match((await runRegression(repro, evaluator)).why, /^linearizable/);
    assert.equal(await runRegression({ ...repro, scenario: fixed }, evaluator), undefined);
  });
});
