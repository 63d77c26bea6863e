/**
 * The comparisons of shrinking on real clusters (real.ts): whether a *candidate*, a smaller version of the best
 * scenario so far, is worth a try, and whether its run repeats the original failure. A try takes seconds, so a
 * candidate must gain more than in the simulator, and its failure may differ more.
 *
 * A scenario (the description of a run) either lists its operations, or is a *recipe*, whose workload generates them.
 */
import { ASSERTIONS } from '../../../history/assertions.ts';
import { isKnownFailure } from '../../../history/findings/finding.ts';
import { parseName } from '../../../history/findings/key.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { Outcome } from '../../evaluate/evaluate.ts';
import type { EvaluatedScenario } from '../candidate-runner.ts';
import { countPerformed, exceedsLimit } from '../performed.ts';
import { listSetupOperations } from '../simplify/operations.ts';
import { measureLengthMs } from '../simplify/timeline.ts';
import { countListed, countPhases } from '../size.ts';

/** A guess, or a candidate that only saves time, is worth its tries if it is below this share of the best scenario. */
const WORTHWHILE_SHARE = 0.75;

/** A candidate must list less, take much less time, or have fewer phases than the best scenario. So shrinking ends. */
export function isWorthTrying(candidate: Scenario, best: Scenario): boolean {
  // Without its setup, a correct system could fail too.
  if (listSetupOperations(candidate.operations).length < listSetupOperations(best.operations).length)
    return false;
  if (best.operations === undefined) return isLighterRecipe(candidate, best);
  if (countListed(candidate) !== countListed(best)) return countListed(candidate) < countListed(best);
  if (isMuchShorter(candidate, best)) return true;
  return measureLengthMs(candidate) === measureLengthMs(best) && countPhases(candidate) < countPhases(best);
}

export function isMuchSmaller(candidate: Scenario, best: Scenario): boolean {
  return countListed(candidate) < WORTHWHILE_SHARE * countListed(best) || isMuchShorter(candidate, best);
}

function isMuchShorter(candidate: Scenario, best: Scenario): boolean {
  return measureLengthMs(candidate) < WORTHWHILE_SHARE * measureLengthMs(best);
}

/** Whether the candidate is a recipe that is smaller in some way, and has neither more time nor more faults. */
function isLighterRecipe(candidate: Scenario, best: Scenario): boolean {
  const { operations, faults, timeLimitMs, concurrency, rate = Infinity } = candidate;
  if (operations !== undefined) return false;
  if (timeLimitMs > best.timeLimitMs || faults.length > best.faults.length) return false;
  return (
    faults.length < best.faults.length ||
    isMuchShorter(candidate, best) ||
    concurrency < best.concurrency ||
    rate < (best.rate ?? Infinity) ||
    countPhases(candidate) < countPhases(best)
  );
}

/**
 * Whether the same checker fails as in the original run. The kind of problem may change: a lost write shows as an
 * impossible read among many operations, and as a stale read among few, and there is no time to find a path on which
 * the kind stays. But another assertion, another error message or a known failure is another bug.
 */
export function hasOriginalFailure({ failure, symptoms }: Outcome, original: EvaluatedScenario): boolean {
  if (failure === undefined || failure.kind !== original.outcome.failure?.kind) return false;
  const name = symptoms?.names[0];
  if (name === undefined || name === original.outcome.symptoms?.names[0]) return true;
  const nameIdentifiesBug = failure.kind === ASSERTIONS || parseName(name).origin !== undefined;
  return !nameIdentifiesBug && !isKnownFailure(original.scenario.known ?? [], name);
}

/** Whether a run performs more than the original run. It can, because that may have stopped early at its failure. */
export function exceedsOriginal(run: EvaluatedScenario, original: EvaluatedScenario): boolean {
  const limit = countPerformed(original);
  // The operations of a recipe are not compared, because their number varies from run to run.
  const isRecipe = run.scenario.operations === undefined;
  return exceedsLimit(run, isRecipe ? { ...limit, operations: Infinity } : limit);
}
