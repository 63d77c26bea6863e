/** Reads a finished run from its directory, with the evidence from which shrinking cuts its guesses. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { readJson } from '../../base/files/json-file.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { readAccesses } from '../../run/checks/evidence/statements.ts';
import type { Kind } from '../../run/kind.ts';
import type { WrittenRun } from '../../run/write-run.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { migrateFault } from '../../store/migrations.ts';
import { summarizeRecord } from '../evaluate/real-evaluator.ts';
import type { TryOutcome } from './runner.ts';

const faultPlansShape = z.array(
  z.preprocess(migrateFault, z.object({ family: z.string(), kind: z.string(), parameters: z.json() })),
);

export async function readOutcome(
  { directory, record }: WrittenRun,
  kind: Kind['name'],
): Promise<TryOutcome> {
  const { history, results, plan } = record;
  const outcome = summarizeRecord(record);
  const check = results.checks.find(({ checker }) => checker === outcome.failure?.kind);
  if (check === undefined) return outcome;
  const evidence = {
    history,
    kind,
    checker: check.checker,
    problems: check.problems,
    stopped: results.stopped,
    startedMs: results.startedMs ?? Date.parse(plan.started),
    accesses: await readAccesses(directory, record),
    injectedPlans: readInjectedPlans(directory),
  };
  return { ...outcome, evidence, hasJudged: (check.examined?.judged ?? 0) > 0 };
}

function readInjectedPlans(directory: string): FaultPlan[] {
  const file = join(directory, RUN_FILES.faults);
  return existsSync(file) ? (faultPlansShape.safeParse(readJson(file)).data ?? []) : [];
}
