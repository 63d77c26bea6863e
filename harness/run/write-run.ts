/**
 * Runs a scenario with a run directory: for `splitbrain test`, and for the runs that a search or a replay keeps. In the
 * simulator it is the same run as `simulate` makes in memory.
 */
import { join } from 'node:path';
import type { Runtime } from '../cluster/cluster.ts';
import { findRunTraits } from '../history/external/run-traits.ts';
import { assertSimulated } from '../simulator/cluster.ts';
import { simRuntime } from '../simulator/runtime.ts';
import { readOrigin } from './checkout.ts';
import { abortAfter } from './drive/cut.ts';
import { type RunObserver, SILENT } from './drive/request.ts';
import { findWorkload } from './target/load-target.ts';
import { ableFamilies, familiesIn } from './faults/nemesis-spec.ts';
import type { Reporter, RunRecord } from '../store/reporter.ts';
import type { TestPlan } from '../store/results.ts';
import { createRun, runTest, type NewRun, type Driver } from './run.ts';
import { listScheduledFamilies } from './faults/schedule.ts';
import { fromHere, quoted } from '../base/shell.ts';
import { RUN_FILES } from '../store/directory.ts';
import { type Testbed, findSimRuntime, listCheckers } from './testbed.ts';
import { toTestPlan, type RequestedFaults, type Scenario } from './repro/scenario.ts';
import { TraceWriter } from './trace-writer.ts';
import { defined } from '../base/json.ts';
import { version as ownVersion } from '../base/version.ts';

export interface WriteRunOptions {
  readonly store: string;
  /** The run's directory, if the caller has made it. */
  readonly run?: NewRun | undefined;
  /** Default: this version of splitbrain. */
  readonly version?: string;
  readonly reporters: readonly Reporter[];
  /** Default: the simulator. Other runtimes ignore the simulator's settings. */
  readonly runtime?: Runtime;
  /** Command that repeats the run; default: `splitbrain replay <its directory>`. */
  readonly command?: string | undefined;
  /** That command as data; default: a replay. */
  readonly invocation?: TestPlan['invocation'];
  /** Default: the plan names the families of the scenario's faults, and a pass needs none of them. */
  readonly requested?: RequestedFaults | undefined;
  readonly checkLimitMs?: number | undefined;
  /** For an application's run that a pool has checked: no checker hangs on it, so they need no process of their own. */
  readonly wasChecked?: boolean;
  /** Default: clients and nemesis. */
  readonly driver?: Driver | undefined;
  /** The real time after which the run is cut short. It includes the start, but cannot end it. */
  readonly realLimitMs?: number | undefined;
  /** Whether to write `trace.jsonl`; only the simulator can. */
  readonly trace?: boolean;
  readonly signal?: AbortSignal;
  readonly observer?: RunObserver;
}

export interface WrittenRun {
  readonly directory: string;
  readonly record: RunRecord;
}

/** Rejects with an UnfinishedRun when the run could not be made. Other failures are in the results. */
export async function writeRun(
  scenario: Scenario,
  testbed: Testbed,
  options: WriteRunOptions,
): Promise<WrittenRun> {
  const runtime = options.runtime ?? (await findSimRuntime(testbed, scenario.variant));
  const { observer = SILENT, signal = new AbortController().signal } = options;
  const run = options.run ?? createRun(options.store, testbed.target.name, scenario.seed);
  const { directory } = run;
  const trace = options.trace === true ? new TraceWriter(join(directory, RUN_FILES.trace)) : undefined;
  const { faults: schedule, operations, final } = scenario;
  const plan = buildStoredPlan(scenario, testbed, options, run, runtime.name);
  const { hasClients } = findRunTraits(scenario);
  const workload = hasClients ? findWorkload(testbed.target, scenario.workload) : undefined;
  const record = await runTest({
    plan,
    directory,
    target: testbed.target,
    targetModule: testbed.modules.targetModule,
    workload,
    runtime: trace === undefined ? runtime : withTracing(runtime, trace),
    // Includes requested families that have no fault in the schedule, because they decide which claims are made.
    nemesis: listScheduledFamilies(schedule, testbed.families, familiesIn(plan.nemesis)),
    families: ableFamilies(testbed.families, runtime, testbed.target),
    schedule,
    final,
    standardModule: testbed.modules.standardModule,
    reporters: options.reporters,
    signal,
    timeUp: abortAfter(options.realLimitMs),
    observer,
    operations,
    trace,
    driver: options.driver,
    provenCheckers: workload && options.wasChecked ? listCheckers(testbed, workload) : undefined,
  });
  return { directory, record };
}

const REPLAY = { name: 'replay' };

function buildStoredPlan(
  scenario: Scenario,
  testbed: Testbed,
  { command, invocation = REPLAY, requested, version = ownVersion(), checkLimitMs }: WriteRunOptions,
  { directory, runId, started }: NewRun,
  runtime: string,
): TestPlan {
  const mistake = testbed.target.variants?.[scenario.variant ?? '']?.mistake;
  const { settings, ...plan } = toTestPlan(scenario, {
    runId,
    targetName: testbed.target.name,
    ...defined({ mistake }),
    runtime,
    started,
    command: command ?? `npx splitbrain replay ${quoted(fromHere(directory))}`,
    invocation: command === undefined ? REPLAY : invocation,
    versions: { splitbrain: version, node: process.versions.node },
  });
  const own = runtime === simRuntime.name && settings !== undefined ? { settings } : {};
  return { ...plan, ...own, ...requested, ...defined({ checkLimitMs }), ...readOrigin(scenario.target) };
}

/** The simulator, with this observer in the cluster of each run. */
function withTracing(simulator: Runtime, trace: TraceWriter): Runtime {
  return {
    ...simulator,
    create(plan) {
      const cluster = simulator.create(plan);
      assertSimulated(cluster);
      if (plan.trial === undefined) cluster.world.observer = trace;
      return cluster;
    },
  };
}
