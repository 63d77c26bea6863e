/**
 * Finds the failing scenario (the description of a run) with which shrinking in the simulator begins. Repeating a long
 * original run can use up the budget. So the caller's *guesses* go first: small excerpts of the run around the
 * checker's evidence (guesses.ts). The original scenario is repeated only if no guess fails like it.
 */
import { defined } from '../../base/json.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Evaluator, Failure } from '../evaluate/evaluate.ts';
import { ShrinkBudget } from './budget.ts';
import { CandidateRunner } from './candidate-runner.ts';
import { countPerformed } from './performed.ts';
import { failsAlike } from './same-failure.ts';
import { type ShrinkOptions, ShrinkSession, canReplaceOriginal } from './session.ts';

/** Rejects like the evaluator if the scenario cannot be run, and with an Error if it does not fail. */
export async function startSession(
  scenario: Scenario,
  failure: Failure,
  evaluator: Evaluator,
  options: ShrinkOptions,
): Promise<ShrinkSession> {
  const budget = new ShrinkBudget(options);
  const runner = new CandidateRunner(evaluator, failure.kind, budget);

  // A run in steps first loses steps (steps.ts), which an excerpt with listed operations would prevent.
  const guesses = scenario.steps === undefined ? options.guesses : undefined;
  if (guesses !== undefined) {
    const original = { failure, symptoms: guesses.symptoms, performed: guesses.performed };
    const result = await runner.findFirst(
      guesses.scenarios,
      (run) => canReplaceOriginal(run, original),
      budget.totalMs,
    );
    if (result.kind === 'found')
      return new ShrinkSession({ runner, budget, original, first: result.run }, options);
  }

  const outcome = await runner.evaluateOriginal(scenario);
  if (!failsAlike(outcome, { failure, ...defined({ symptoms: guesses?.symptoms }) }))
    throw new Error(
      `cannot shrink: repeating the run did not reproduce its failure: ${failure.kind}: ${failure.summary}`,
    );
  const first = { scenario, outcome };
  const original = { failure, ...defined({ symptoms: outcome.symptoms }), performed: countPerformed(first) };
  return new ShrinkSession({ runner, budget, original, first }, options);
}
