/** Runs the trials of one target, in the simulator on all cores, and makes its part of the table. */
import { simRuntime } from '../../runtimes/sim/runtime.ts';
import { HarnessError, messageOf } from '../../base/errors.ts';
import type { Evaluator, Outcome } from '../../explore/evaluate/evaluate.ts';
import { UNMADE } from '../../explore/explore.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { evaluatorOn } from '../../explore/evaluate/real-evaluator.ts';
import { writeRepro } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { createRunDirectory } from '../../store/directory.ts';
import { version } from '../../base/version.ts';
import type { CapCell, CapTarget } from '../../../reports/index.ts';
import { cellOf, notApplicable, type Trial } from './cell.ts';
import type { CapPlan, PlannedCell, PlannedTarget } from '../../plan/cap.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { reporters } from '../../stock/registry.ts';

/** Undefined if the user interrupted the measurement: a partial cell is not comparable with whole ones. */
export async function measureTarget(
  target: PlannedTarget,
  plan: CapPlan,
  { observer, signal }: Watch,
  place: string,
): Promise<CapTarget | undefined> {
  const isOver = (): boolean => signal.aborted;
  if (isOver()) return undefined;
  const jobs = target.cells.flatMap((cell) => cell.scenarios.map((scenario) => ({ cell, scenario })));
  const done = new Map<PlannedCell, Trial[]>(target.cells.map((cell) => [cell, []]));
  let finished = 0;
  observer.watch((columns) =>
    `${target.testbed.target.name}${place}: ${finished} of ${jobs.length} runs`.slice(0, columns),
  );
  const evaluator = evaluatorFor(target, plan, { observer, signal });
  const stop = (): void => void evaluator.close();
  signal.addEventListener('abort', stop, { once: true });
  try {
    await inLanes(evaluator.width, jobs, async ({ cell, scenario }) => {
      if (isOver()) return;
      done.get(cell)?.push({ scenario, outcome: await evaluate(evaluator, scenario) });
      finished++;
    });
  } finally {
    signal.removeEventListener('abort', stop);
    await evaluator.close();
    observer.end();
  }
  if (isOver()) return undefined;
  const { name, summary } = target.testbed.target;
  return {
    name,
    summary,
    workload: target.workload,
    nodes: target.nodes,
    cells: target.cells.map((cell) => toCell(cell, done.get(cell) ?? [], plan, name)),
  };
}

/** The simulator on all cores, or a real runtime with one run at a time. */
function evaluatorFor({ testbed }: PlannedTarget, { runtime, jobs, out }: CapPlan, watch: Watch): Evaluator {
  if (runtime.name === simRuntime.name) return poolEvaluator(testbed.modules, { jobs });
  return evaluatorOn(testbed, { runtime, store: out, version: version(), reporters, ...watch });
}

/** Does the work for each item, at most `lanes` at a time. */
async function inLanes<T>(
  lanes: number,
  items: readonly T[],
  work: (item: T) => Promise<void>,
): Promise<void> {
  const left = items.values();
  const lane = async (): Promise<void> => {
    for (const item of left) await work(item);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}

/** A run in which the harness fails gets no verdict, and the other runs go on. */
async function evaluate(evaluator: Evaluator, scenario: Scenario): Promise<Outcome> {
  try {
    return await evaluator.evaluate(scenario, { trial: true });
  } catch (error) {
    if (!(error instanceof HarnessError)) throw error;
    return { ...UNMADE, unknown: messageOf(error) };
  }
}

function toCell(
  planned: PlannedCell,
  trials: readonly Trial[],
  { out, runtime }: CapPlan,
  name: string,
): CapCell {
  const { family, notApplicable: why } = planned;
  if (why !== undefined) return notApplicable(family, why);
  const inOrder = planned.scenarios.flatMap((scenario) =>
    trials.filter((trial) => trial.scenario === scenario),
  );
  const cell = cellOf(family, inOrder);
  const broken = inOrder.find(({ outcome }) => outcome.valid === false);
  if (broken?.outcome.failure === undefined) return cell;
  const { scenario } = broken;
  const directory = createRunDirectory(out, name, new Date(), scenario.seed);
  const repro = writeRepro(directory, { scenario, failure: broken.outcome.failure });
  const where = runtime.name === simRuntime.name ? '' : ` --runtime ${runtime.name}`;
  return { ...cell, repeat: `npx splitbrain replay ${quoted(fromHere(repro))}${where}` };
}
