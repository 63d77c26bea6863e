/**
 * Decides whether the bug of a regression is fixed. The regression is replayed, and then its neighbours run. None of
 * these runs may fail. But a run that tests nothing does not fail either, so together they must also meet requirements:
 * the regression's faults occurred, its operations succeeded, and the check that had failed passed.
 */
import { describeVariables, findChangedVariables } from '../../base/environment.ts';
import { capitalized } from '../../base/words.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { UNCAUGHT } from '../../history/external/background.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { STARTUP } from '../../history/external/startup.ts';
import { LEADER_TERMS } from '../../history/terms.ts';
import { type Requirement, listRequirementsMetByPlan } from '../../run/checks/requirements.ts';
import { Checklist } from '../../run/checks/checklist.ts';
import { describeMissing } from '../../run/checks/missing-requirements.ts';
import { findKind } from '../../run/kind.ts';
import type { Target } from '../../run/target/target.ts';
import { countRepeats } from '../run/recipe.ts';
import { REGRESSION_REMEDY, listRegressionPreconditions } from '../run/regression-rules.ts';
import type { StoredRun } from '../run/stored-run.ts';
import type { Scenario } from '../run/scenario.ts';
import type { Evaluator, Outcome, EvaluateOptions } from '../../explore/evaluate/evaluate.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import { countNeighbours, makeNeighbour, mayVanishWithFix } from './neighbours.ts';
import type { Testbed } from '../../run/testbed.ts';

export type Regression = Pick<
  StoredRun,
  'scenario' | 'shrunk' | 'kept' | 'fails' | 'failure' | 'isOutdated' | 'setup'
>;

/** A failure on real nodes does not show every time, and each run there takes seconds. */
const REAL_RUNS = { replays: 3, neighbours: 2 };
/** A regression with a setup is from a guest, where each run takes seconds too. Six neighbours cover each variation. */
const GUEST_NEIGHBOURS = 6;
/**
 * An outdated regression cannot rely on its replay, so it has this many times the usual neighbours. The hardest shrunk
 * repros of servers fail in about one of 70 neighbours. Suites and tests run a regression again and again, whereas a
 * `thorough` search runs once. A `costly` run takes a second or more.
 */
const OUTDATED_EFFORT = { usual: 8, thorough: 20, costly: 3 };

const NOT_AS_RECORDED =
  'The regression test could not run as recorded, so it does not show whether the bug is fixed.';

/** These checks may be missing from the results of a run that passes, so a regression cannot require them. */
const SILENT_CHECKS = [RECOVERY, ASSERTIONS, UNCAUGHT, STARTUP, LEADER_TERMS];
/**
 * Captures the name in a summary such as `The invariant "no negative stock" is violated`. The summary is the only place
 * where all released versions of `repro.json` name the invariant.
 */
const VIOLATED_INVARIANT = /^The (?:nodes violated the )?invariant "(.*?)" (?:is violated|after \d)/s;

export function listRegressionRequirements(regression: Regression): Requirement[] {
  const { scenario, failure, kept } = regression;
  const operations = (scenario.operations ?? []).map(({ f }) => `operation ${f}`);
  const planned = new Set([...listFaultRequirements(regression), ...operations]);
  // Some files record which requirements the failing run itself met. What that run did not meet, the bug cannot need.
  const metByFailingRun = kept?.met;
  const actions = [...planned].filter((requirement) => metByFailingRun?.includes(requirement) ?? true);
  // A variable with another value becomes a requirement that no run meets, so the regression cannot pass then.
  const changed = describeVariables(findChangedVariables(scenario.environment) ?? {});
  const variables = changed.map((variable) => `variable ${variable}`);
  return [...variables, ...listCheckRequirements(failure), ...actions];
}

/** One requirement for each planned fault, except for the fault types that are known not to have occurred. */
function listFaultRequirements({ scenario, shrunk, kept }: Regression): Requirement[] {
  // Finished shrinking proves each fault necessary, and `kept.met` tells which faults occurred. Without either, some
  // planned faults may never have occurred, so any fault of the same type will do.
  const areFaultsExact = shrunk?.finished === true || kept?.met !== undefined;
  // Each of `shrunk.faults` describes a fault that occurred, as `type: details`. Undefined if the run was not shrunk.
  const occurredTypes = shrunk?.faults.map((description) => description.split(':', 1)[0]);
  return scenario.faults
    .filter(({ plan }) => occurredTypes?.includes(plan.family) ?? true)
    .flatMap(({ plan }) => {
      if (!areFaultsExact || mayVanishWithFix(plan)) return [`fault ${plan.family}`];
      // The last requirement that a fault meets is the most specific: it has the kind and the aim.
      return listRequirementsMetByPlan(plan).slice(-1);
    });
}

/** The invariant or the check that must pass. Empty if the failure has no check that could report a pass. */
function listCheckRequirements(failure: Regression['failure']): Requirement[] {
  if (failure === undefined) return [];
  const invariant = VIOLATED_INVARIANT.exec(failure.summary)?.[1];
  if (invariant !== undefined) return [`invariant ${invariant}`];
  const cannotReportPass = isFatal(failure.kind) || SILENT_CHECKS.includes(failure.kind);
  return cannotReportPass ? [] : [`check ${failure.kind}`];
}

interface RunOptions extends Pick<Testbed, 'changedVariables'> {
  /** Default: true. */
  readonly isSimulated?: boolean;
  readonly target?: Target;
  readonly isThorough?: boolean;
  readonly signal?: AbortSignal;
}

interface RegressionRuns {
  readonly runs: number;
  readonly seedAt: (run: number) => string;
  readonly createScenario: (seed: string) => Scenario;
}

function chooseOutdatedEffort(setup: Regression['setup'], options: RunOptions): number {
  const { isSimulated = true, isThorough = false, target } = options;
  const isInGuest = setup !== undefined;
  if (!isSimulated || isInGuest) return OUTDATED_EFFORT.costly;
  if (target !== undefined && findKind(target).hasCostlyRuns === true) return OUTDATED_EFFORT.costly;
  return isThorough ? OUTDATED_EFFORT.thorough : OUTDATED_EFFORT.usual;
}

/** The replays come first, with the scenario's seed. Neighbour n has the seed `<seed>-<n>`, which identifies it. */
export function planRegressionRuns(
  { scenario, fails, setup, isOutdated = false }: Regression,
  options: RunOptions,
): RegressionRuns {
  const { isSimulated = true } = options;
  const replays = isSimulated ? 1 : countRepeats(fails, REAL_RUNS.replays);
  const simulatedNeighbours = setup === undefined ? countNeighbours(scenario) : GUEST_NEIGHBOURS;
  const neighbours = isSimulated ? simulatedNeighbours : REAL_RUNS.neighbours;
  const effort = chooseOutdatedEffort(setup, options);
  // The usual neighbours would slow down the load that a recipe needs.
  const isRecipe = !isSimulated && scenario.operations === undefined;
  return {
    runs: replays + neighbours * (isOutdated ? effort : 1),
    seedAt: (run) => (run < replays ? scenario.seed : `${scenario.seed}-${run - replays + 1}`),
    createScenario(seed) {
      if (seed === scenario.seed) return scenario;
      const neighbourNumber = Number(seed.split('-').at(-1));
      return isRecipe ? { ...scenario, seed } : makeNeighbour(scenario, neighbourNumber);
    },
  };
}

/** If the regression's setup is unchanged, so is the system. Its replay must then fail, or splitbrain is at fault. */
export function expectFailure(
  { scenario: { seed }, setup, isOutdated, failure }: Regression,
  { changedVariables }: Pick<Testbed, 'changedVariables'>,
): EvaluateOptions {
  const isExact = setup !== undefined && !isOutdated && !changedVariables;
  return isExact && failure !== undefined ? { mustFail: { seed, setup } } : {};
}

export function isOwnFailure({ failure: stored }: Regression, { failure }: Outcome): boolean {
  if (failure === undefined || failure.kind !== stored?.kind) return false;
  const findInvariant = (summary: string): string | undefined => /invariant "(.*?)"/s.exec(summary)?.[1];
  return findInvariant(failure.summary) === findInvariant(stored.summary);
}

export interface NotFixed {
  readonly why: string;
  /** The run that failed, or that the harness could not make. Absent if the runs only tested too little. */
  readonly run?: { readonly scenario: Scenario; readonly outcome: Outcome };
}

/**
 * Runs the replay and the neighbours, up to the first failure. A thorough search looks further for the regression's own
 * failure. Undefined if the runs show that the bug is fixed.
 */
export async function runRegression(
  regression: Regression,
  evaluator: Pick<Evaluator, 'evaluate'>,
  options: RunOptions = {},
): Promise<NotFixed | undefined> {
  const requirements = listRegressionRequirements(regression);
  const checklist = new Checklist(requirements, listRegressionPreconditions(requirements));
  const { runs, seedAt, createScenario } = planRegressionRuns(regression, options);
  let otherFailure: NotFixed | undefined;
  for (let number = 0; number < runs; number++) {
    if (options.signal?.aborted) return otherFailure ?? { why: 'The search was interrupted.' };
    const scenario = createScenario(seedAt(number));
    const outcome = await evaluator.evaluate(scenario, expectFailure(regression, options));
    const { failure, harnessFailed = false, unknown = '' } = outcome;
    const run = { scenario, outcome };
    if (failure !== undefined) {
      const failed = { why: `${failure.kind}: ${failure.summary}`, run };
      // A run that ends its process takes too long to try many more.
      if (!options.isThorough || isOwnFailure(regression, outcome) || isFatal(failure.kind)) return failed;
      if (outcome.isKnown !== true) otherFailure ??= failed;
    } else if (harnessFailed) return otherFailure ?? { why: `${NOT_AS_RECORDED} ${unknown}`, run };
    checklist.add(outcome.shown);
  }
  const { missing } = checklist;
  if (otherFailure !== undefined || missing.length === 0) return otherFailure;
  return { why: `${capitalized(describeMissing(missing, REGRESSION_REMEDY))}.` };
}
