/**
 * Reads a finished real run from its directory, for shrinking on real clusters (real.ts). Besides the outcome,
 * shrinking needs the run's *guesses*: smaller scenarios that the failed checker's evidence suggests (guesses.ts).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { readJson } from '../../../base/files/json-file.ts';
import type { Runtime } from '../../../cluster/cluster.ts';
import type { FaultPlan } from '../../../cluster/fault.ts';
import { readAccesses } from '../../../run/checks/evidence/statements.ts';
import type { Kind } from '../../../run/kind.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { WrittenRun } from '../../../run/write-run.ts';
import { RUN_FILES } from '../../../store/directory.ts';
import { summarizeRecord } from '../../evaluate/real-evaluator.ts';
import { listGuesses } from '../guesses.ts';
import { pickProblem } from '../pick-problem.ts';
import type { Try } from './try-runner.ts';

const faultPlansShape = z.array(z.object({ family: z.string(), kind: z.string(), parameters: z.json() }));

/** Reads a finished run of this scenario as a try on a fresh cluster, with the guesses that its failure suggests. */
export async function readTry(
  scenario: Scenario,
  { directory, record }: WrittenRun,
  kind: Kind['name'],
  runtime: Runtime,
): Promise<Try> {
  const { history, results } = record;
  const outcome = summarizeRecord(record);
  const check = results.checks.find(({ checker }) => checker === outcome.failure?.kind);
  const problem = pickProblem(check?.problems ?? []);
  const tried = { outcome, guesses: [], hasJudged: (check?.examined?.judged ?? 0) > 0, isFresh: true };
  if (check === undefined || problem === undefined) return tried;
  const accesses = await readAccesses(directory, record);
  const injectedPlans = readInjectedPlans(directory);
  const run = { scenario, history, checker: check.checker, problem, accesses, injectedPlans };
  return { ...tried, guesses: listGuesses(run, kind, runtime) };
}

/** The faults as they were injected, with the nodes that they hit. Empty if the run's directory does not say. */
function readInjectedPlans(directory: string): FaultPlan[] {
  const file = join(directory, RUN_FILES.faults);
  return existsSync(file) ? (faultPlansShape.safeParse(readJson(file)).data ?? []) : [];
}
