/** The assertion that a generated test calls: it runs `repro.json` as a regression. */
import { AssertionError } from 'node:assert';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { assertNodeProgram } from '../run/target/load-target.ts';
import { fromHere, quoted } from '../base/shell.ts';
import { guardExit } from '../base/threads/exit-guard.ts';
import { describeScenario } from '../explore/describe.ts';
import { createLocalEvaluator } from '../explore/evaluate/local-evaluator.ts';
import { loadStoredTestbed } from '../stock/testbed.ts';
import { runRegression } from '../repro/tasks/regression.ts';
import { OUTDATED_NOTE } from '../repro/run/regression-rules.ts';
import { readStoredRun } from '../repro/run/stored-run.ts';
import { formatCommand, writeRepro } from '../repro/run/repro.ts';
import { loadInMainContext } from './sandbox.ts';
import { isSimulator } from '../base/simulators.ts';
import { locateFailure } from '../tasks/failure/store.ts';
import { findSimRuntime } from '../run/testbed.ts';

/**
 * Asserts that a bug is fixed, by simulating its `repro.json` and several similar runs with different timing. If the
 * file predates splitbrain's engine, more runs are made, and a pass prints how to renew the file.
 *
 * @throws AssertionError with the failure and the scenario as a table, as long as a run fails; also if a run could not
 * be made as planned, or if the runs lack the faults, the operations or the check of the failure
 * @throws UsageError when the file is not a `repro.json`, or names a target, variant or workload that does not exist
 */
export async function assertMended(file: string | URL): Promise<void> {
  const main = loadInMainContext<{ assertMended: typeof assertMended }>(import.meta.url);
  if (main !== undefined) return main.assertMended(file);
  const path = file instanceof URL ? fileURLToPath(file) : file;
  const stored = await readStoredRun(path);
  const testbed = await loadStoredTestbed(stored);
  if (!isSimulator(stored.runtime ?? '')) assertNodeProgram(testbed.target, 'assertMended()');
  const notFixed = await guardExit(() => runRegression(stored, createLocalEvaluator(testbed), testbed));
  if (notFixed === undefined) {
    const shownPath = quoted(fromHere(path));
    if (stored.isOutdated) process.stderr.write(`note: ${shownPath} ${OUTDATED_NOTE} ${shownPath}\n`);
    return;
  }
  const { scenario = stored.scenario, outcome } = notFixed.run ?? {};
  // If one of the similar runs has failed, the given file would not show that failure, so it gets a new file.
  const reproPath =
    scenario === stored.scenario || outcome?.failure === undefined
      ? path
      : writeRepro(mkdtempSync(join(tmpdir(), 'splitbrain-neighbour-')), {
          scenario,
          failure: outcome.failure,
          ...(await locateFailure(await findSimRuntime(testbed, scenario.variant))),
        });
  const command = formatCommand('replay', reproPath, { scenario, runtime: testbed.modules.simulator });
  throw new AssertionError({
    message: `${notFixed.why}\n\n${describeScenario(scenario)}\n\nTo replay the failure: ${command}`,
    stackStartFn: assertMended,
  });
}
