/** Runs the measurements of `splitbrain cap`, in the simulator on all cores, and makes its table. */
import { join } from 'node:path';
import { type CapCell, type CapReport, type CapTarget, capPage } from '../../../reports/index.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { fromHere } from '../../base/shell.ts';
import { version } from '../../base/version.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { createStoringEvaluator } from '../../explore/evaluate/real-evaluator.ts';
import { unknownIfHarnessFails } from '../../explore/explore.ts';
import { MEASUREMENT_PHASES } from '../../explore/measurement.ts';
import type { CapPlan, PlannedTarget } from '../../plan/cap.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { reporters } from '../../stock/reports.ts';
import { createRunDirectory, writeRunJson } from '../../store/directory.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { withEvaluator } from '../common/runs.ts';
import { type FailureContext, storeFailure } from '../failure/store.ts';
import { summarizeFailure } from '../failure/summary.ts';
import { buildCell, notApplicable, type MeasuredRun, judgeCells } from './cell.ts';

type Context = PlannedTarget & Required<FailureContext> & { readonly store: string };

export async function measureTargets(plan: CapPlan, watch: Watch): Promise<CapReport> {
  const { runtime, seeds, jobs, command, out: store } = plan;
  const started = new Date().toISOString();
  const begun = performance.now();
  const targets: CapTarget[] = [];
  for (const [index, target] of plan.targets.entries()) {
    if (watch.signal.aborted) break;
    const evaluator = runtime.simulates
      ? poolEvaluator(target.testbed.modules, { jobs })
      : createStoringEvaluator(target.testbed, { runtime, store, reporters, ...watch });
    const position = plan.targets.length === 1 ? '' : ` (${index + 1} of ${plan.targets.length})`;
    const context = { ...target, evaluator, store, watch };
    const measured = await withEvaluator(evaluator, watch.signal, () => measureTarget(context, position));
    if (measured !== undefined) targets.push(measured);
  }
  const valid = judgeCells(targets.flatMap(({ cells }) => cells));
  return {
    valid: watch.signal.aborted && valid === true ? 'unknown' : valid,
    interrupted: watch.signal.aborted,
    runtime: runtime.name,
    seed: seeds[0],
    runsEach: seeds.length,
    phases: MEASUREMENT_PHASES,
    operationTimeoutMs: plan.targets[0].values.operationTimeout,
    targets,
    command,
    version: version(),
    elapsedMs: performance.now() - begun,
    started,
  };
}

/** Returns the path of the page. */
export function writeCapPage(report: CapReport, store: string): string {
  const directory = createRunDirectory(store, 'cap', new Date(report.started), report.seed);
  writeRunFile(directory, 'report.html', capPage(report));
  writeRunJson(directory, 'cap.json', report);
  return fromHere(join(directory, 'report.html'));
}

/** Undefined if the user interrupted the measurement: a partial cell is not comparable with whole ones. */
async function measureTarget(context: Context, position: string): Promise<CapTarget | undefined> {
  const { evaluator, watch } = context;
  const { name, summary } = context.testbed.target;
  const allScenarios = context.cells.flatMap(({ scenarios }) => scenarios);
  const measuredRuns = new Map<Scenario, MeasuredRun>();
  watch.observer.watch((columns) =>
    `${name}${position}: ${measuredRuns.size} of ${allScenarios.length} runs`.slice(0, columns),
  );
  const queue = allScenarios.values();
  const runWorker = async (): Promise<void> => {
    for (const scenario of queue) {
      if (watch.signal.aborted) return;
      const outcome = await unknownIfHarnessFails(evaluator.evaluate(scenario, { availability: true }));
      measuredRuns.set(scenario, { scenario, outcome });
    }
  };
  await Promise.all(Array.from({ length: evaluator.width }, runWorker));
  if (watch.signal.aborted) return undefined;
  const cells: CapCell[] = [];
  for (const { family, scenarios, notApplicable: reason } of context.cells) {
    const measurements = scenarios.flatMap((scenario) => measuredRuns.get(scenario) ?? []);
    if (reason !== undefined) cells.push(notApplicable(family, reason));
    else
      cells.push({ ...buildCell(family, measurements), ...(await storeFirstFailure(measurements, context)) });
  }
  return { name, summary, workload: context.workloads[0].name, nodes: context.nodes.length, cells };
}

async function storeFirstFailure(
  measurements: readonly MeasuredRun[],
  context: Context,
): Promise<Pick<CapCell, 'repeat'>> {
  const failed = measurements.find(({ outcome }) => outcome.valid === false);
  if (failed?.outcome.failure === undefined) return {};
  const { failure, directory } = failed.outcome;
  const found = { scenario: failed.scenario, failure, directory };
  const stored = await storeFailure(found, { store: context.store }, context);
  return { repeat: summarizeFailure(stored, context.runtime).command };
}
