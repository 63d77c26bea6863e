/**
 * What a kept failure must show before its bug counts as fixed, for suites and for `assertMended`. It is replayed, and
 * then its neighbours run (neighbours.ts). None may fail. They are too short to earn a pass each, so together they must
 * show that the bug had its chance: its faults occurred, its operations succeeded, and its check passed.
 */
import { capitalized } from '../../base/words.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { UNCAUGHT } from '../../history/external/background.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { STARTUP } from '../../history/external/startup.ts';
import {
  ANY_FAULT,
  Checklist,
  type Requirement,
  describeMissing,
  isFault,
  metByPlan,
} from '../../run/checks/requirements.ts';
import type { Repro } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Evaluator, Outcome } from '../evaluate/evaluate.ts';
import { isFatal } from '../evaluate/pool.ts';
import { countNeighbours, makeNeighbour, needsTheBug } from './neighbours.ts';

export type Regression = Pick<Repro, 'scenario' | 'shrunk' | 'kept'> & {
  readonly failure?: Repro['failure'] | undefined;
};

export const REGRESSION_REMEDY =
  'if the system was changed on purpose, change the faults in the file or add operations';

/** These checks leave no result in a run that gives them no cause. */
const SILENT_CHECKS = [RECOVERY, ASSERTIONS, UNCAUGHT, STARTUP];
/** Every released repro names an invariant of its target in these words, and not all of them have `kept`. */
const VIOLATED_INVARIANT = /^The (?:nodes violated the )?invariant "(.*?)" (?:is violated|after \d)/s;

export function regressionRequirements({ scenario, failure, shrunk, kept }: Regression): Requirement[] {
  // Only finished shrinking proves that each fault is needed. Of a longer list, some may never have occurred.
  const isExact = shrunk?.finished === true || kept?.met !== undefined;
  const occurred = shrunk?.faults.map((words) => words.split(':', 1)[0]);
  const faults = scenario.faults
    .filter(({ plan }) => occurred?.includes(plan.family) !== false)
    .flatMap(({ plan }) =>
      isExact && !needsTheBug(plan) ? metByPlan(plan).slice(-1) : `fault ${plan.family}`,
    );
  const operations = (scenario.operations ?? []).map(({ f }) => `operation ${f}`);
  const steps = [...new Set([...faults, ...operations])].filter((one) => kept?.met?.includes(one) !== false);
  const invariant = VIOLATED_INVARIANT.exec(failure?.summary ?? '')?.[1];
  if (invariant !== undefined) return [`invariant ${invariant}`, ...steps];
  const isSilent = failure === undefined || isFatal(failure.kind) || SILENT_CHECKS.includes(failure.kind);
  return isSilent ? steps : [`check ${failure.kind}`, ...steps];
}

/** A run of a regression counts if it tests what had failed, and under a fault if the bug needs one. */
export function regressionPreconditions(requirements: readonly Requirement[]): Requirement[] {
  const guards = requirements.filter((one) => /^(?:check|invariant) /.test(one));
  return requirements.some(isFault) ? [...guards, ANY_FAULT] : guards;
}

export interface NotFixed {
  readonly why: string;
  /** The run that failed, or that the harness could not make. */
  readonly run?: { readonly scenario: Scenario; readonly outcome: Outcome };
}

/** Runs a regression up to its first failure. Undefined if the runs show that its bug is fixed. */
export async function runRegression(
  regression: Regression,
  evaluator: Evaluator,
): Promise<NotFixed | undefined> {
  const requirements = regressionRequirements(regression);
  const checklist = new Checklist(requirements, regressionPreconditions(requirements));
  for (let number = 0; number <= countNeighbours(regression.scenario); number++) {
    const scenario = number === 0 ? regression.scenario : makeNeighbour(regression.scenario, number);
    const outcome = await evaluator.evaluate(scenario);
    const { failure, harnessFailed = false, unknown = '' } = outcome;
    const run = { scenario, outcome };
    if (failure !== undefined) return { why: `${failure.kind}: ${failure.summary}`, run };
    if (harnessFailed)
      return {
        why: `The regression test could not run as recorded, so it does not show whether the bug is fixed. ${unknown}`,
        run,
      };
    checklist.add(outcome.shown);
  }
  const { missing } = checklist;
  return missing.length === 0
    ? undefined
    : { why: `${capitalized(describeMissing(missing, REGRESSION_REMEDY))}.` };
}
