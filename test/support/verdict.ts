/** Judges a simulated run with the checkers of its workload and of its target. */
import { worst, type Validity } from '../../harness/history/checker.ts';
import { findWorkload, loadTarget } from '../../harness/run/target/load-target.ts';
import { filterApplicable, runChecker } from '../../harness/run/checks/run-checker.ts';
import { targets } from '../../targets/index.ts';
import type { Simulation } from './simulate.ts';

const CHECK_MS = 20_000;

/** The worst verdict of all the checkers. */
export async function verdictOn(run: Simulation, targetName: string, workload: string): Promise<Validity> {
  const target = await loadTarget(targets[targetName]);
  const all = [...findWorkload(target, workload).checkers, ...(target.checkers ?? [])];
  const context = { logs: run.logs, timeoutMs: CHECK_MS };
  const verdicts = filterApplicable(all, run.history, run.logs).map((each) =>
    runChecker(each, run.history, context),
  );
  return worst((await Promise.all(verdicts)).map(({ valid }) => valid));
}
