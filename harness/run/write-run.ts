/**
 * Runs a scenario, and stores the run in a directory with its history and reports. This file turns the scenario into a
 * request for run.ts. In the simulator, the result is the same run that explore/evaluate/simulate.ts makes in memory.
 */
import { join } from 'node:path';
import { readEnvironment, withVariables } from '../base/environment.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { readOrigin } from './checkout.ts';
import { type RunObserver, SILENT_OBSERVER } from './drive/request.ts';
import type { Reporter, RunRecord } from '../store/reporter.ts';
import { ENGINE } from '../store/migrations.ts';
import type { TestPlan } from '../store/results.ts';
import { createRun, type NewRun } from './new-run.ts';
import { runTest } from './run.ts';
import type { Driver } from './test-request.ts';
import { fromHere, quoted } from '../base/shell.ts';
import { RUN_FILES } from '../store/directory.ts';
import { type Testbed, findSimRuntime, listCheckers } from './testbed.ts';
import type { RequestedFaults, Scenario } from '../repro/run/scenario.ts';
import { toTestPlan } from '../repro/run/stored-plan.ts';
import { TraceWriter } from './trace-writer.ts';
import { defined } from '../base/json.ts';
import { version } from '../base/version.ts';
import { prepareRun } from './setup.ts';
import { isSimulator } from '../base/simulators.ts';

export interface WriteRunOptions {
  readonly store: string;
  readonly run?: NewRun | undefined;
  readonly reporters: readonly Reporter[];
  /** Default: the simulator. Other runtimes ignore the scenario's simulator settings. */
  readonly runtime?: Runtime;
  /** The command line that repeats the run. Default: `splitbrain replay <the run's directory>`. */
  readonly command?: string | undefined;
  /** The name and flags of `command`, as data. Default, and always without `command`: a replay. */
  readonly invocation?: TestPlan['invocation'];
  /**
   * The faults as the user asked for them. Default: the plan names the fault types that occur in the scenario, and a
   * pass does not require that any fault took effect.
   */
  readonly requested?: RequestedFaults | undefined;
  readonly replaysOutdated?: TestPlan['replaysOutdated'] | undefined;
  readonly checkLimitMs?: number | undefined;
  /** True if the same run has been checked before. That shows that no checker hangs, so none needs a process. */
  readonly wasChecked?: boolean;
  /** What to do with the started cluster. Default: clients send operations while faults are injected. */
  readonly driver?: Driver | undefined;
  readonly trace?: boolean;
  readonly signal?: AbortSignal;
  readonly observer?: RunObserver;
}

export interface WrittenRun {
  readonly directory: string;
  readonly record: RunRecord;
}

/** Makes the run and stores it. Rejects like `runTest`. A violation is not an error: it is part of the results. */
export async function writeRun(
  scenario: Scenario,
  testbed: Testbed,
  options: WriteRunOptions,
): Promise<WrittenRun> {
  const runtime = options.runtime ?? (await findSimRuntime(testbed, scenario.variant));
  const { observer = SILENT_OBSERVER, signal = new AbortController().signal } = options;
  const run = options.run ?? createRun(options.store, testbed.target.name, scenario.seed);
  const { directory } = run;
  const trace = options.trace === true ? new TraceWriter(join(directory, RUN_FILES.trace)) : undefined;
  const setup = await runtime.identify?.({ progress: (line) => observer.phase(line), signal });
  const plan = { ...buildStoredPlan(scenario, testbed, options, run, runtime.name), ...defined({ setup }) };
  const prepared = prepareRun(scenario, testbed, plan, runtime);
  const { workload } = prepared;
  const record = await runTest({
    ...prepared,
    directory,
    reporters: options.reporters,
    signal,
    observer,
    trace,
    driver: options.driver,
    inThreadCheckers: workload && options.wasChecked ? listCheckers(testbed, workload) : undefined,
  });
  return { directory, record };
}

const REPLAY_INVOCATION = { name: 'replay' };

function buildStoredPlan(
  scenario: Scenario,
  testbed: Testbed,
  { command, invocation = REPLAY_INVOCATION, requested, checkLimitMs, replaysOutdated }: WriteRunOptions,
  { directory, runId, started }: NewRun,
  runtimeName: string,
): TestPlan {
  // A broken variant describes its deliberate bug in `mistake`.
  const mistake = testbed.target.variants?.[scenario.variant ?? '']?.mistake;
  const { changedVariables: originalEnvironment } = testbed;
  const environment = originalEnvironment && readEnvironment(Object.keys({ ...scenario.environment }));
  const { settings, ...plan } = toTestPlan(scenario, {
    runId,
    targetName: testbed.target.name,
    ...defined({ mistake }),
    runtime: runtimeName,
    started,
    command: command ?? withVariables(scenario, `npx splitbrain replay ${quoted(fromHere(directory))}`),
    invocation: command === undefined ? REPLAY_INVOCATION : invocation,
    versions: { splitbrain: version(), node: process.versions.node, engine: ENGINE },
  });
  const simulatorSettings = isSimulator(runtimeName) ? defined({ settings }) : {};
  return {
    ...plan,
    ...simulatorSettings,
    ...requested,
    ...defined({ checkLimitMs, environment, originalEnvironment, replaysOutdated }),
    ...readOrigin(scenario.target),
  };
}
