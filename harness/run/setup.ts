/**
 * Turns a scenario into what a run works with: the request to `drive`, the plan of the cluster, and the follower. A
 * stored run (write-run.ts) and a run in memory (explore/evaluate/simulate.ts) both get them here, so that a scenario
 * gives the same run in both.
 */
import { supportedKinds } from '../cluster/fault.ts';
import type { ClusterPlan, Runtime } from '../cluster/cluster.ts';
import type { PackedHistory } from '../history/formats/packed.ts';
import { findRunTraits } from '../history/external/run-traits.ts';
import type { TestPlan } from '../store/results.ts';
import { ProcessFollower } from './checks/follow-in-process.ts';
import { type Follower, type ShowNote, followInThisThread } from './checks/follow.ts';
import { isPrefixClosed } from './checks/online-checks.ts';
import { selectStoppingCheckers } from './checks/stop-rules.ts';
import { planClusterNodes } from './cluster-nodes.ts';
import type { RunSetup } from './drive/request.ts';
import type { Scenario } from '../repro/run/scenario.ts';
import { collectAbilities, listFamilyNames, listUsableFamilies } from './script/nemesis-spec.ts';
import { listScheduledFamilies } from './script/schedule.ts';
import { findWorkload } from './target/load-target.ts';
import type { Workload } from './target/workload.ts';
import type { Testbed, TestbedModules } from './testbed.ts';

export interface PreparedRun
  extends Omit<RunSetup, 'workload' | 'signal' | 'observer'>, Omit<TestbedModules, 'faultsModule'> {
  readonly workload: Workload | undefined;
  readonly runtime: Runtime;
  /** Whether the workload's final operations, such as a read of each key, run after the faults are healed. */
  readonly final: boolean;
}

export function prepareRun(
  scenario: Scenario,
  testbed: Testbed,
  plan: TestPlan,
  runtime: Runtime,
): PreparedRun {
  const { target, families, modules } = testbed;
  return {
    ...modules,
    plan,
    target,
    runtime,
    workload: findRunTraits(scenario).hasClients ? findWorkload(target, scenario.workload) : undefined,
    // A requested fault family is listed even if the schedule has no fault of it, because the target makes a claim
    // only if that claim covers all requested families.
    nemesis: listScheduledFamilies(scenario.faults, families, listFamilyNames(plan.nemesis)),
    families: listUsableFamilies(families, runtime, target),
    schedule: scenario.faults,
    operations: scenario.operations,
    final: scenario.final,
  };
}

/** The caller adds where the cluster writes its files and its progress. */
export function planCluster(run: PreparedRun): Omit<ClusterPlan, 'directory' | 'progress'> {
  const { plan, target, nemesis, families = [] } = run;
  // With `--progress-limit`, a run ends by taking a minority of the nodes away, to see whether the others make
  // progress. The runtime must prepare for the faults that can do that, although they are not in the schedule.
  const removals = families
    .filter((family) => (plan.progressLimitMs ?? 0) > 0 && 'takeAway' in family)
    .map((family) => ({ family, kinds: supportedKinds(family, run.runtime.abilities) }));
  return {
    runId: plan.runId,
    seed: plan.seed,
    ...(plan.settings && { settings: plan.settings }),
    ...planClusterNodes(plan, target, collectAbilities([...nemesis, ...removals])),
  };
}

/** Starts the checks that stop a run at its first violation (checks/follow.ts). Undefined if the run must not stop. */
export async function startFollower(
  { plan, target, targetModule, workload, runtime }: PreparedRun,
  recorder: { readonly packed: PackedHistory },
  showNote?: ShowNote,
): Promise<Follower | undefined> {
  // A run with known failures goes on, because a new failure may follow a known one.
  if (plan.failFast !== true || plan.known !== undefined || workload === undefined) return undefined;
  const checkers = selectStoppingCheckers(target, workload, plan);
  // If no checker can judge an unfinished history, the follower only says so in a note, and needs no process.
  if (runtime.simulates === true || !checkers.some(isPrefixClosed))
    return followInThisThread(checkers, showNote);
  const task = { targetModule, workload: workload.name, checkers: checkers.map(({ name }) => name) };
  return new ProcessFollower(task, recorder.packed, showNote);
}
