/**
 * The last stage of shrinking (shrink.ts). It proves that the failure needs each remaining fault, by running the
 * scenario without that fault. In the simulator, other disturbances count too, such as lost messages (troubles.ts).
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

/** Removes each fault that the failure does not need, and returns whether all that remain are proven necessary. */
export async function proveFaultsNeeded(session: ShrinkSession): Promise<boolean> {
  const { runner, original, rules } = session;
  if (!rules.isExact && !canProveByRepetition(session)) return false;
  const listWithoutEach = rules.isExact ? listWithoutEachTrouble : listWithoutEachFault;
  let isProved = true;
  for (const withoutFault of listWithoutEach(session.best.scenario)) {
    const tries = listTries(withoutFault, 'proof', rules.isExact ? PROOF_SEEDS : session.triesMin);
    if (await session.acceptFirst(tries)) {
      // The fault is not needed. The proofs so far were about a scenario with that fault, so all begin again.
      await session.measureResult();
      return proveFaultsNeeded(session);
    }
    if (session.isStopped) return false;
    // These runs are cached. One of them may have failed, and have been passed over because it was too large.
    const runs = await Promise.all(tries.map((next) => runner.run(next)));
    const anyFails = runs.some(({ outcome }) => rules.effort.isSameFailure(outcome, original));
    if (anyFails || !passesCheck(runs[0].outcome, original.outcome.failure?.kind)) isProved = false;
  }
  return isProved;
}

/** If the scenario itself does not always fail, a few passes without a fault may be chance. */
function canProveByRepetition({ best: { scenario, fails }, original, isRecipe }: ShrinkSession): boolean {
  // A guess may add a delay to widen a race. The original run has failed without that fault.
  const { families } = original.outcome;
  const hasAddedFault = scenario.faults.some(({ plan }) => families?.includes(plan.family) === false);
  return !hasAddedFault && fails.times > 0 && (!isRecipe || fails.times === fails.of);
}

/** Whether the run was made as planned, and this checker has passed it. */
function passesCheck(outcome: Outcome, checkerName = ''): boolean {
  if (outcome.harnessFailed === true) return false;
  if (outcome.notPassed !== undefined) return !outcome.notPassed.includes(checkerName);
  // A `thin` run has passed all checks. Its verdict is unknown only because little happened in it.
  return outcome.valid === true || outcome.thin === true;
}
