/**
 * The last stage of shrinking in the simulator (shrink.ts). It proves that the failure needs each remaining fault, by
 * running the scenario without that fault. Other disturbances, such as lost messages, count as faults (troubles.ts).
 *
 * The earlier stages have tried to remove each fault too, but that is no proof. They treat an unknown verdict like a
 * pass, and the scenario has changed since.
 */
import type { Outcome } from '../evaluate/evaluate.ts';
import { failsAlike } from './same-failure.ts';
import { type ShrinkSession, canReplaceOriginal } from './session.ts';
import { listWithoutEachTrouble } from './troubles.ts';

/**
 * Removing a fault shifts the timing of the rest of a run, and that alone can hide a failure. So a fault counts as
 * needed only if the run without it passes under these seeds too.
 */
const PROOF_SEEDS = ['1', '2', '3'];

/**
 * Removes each fault that the failure does not need from the session's best scenario, and returns whether all faults
 * that remain are proven necessary. `limitMs` counts from the start of shrinking.
 */
export async function proveFaultsNeeded(session: ShrinkSession, limitMs: number): Promise<boolean> {
  const { runner, original } = session;
  let isProved = true;
  for (const withoutFault of listWithoutEachTrouble(session.state.scenario)) {
    const tries = [withoutFault, ...PROOF_SEEDS.map((seed) => ({ ...withoutFault, seed }))];
    const result = await runner.findFirst(tries, (run) => canReplaceOriginal(run, original), limitMs);
    if (result.kind === 'stopped') return false;
    if (result.kind === 'found') {
      // The fault is not needed. The proofs so far were about a scenario with that fault, so all begin again.
      session.setBest(result.run);
      return proveFaultsNeeded(session, limitMs);
    }
    // These outcomes are cached. A try may have failed, and have been passed over only because its run was too large.
    const outcomes = await Promise.all(tries.map((scenario) => runner.evaluate(scenario)));
    const anyFails = outcomes.some((outcome) => outcome !== undefined && failsAlike(outcome, original));
    const [withOwnSeed] = outcomes;
    if (anyFails || !passesCheck(withOwnSeed, original.failure.kind)) isProved = false;
  }
  return isProved;
}

/** Whether the run was made as planned, and this checker has passed it. */
function passesCheck(outcome: Outcome | undefined, checkerName: string): boolean {
  if (outcome === undefined || outcome.harnessFailed === true) return false;
  if (outcome.notPassed !== undefined) return !outcome.notPassed.includes(checkerName);
  // A `thin` run has passed all checks. Its verdict is unknown only because little happened in it.
  return outcome.valid === true || outcome.thin === true;
}
