/**
 * Nothing that a target offers goes untested. Each request that its nodes serve gets an answer in a run of one of its
 * workloads, and a checker notices if the results of one function of a workload are falsified.
 */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import { simulate, type SimulatedRun } from '../../../harness/explore/evaluate/simulate.ts';
import type { Testbed } from '../../../harness/run/testbed.ts';
import { isClient, type Operation } from '../../../harness/history/operation.ts';
import { filterApplicable, runChecker } from '../../../harness/run/checks/run-checker.ts';
import { planClusterNodes, nodeNames } from '../../../harness/run/cluster-nodes.ts';
import type { Target } from '../../../harness/run/target/target.ts';
import type { Workload } from '../../../harness/run/target/workload.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { targets } from '../../../targets/index.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';
import { simulated } from '../../support/targets/simulated.ts';

const RUN = { seed: 1, timeLimitMs: 5000, intervalMs: 1500, rate: 40 };
/** Only one in a hundred operations of this workload is a `delete`. */
const LONGER = { expiring: { timeLimitMs: 30_000 } };

/** Functions whose results a short run without faults cannot falsify, each with what judges it instead. */
const JUDGED_OTHERWISE: Readonly<Record<string, Record<string, string>>> = {
  coordination: { touch: 'sessions, which catches the variant unconfirmed-heartbeat by it' },
  mapreduce: { drain: 'progress, which needs it to succeed' },
  dataflow: { drain: 'progress, which needs it to succeed' },
};

/** A node lists its requests when it is sent one that it does not know. */
async function offeredBy(target: Target): Promise<string[]> {
  await using nodes = await simulated(
    planClusterNodes({ nodes: nodeNames(target.nodes) }, target, new Set()),
  );
  const replies = await Promise.all(nodes.nodes.map((node) => nodes.call(node, 'no-such-request', {}, 1000)));
  return [...new Set(replies.flatMap(({ details }) => details.handlers ?? []))];
}

/** Runs the workload, and adds the requests that got an answer to the set. */
async function runOf(testbed: Testbed, workload: Workload, nemesis: string, answered: Set<string>) {
  const call = mock.method(SimCluster.prototype, 'call');
  try {
    const scenario = scenarioOf(testbed, {
      ...RUN,
      ...LONGER[workload.name],
      workload: workload.name,
      nemesis,
    });
    const spares = nemesis === 'none' ? {} : { spares: nodeNames(1, scenario.nodes.length) };
    const run = await simulate({ ...scenario, ...spares }, testbed);
    for (const { arguments: request, result } of call.mock.calls) {
      // A request that was under way at the end never settles.
      const reply = await Promise.race([result, undefined]);
      const isFailure = reply?.kind !== 'answer' || (isJsonObject(reply.body) && reply.body.ok === false);
      if (!isFailure) answered.add(request[1]);
    }
    return run;
  } finally {
    call.mock.restore();
    mock.reset();
  }
}

const zeroed = (value: Json): Json =>
  JSON.parse(JSON.stringify(value), (_, part: Json) => (typeof part === 'number' ? 0 : part)) as Json;

/** A successful operation is said to have had no effect, or gets another result. */
const FALSIFICATIONS: readonly ((entry: Operation) => Operation)[] = [
  (entry) => ({ ...entry, type: 'fail', error: 'falsified' }),
  (entry) => ({ ...entry, value: 'falsified' }),
  (entry) => ({ ...entry, value: zeroed(entry.value) }),
];

/** Adds the functions of the workload to the set whose results a checker judges. */
async function addJudged(
  testbed: Testbed,
  workload: Workload,
  run: SimulatedRun,
  judged: Set<string>,
): Promise<void> {
  // The standard checkers would notice only that a function never succeeds.
  const own = [...workload.checkers, ...(testbed.target.checkers ?? [])];
  const context = { logs: run.logs, startedMs: run.startedMs, timeoutMs: 60_000 };
  const verdicts = async (history: readonly Operation[], wanted: boolean): Promise<number> => {
    const checks = await Promise.all(
      filterApplicable(own, history).map((each) => runChecker(each, history, context)),
    );
    return checks.filter(({ valid }) => valid === wanted).length;
  };
  assert.equal(await verdicts(run.history, false), 0, workload.name);
  const passed = await verdicts(run.history, true);
  const isJudged = async (f: string): Promise<boolean> => {
    const isOwn = (entry: Operation): boolean => isClient(entry) && entry.f === f;
    for (const falsified of FALSIFICATIONS) {
      const history = run.history.map((entry) =>
        isOwn(entry) && entry.type === 'ok' ? falsified(entry) : entry,
      );
      if ((await verdicts(history, true)) < passed) return true;
    }
    // An operation such as a release has no result. It is judged if the others are wrong without it.
    const without = run.history.filter((entry) => !isOwn(entry)).map((entry, index) => ({ ...entry, index }));
    return (await verdicts(without, false)) > 0;
  };
  for (const f of Object.keys(workload.operations)) if (!judged.has(f) && (await isJudged(f))) judged.add(f);
}

async function gapsOf(testbed: Testbed): Promise<{ notPerformed: string[]; notJudged: string[] }> {
  const { target } = testbed;
  const answered = new Set<string>();
  const judged = new Set<string>();
  for (const workload of target.workloads) {
    const run = await runOf(testbed, workload, 'none', answered);
    await addJudged(testbed, workload, run, judged);
  }
  if (target.membership !== undefined) await runOf(testbed, target.workloads[0], 'membership', answered);
  const functions = new Set(target.workloads.flatMap(({ operations }) => Object.keys(operations)));
  const notJudged = [...functions.difference(judged)].sort();
  return { notPerformed: (await offeredBy(target)).filter((request) => !answered.has(request)), notJudged };
}

describe('the operations of a target', () => {
  for (const name of Object.keys(targets))
    it(`should all be performed by a workload, and judged by a checker: ${name}`, async () => {
      const notJudged = Object.keys(JUDGED_OTHERWISE[name] ?? {});
      assert.deepEqual(await gapsOf(await testbedOf(name)), { notPerformed: [], notJudged });
    });

  it('should be missed if a workload or a checker is left out', async () => {
    const testbed = await testbedOf('raft');
    const register = testbed.target.workloads.find(({ name }) => name === 'register');
    const target = { ...testbed.target, workloads: [{ ...register, checkers: [] }], checkers: [] };
    const { notPerformed, notJudged } = await gapsOf({ ...testbed, target });
    assert.ok(notPerformed.includes('append') && !notPerformed.includes('cas'), notPerformed.join());
    assert.deepEqual(notJudged, ['cas', 'read', 'write']);
  });
});
