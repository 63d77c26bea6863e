/**
 * The last stage of shrinking. It proves that the failure needs each remaining fault, by running the scenario without
 * that fault. In the simulator, other disturbances count too, such as lost messages (troubles.ts).
 *
 * The earlier stages have tried to remove each fault too, but that is no proof. They treat an unknown verdict like a
 * pass, and the scenario has changed since.
 */
import type { Outcome } from '../evaluate/evaluate.ts';
import { listTries } from './candidates.ts';
import type { ShrinkSession } from './session.ts';
import { listWithoutEachFault, listWithoutEachTrouble } from './troubles.ts';

/** Removing a fault shifts the timing of the rest of a simulated run, and that alone can hide a failure. */
const PROOF_SEEDS = 4;
/**
 * In a guest, each removal gives a new run, and most runs with a rare bug pass anyway. So the scenario must first fail
 * under three of four fresh seeds. If a fault made no difference, five passes without it would then have a chance of
 * less than 5% (Fisher's exact test). The four reruns take the seeds from number `firstIndex` on, which shrinking has
 * not used, because a seed that is known to fail would bias the count.
 */
const GUEST_PROOF = { reruns: 4, passesMax: 1, firstIndex: 1000, seeds: 5 };

/** Removes each fault that the failure does not need, and returns whether all that remain are proven necessary. */
export async function proveFaultsNeeded(session: ShrinkSession): Promise<boolean> {
  const { runner, original, rules } = session;
  if (!rules.isExact && !canProveByRepetition(session)) return false;
  const { scenario } = session.best;
  const removals = rules.isExact ? listWithoutEachTrouble(scenario) : listWithoutEachFault(scenario);
  const isInGuest = rules.isExact && rules.isChaotic;
  if (isInGuest && removals.length > 0 && !(await failsUnderMostSeeds(session))) return false;
  let tryCount = session.triesMin;
  if (rules.isExact) tryCount = isInGuest ? GUEST_PROOF.seeds : PROOF_SEEDS;
  let isProved = true;
  for (const withoutFault of removals) {
    const tries = listTries(withoutFault, 'proof', tryCount);
    if (await session.acceptFirst(tries)) {
      // The fault is not needed. The proofs so far were about a scenario with that fault, so all begin again.
      await session.measureResult();
      return proveFaultsNeeded(session);
    }
    if (session.isStopped) return false;
    // These runs come from the cache. A run may have failed although it was not accepted, because it was too large.
    const runs = await Promise.all(tries.map((next) => runner.run(next)));
    const anyFails = runs.some(({ outcome }) => rules.effort.isSameFailure(outcome, original));
    // Outside a guest, the further tries only look for the failure, and may have an unknown verdict.
    const mustPass = isInGuest ? runs : runs.slice(0, 1);
    const allPass = mustPass.every(({ outcome }) => passesCheck(outcome, original.outcome.failure?.kind));
    if (anyFails || !allPass) isProved = false;
  }
  return isProved;
}

async function failsUnderMostSeeds(session: ShrinkSession): Promise<boolean> {
  const { runner, best, original, rules } = session;
  const { reruns, passesMax, firstIndex } = GUEST_PROOF;
  const tries = listTries(best.scenario, 'proof', firstIndex + reruns).slice(firstIndex);
  let passes = 0;
  for (const next of runner.prefetch(tries)) {
    if (!session.mayBegin(next)) return false;
    const { outcome } = await runner.run(next);
    if (!rules.effort.isSameFailure(outcome, original)) passes++;
    if (passes > passesMax) return false;
  }
  return true;
}

/** If the scenario itself does not always fail, a few passes without a fault may be chance. */
function canProveByRepetition({ best: { scenario, fails }, original, isRecipe }: ShrinkSession): boolean {
  // A guess may add a delay to widen a race. The original run has failed without that fault.
  const { families } = original.outcome;
  const hasAddedFault = scenario.faults.some(({ plan }) => families?.includes(plan.family) === false);
  const failsReliably = fails.times > 0 && (!isRecipe || fails.times === fails.of);
  return failsReliably && !hasAddedFault;
}

/** Whether the run was made as planned, and this checker has passed it. */
function passesCheck(outcome: Outcome, checkerName = ''): boolean {
  if (outcome.harnessFailed === true) return false;
  if (outcome.notPassed !== undefined) return !outcome.notPassed.includes(checkerName);
  // A `thin` run has passed all checks. Its verdict is unknown only because little happened in it.
  return outcome.valid === true || outcome.thin === true;
}
