/**
 * Shrinks a failing simulated run. Its *scenario* is the complete description of the run, as data. Shrinking tries
 * simpler scenarios, the *candidates*, and continues from each candidate that fails in the same way. A `ShrinkSession`
 * (session.ts) keeps the best scenario so far. (real.ts shrinks on real clusters.) The stages are:
 *
 * 1. Start from a small excerpt of the run that fails, or else from the whole run (start-session.ts).
 * 2. If the run is made of steps (a fault, a wait, a few operations), drop steps (steps.ts).
 * 3. List the generated operations, and remove or simplify one thing after another (reduce.ts).
 * 4. If the result has faults that real processes cannot replay, try once more with other faults.
 * 5. Give each fault a fixed time (make-explicit.ts), and prove that the failure needs it (prove-faults.ts).
 */
import { STARTUP } from '../../history/external/startup.ts';
import type { MeasuredFailureRate } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Target } from '../../run/target/target.ts';
import type { Evaluator, Failure } from '../evaluate/evaluate.ts';
import { listRandomChoices } from './make-explicit.ts';
import { hasDoneLess } from './performed.ts';
import { proveFaultsNeeded } from './prove-faults.ts';
import { type ReduceEnd, reduce } from './reduce.ts';
import { type ShrinkRules, buildShrinkRules } from './rules.ts';
import type { ShrinkOptions, ShrinkProgress, ShrinkSession } from './session.ts';
import { countPortabilityGain, portableFaults } from './simplify/faults.ts';
import { estimateCost } from './size.ts';
import { startSession } from './start-session.ts';

/** Shrinking starts over only within this share of its budget, because a second result must finish to count. */
const RETRY_BUDGET_SHARE = 0.6;

/** The result of shrinking, in the simulator or on real clusters. */
export interface Shrunk extends ShrinkProgress {
  /** Whether shrinking ended because no simpler scenario fails, and not because the time was over. */
  readonly finished: boolean;
  /** Present if nothing smaller than the original run failed. */
  readonly unchanged?: true;
  /** Whether shrinking finished, and removing any one of the remaining faults made the failing check pass. */
  readonly needsEachFault: boolean;
  /**
   * In the simulator: whether removing any one fault or other disturbance (troubles.ts) made the failing check pass.
   * This can be true although shrinking did not finish.
   */
  readonly isProved?: boolean;
  /** On real clusters: in how many reruns the result failed. Absent if there was no time to measure that. */
  readonly fails?: MeasuredFailureRate;
  /** On real clusters: the failure of the harness that ended shrinking. */
  readonly harnessFailure?: string;
}

/**
 * Resolves with the smallest scenario that was found within the budget and that has the given failure. Rejects like the
 * evaluator if the scenario cannot be run, and with an Error if it does not fail.
 */
export async function shrink(
  scenario: Scenario,
  failure: Failure,
  evaluator: Evaluator,
  options: ShrinkOptions,
): Promise<Shrunk> {
  const { guesses, processes, testbed, budgetMs, proofMs = 0 } = options;
  const guessedCost = guesses && estimateCost(scenario, guesses.performed.operations);
  const rules = { ...buildShrinkRules(testbed), processes, guessedCost };
  const session = await startSession(scenario, failure, evaluator, options);

  await session.dropSteps();
  const finished = (await reduceUnlessStartFailed(session, rules, testbed.target)) === 'finished';
  if (finished && scenario.steps === undefined)
    await retryWithPortableFaults(session, scenario, rules, testbed.target);
  // The result must not perform more operations or faults than the original run did.
  if (session.isOversized) session.revertOversized();

  // A finished result is small, so its proof needs no time limit.
  const proofLimitMs = finished ? Infinity : budgetMs + proofMs;
  const isWorthProving = finished || session.hasFewFaults;
  const isProved = isWorthProving && (await proveFaultsNeeded(session, proofLimitMs));
  const shrunk = { ...session.state, finished, needsEachFault: finished && isProved, isProved };
  return hasDoneLess(shrunk, scenario, session.original.performed) ? shrunk : { ...shrunk, unchanged: true };
}

/** A failed start has no operations and no faults to remove, and each candidate may take a whole `readyTimeoutMs`. */
async function reduceUnlessStartFailed(
  session: ShrinkSession,
  rules: ShrinkRules,
  target: Target,
): Promise<ReduceEnd> {
  if (session.original.failure.kind !== STARTUP) return reduce(session, rules, target);
  await listRandomChoices(session);
  return 'finished';
}

/**
 * A fault is *portable* if real processes support it too, so that the repro can be replayed on them. A replacement for
 * an unportable fault rarely hits the few remaining operations at the right moment, but it often hits some operation of
 * the whole run. So if the result has unportable faults, shrinking starts again from the original with replacements.
 */
async function retryWithPortableFaults(
  session: ShrinkSession,
  original: Scenario,
  rules: ShrinkRules,
  target: Target,
): Promise<void> {
  const { budget } = session;
  const firstResult = session.state;
  for (const { scenario } of portableFaults(original, [], { ...rules, partsMax: 1 })) {
    const gain = countPortabilityGain(scenario, firstResult.scenario, rules.processes);
    if (gain === 0 || budget.isPast(RETRY_BUDGET_SHARE * budget.totalMs)) return;
    if (!(await session.acceptIfFailing(scenario))) continue;
    if ((await reduce(session, rules, target)) === 'stopped') session.setBest(firstResult);
    return;
  }
}
