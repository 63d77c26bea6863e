/**
 * Whether the repetition of a failure shows that its bug is mended, for `assertMended` and for the regressions of a
 * suite. A small run gives most checks nothing to judge. So only the check that had failed must have a verdict.
 */
import type { Scenario } from '../run/repro/scenario.ts';
import type { Evaluator, Outcome } from './evaluate/evaluate.ts';

/** The reason and the remedy if the check that had failed gives no verdict in a run that does not fail. */
export function whyUnproven(
  {
    valid,
    notPassed = [],
    leftOut = [],
    unknown = '',
  }: Pick<Outcome, 'valid' | 'notPassed' | 'leftOut' | 'unknown'>,
  checker: string,
): string | undefined {
  const isUndecided = valid === 'unknown' && notPassed.includes(checker);
  if (valid === false || !(isUndecided || leftOut.includes(checker))) return undefined;
  return (
    `The check "${checker}" gives no verdict, so this run does not show that the bug is mended. ` +
    `${isUndecided ? unknown : 'The run has nothing that it checks.'}\n` +
    'Give it something to judge: in the file, raise "timeLimitMs" or add operations.'
  );
}

/**
 * Runs the scenario in which this check had failed. Shrinking may have removed the final operations. They are added if
 * a mended program gives the check nothing to judge without them.
 */
export async function repeatFailure(
  scenario: Scenario,
  checker: string,
  evaluator: Evaluator,
): Promise<{ readonly scenario: Scenario; readonly outcome: Outcome }> {
  const outcome = await evaluator.evaluate(scenario);
  if (scenario.final || whyUnproven(outcome, checker) === undefined) return { scenario, outcome };
  return repeatFailure({ ...scenario, final: true }, checker, evaluator);
}
