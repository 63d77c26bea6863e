/** The assertion that a generated test calls: it repeats the run in `repro.json`, and expects every check to pass. */
import { AssertionError } from 'node:assert';
import { fileURLToPath } from 'node:url';
import { requireNodeProgram } from '../run/load-target.ts';
import { fromHere, quoted } from '../base/shell.ts';
import { guardExit } from '../base/threads/exit-guard.ts';
import { describeScenario } from '../explore/describe.ts';
import { evaluatorHere, type Outcome } from '../explore/evaluate/evaluate.ts';
import { testbedFor } from './testbed.ts';
import { repeatFailure, whyUnproven } from '../explore/mended.ts';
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
  const checker = earlier.failure?.kind ?? '';
  const { outcome } = await guardExit(() => repeatFailure(scenario, checker, evaluatorHere(testbed)));
  const why = whyNotMended(outcome, checker);
  if (why === undefined) return;
  const more = `To see more: npx splitbrain replay ${quoted(fromHere(path))}`;
  throw new AssertionError({
    message: `${why}\n\n${describeScenario(scenario)}\n\n${more}`,
    stackStartFn: assertMended,
  });
}

function whyNotMended(outcome: Outcome, checker: string): string | undefined {
  const { failure, harnessFailed = false, unknown = '' } = outcome;
  if (failure !== undefined) return `${failure.kind}: ${failure.summary}`;
  if (harnessFailed) return `The run was not made as planned, so it shows nothing. ${unknown}`;
  return whyUnproven(outcome, checker);
}
