/** Finds the regressions of a suite, and turns each into runs: its replay, and then its neighbours. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { loadStoredTestbed } from '../../stock/testbed.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { listRegressionRequirements, planRegressionRuns, expectFailure } from './regression.ts';
import { readStoredRun } from '../run/stored-run.ts';
import type { Scenario } from '../run/scenario.ts';
import { RUN_FILES, isRunDirectory } from '../../store/directory.ts';
import { type PlannedEntry, describeTarget, estimateRunMs } from '../../suite/plan-entry.ts';
import { fnv1a } from '../../base/fnv.ts';
import { parseName } from '../../findings/key.ts';
import { formatCommand, writeReproAs } from '../run/repro.ts';
import type { JournalEntry } from '../../suite/journal.ts';
import { findRunKind } from '../../tasks/common/run-kinds.ts';
import { isSimulator } from '../../base/simulators.ts';

/** The JSON files in and below a directory, relative to it. Of a run's directory, only its repro counts. */
export function findRegressions(directory: string, seen = new Set<string>()): string[] {
  if (!existsSync(directory) || seen.has(realpathSync(directory))) return [];
  seen.add(realpathSync(directory));
  if (isRunDirectory(directory) && existsSync(join(directory, RUN_FILES.history))) return [RUN_FILES.repro];
  return listDirectory(directory).flatMap((name) => {
    const path = join(directory, name);
    if (name.startsWith('.') || name === 'node_modules') return [];
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      return findRegressions(path, seen).map((below) => `${name}/${below}`);
    return /\.json$/i.test(name) ? name : [];
  });
}

function listDirectory(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch (error) {
    const message = `${fromHere(directory)}: expected a readable directory of regressions: ${messageOf(error)}`;
    throw new UsageError(message, { cause: error });
  }
}

/** Throws a UsageError that names the file if it is not a repro, or if its target has changed. */
export async function planRegression(file: string, name: string): Promise<PlannedEntry> {
  const stored = await readStoredRun(file);
  const runKind = findRunKind(stored.scenario);
  // The suite's present list of known failures replaces the one with which the failure was found.
  const { known: _known, ...scenario } =
    runKind.requireTested?.(stored.scenario, stored.findings) ?? stored.scenario;
  const testbed = await loadStoredTestbed(stored);
  const choice = { ...scenario, runtime: stored.runtime };
  const { name: runtime } = await runKind.resolveRuntime(testbed, choice, 'sim');
  const isSimulated = isSimulator(runtime);
  const path = relative('', file);
  // An exhaustive search needs one run and no requirements, because it says by itself what it could not try.
  const { isExhaustive, mark } = findRunTraits(scenario);
  const regression = { ...stored, scenario };
  return {
    about: {
      ...describeTarget(scenario.target, testbed, scenario.variant),
      requires: isExhaustive ? [] : listRegressionRequirements(regression),
      ...mark,
      name,
      kind: 'regression',
      runtime,
      kept: { seed: scenario.seed, failure: stored.kept?.failure ?? stored.failure?.kind ?? '' },
      ...(stored.isOutdated && { isOutdated: true }),
      command: formatCommand('replay', path, { scenario, runtime }),
      environment: scenario.environment,
    },
    testbed,
    ...planRegressionRuns(regression, { isSimulated, target: testbed.target }),
    ...(isExhaustive && { runs: 1 }),
    runMs: estimateRunMs(runtime, isExhaustive ? 0 : scenario.timeLimitMs) + 1,
    words: () => ['replay', path, ...(isSimulated ? [] : ['--runtime', runtime])],
    extras: expectFailure(regression, testbed),
    failFast: true,
  };
}

/** Writes one run of an entry into the directory, and returns the command that makes it in another process. */
export function writeReplay(
  scenario: Scenario,
  { name, runtime, kept }: JournalEntry,
  directory: string,
): string[] {
  const failure = { kind: kept === undefined ? 'none' : parseName(kept.failure).check, summary: name };
  const file = join(directory, `regression-${fnv1a(JSON.stringify([name, scenario]))}.json`);
  writeReproAs(file, { scenario, failure, runtime });
  return ['replay', file, '--runtime', runtime, '--times=1'];
}
