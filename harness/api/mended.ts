/** The assertion that a generated test calls: it repeats the run in `repro.json`, and expects every check to pass. */
import { AssertionError } from 'node:assert';
import { fileURLToPath } from 'node:url';
import { requireNodeProgram } from '../run/load-target.ts';
import { fromHere, quoted } from '../base/shell.ts';
import { describeScenario } from '../explore/describe.ts';
import { evaluatorHere, type Outcome } from '../explore/evaluate/evaluate.ts';
import { testbedFor } from './testbed.ts';
import { readEarlier } from '../explore/replay.ts';

/**
 * Runs the scenario of a `repro.json` in the simulator and checks it.
 *
 * @throws AssertionError with the failure and the scenario as a table, as long as the run fails; also if
 * the run could not be made as planned, or the check that had failed gives no verdict
 * @throws UsageError when the file is no `repro.json`, or names a target, variant or workload that does not exist
 */
export async function assertMended(file: string | URL): Promise<void> {
  const path = file instanceof URL ? fileURLToPath(file) : file;
  const earlier = await readEarlier(path);
  const { scenario } = earlier;
  const testbed = await testbedFor(earlier);
  requireNodeProgram(testbed.target, 'a test of a repro');
  const evaluator = evaluatorHere(testbed);
  const checker = earlier.failure?.kind;
  let outcome = await evaluator.evaluate(scenario);
  // Earlier versions shrank the final operations away, and a mended program may give nothing to judge without them.
  if (!scenario.final && outcome.failure === undefined && whyNotMended(outcome, checker) !== undefined)
    outcome = await evaluator.evaluate({ ...scenario, final: true });
  const why = whyNotMended(outcome, checker);
  if (why === undefined) return;
  const more = `To see more: npx splitbrain replay ${quoted(fromHere(path))}`;
  throw new AssertionError({
    message: `${why}\n\n${describeScenario(scenario)}\n\n${more}`,
    stackStartFn: assertMended,
  });
}

/** A small run gives most checks nothing to judge. So only the check that had failed must have a verdict. */
function whyNotMended(outcome: Outcome, checker = ''): string | undefined {
  const { valid, failure, harnessFailed = false, notPassed = [], unknown = '' } = outcome;
  if (failure !== undefined) return `${failure.kind}: ${failure.summary}`;
  if (harnessFailed) return `The run was not made as planned, so it shows nothing. ${unknown}`;
  if (valid === true || !notPassed.includes(checker)) return undefined;
  return (
    `The check "${checker}" gives no verdict, so this run does not show that the bug is mended. ${unknown}\n` +
    'Give it something to judge: in the file, raise "timeLimitMs" or add operations.'
  );
}
