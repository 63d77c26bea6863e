/**
 * Nothing that a target offers goes untested. Each request that its nodes serve gets an answer in a run of one of its
 * workloads, and a checker notices if the results of one function of that workload are falsified.
 */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { isJsonObject } from '../../../harness/base/json.ts';
import { simulate, type SimulatedRun } from '../../../harness/explore/evaluate/simulate.ts';
import { checkersOf, type Testbed } from '../../../harness/explore/testbed.ts';
import { isClient, type Operation } from '../../../harness/history/operation.ts';
import { applicable, runChecker } from '../../../harness/run/checks/check-run.ts';
import { clusterNodes, nodeNames } from '../../../harness/run/cluster-nodes.ts';
import type { Target, Workload } from '../../../harness/run/target.ts';
import { SimCluster } from '../../../harness/runtimes/sim/cluster.ts';
import { targets } from '../../../targets/index.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';
import { simulated } from '../../support/targets/simulated.ts';

const RUN = { seed: 1, timeLimitMs: 5000, intervalMs: 1500, rate: 40 };

/** A node lists its requests when it is sent one that it does not know. */
async function offeredBy(target: Target): Promise<string[]> {
  await using nodes = await simulated(clusterNodes({ nodes: nodeNames(target.nodes) }, target, new Set()));
  const replies = await Promise.all(nodes.nodes.map((node) => nodes.call(node, 'no-such-request', {}, 1000)));
  return [...new Set(replies.flatMap(({ details }) => details.handlers ?? []))];
}

/** Runs the workload, and adds the requests that got an answer to the set. */
async function runOf(testbed: Testbed, workload: Workload, nemesis: string, answered: Set<string>) {
  const call = mock.method(SimCluster.prototype, 'call');
  try {
    const scenario = scenarioOf(testbed, { ...RUN, workload: workload.name, nemesis });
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

/** A successful operation gets another result, or is said to have had no effect. */
const FALSIFICATIONS: readonly ((entry: Operation) => Operation)[] = [
  (entry) => ({ ...entry, type: 'fail', error: 'falsified' }),
  (entry) => ({ ...entry, value: 'falsified' }),
];

/** The functions of the workload that never succeeded, or whose results no checker judges. */
async function unjudged(testbed: Testbed, workload: Workload, run: SimulatedRun): Promise<string[]> {
  // The standard checkers would notice only that a function never succeeds.
  const own = [...workload.checkers, ...(testbed.target.checkers ?? [])];
  const context = { logs: run.logs, startedMs: run.startedMs, timeoutMs: 60_000 };
  const passed = async (history: readonly Operation[]): Promise<number> => {
    const checkers = applicable(checkersOf(testbed, workload), history).filter((each) => own.includes(each));
    const checks = await Promise.all(checkers.map((checker) => runChecker(checker, history, context)));
    return checks.filter(({ valid }) => valid === true).length;
  };
  const whole = await passed(run.history);
  const isJudged = async (f: string): Promise<boolean> => {
    const isResult = (entry: Operation): boolean => isClient(entry) && entry.f === f && entry.type === 'ok';
    for (const falsified of FALSIFICATIONS)
      if ((await passed(run.history.map((entry) => (isResult(entry) ? falsified(entry) : entry)))) < whole)
        return true;
    return false;
  };
  const found: string[] = [];
  for (const f of Object.keys(workload.operations)) if (!(await isJudged(f))) found.push(f);
  return found;
}

async function gapsOf(testbed: Testbed): Promise<{ notPerformed: string[]; notJudged: string[] }> {
  const { target } = testbed;
  const answered = new Set<string>();
  const notJudged: string[] = [];
  for (const workload of target.workloads) {
    const run = await runOf(testbed, workload, 'none', answered);
    notJudged.push(...(await unjudged(testbed, workload, run)).map((f) => `${workload.name}: ${f}`));
  }
  if (target.membership !== undefined) await runOf(testbed, target.workloads[0], 'membership', answered);
  return { notPerformed: (await offeredBy(target)).filter((request) => !answered.has(request)), notJudged };
}

describe('the operations of a target', () => {
  for (const name of Object.keys(targets))
    it(`should all be performed by a workload, and judged by a checker: ${name}`, async () => {
      assert.deepEqual(await gapsOf(await testbedOf(name)), { notPerformed: [], notJudged: [] });
    });

  it('should be missed if a workload or a checker is left out', async () => {
    const testbed = await testbedOf('raft');
    const register = testbed.target.workloads.find(({ name }) => name === 'register');
    const target = { ...testbed.target, workloads: [{ ...register, checkers: [] }], checkers: [] };
    const { notPerformed, notJudged } = await gapsOf({ ...testbed, target });
    assert.ok(notPerformed.includes('append') && !notPerformed.includes('cas'), notPerformed.join());
    assert.deepEqual(notJudged.toSorted(), ['register: cas', 'register: read', 'register: write']);
  });
});
