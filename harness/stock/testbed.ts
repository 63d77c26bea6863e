/** Testbeds with the stock parts: the registered targets, all fault families and the standard checkers. */
import { findChangedVariables } from '../base/environment.ts';
import { standardCheckers } from '../../checkers/standard/index.ts';
import { faults } from '../../nemesis/index.ts';
import { targets } from '../../targets/index.ts';
import { UsageError } from '../base/errors.ts';
import { withParam } from '../base/loading/parameters.ts';
import { moduleBeside } from '../base/module-url.ts';
import { restoreSecrets } from '../base/secrets/operations.ts';
import type { StoredRun } from '../repro/run/stored-run.ts';
import { assertTargetMatches } from '../repro/run/replay.ts';
import { type Testbed, withSimulator } from '../run/testbed.ts';
import { loadTarget } from '../run/target/load-target.ts';
import { assertCheckersExist } from '../run/target/assert-names.ts';
import { resolveTargetModule } from '../run/target/reference.ts';
import type { Target } from '../run/target/target.ts';

/** Other threads and processes load the stock parts again from these URLs. */
const STOCK_MODULES = {
  faultsModule: moduleBeside(import.meta.url, '../../nemesis/index'),
  standardModule: moduleBeside(import.meta.url, '../../checkers/standard/index'),
};

export function stockTestbed(target: Target, targetModule: string): Testbed {
  return { modules: { targetModule, ...STOCK_MODULES }, target, families: faults, standardCheckers };
}

/** The testbed of a registered target, or of a target in a user's file. Throws a UsageError if there is none. */
export async function findTestbed(reference: string, param?: string): Promise<Testbed> {
  const targetModule = withParam(resolveTargetModule(reference, targets), param);
  const target = await loadTarget(targetModule);
  assertCheckersExist(target, standardCheckers);
  return stockTestbed(target, targetModule);
}

/** The testbed of an earlier run. Throws a UsageError that names the file when the target is gone or has changed. */
export async function loadStoredTestbed(stored: StoredRun, runtime = stored.runtime): Promise<Testbed> {
  const testbed = await findTestbed(stored.scenario.target, stored.scenario.param).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    throw new UsageError(`${stored.file}: target: ${error.message}`, { cause: error });
  });
  assertTargetMatches(stored, testbed);
  // The result is unused: the run restores the secrets again. But if one is missing, failing now starts no cluster and
  // leaves `store/latest` as it is.
  restoreSecrets(stored.scenario.operations, false);
  // This follows the loading of the target, which may have read a `.env` file.
  const changedVariables = findChangedVariables(stored.scenario.environment);
  return { ...withSimulator(testbed, runtime), changedVariables };
}
