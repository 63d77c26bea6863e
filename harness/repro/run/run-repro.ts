/**
 * Gives the reports of a failing run the text of a `repro.json` to embed, so that the report's page alone is enough to
 * repeat the failure. That is the shrunk repro in the run's directory if there is one, and otherwise the complete run.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { History } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { relativeTargetPath } from '../../run/checkout.ts';
import type { RunOutline } from '../../store/load.ts';
import type { RunRecord, RunRepro } from '../../store/reporter.ts';
import { findDecidingCheck } from '../../store/results.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { countShrunkFaults } from '../../store/fault-count.ts';
import { familyInLabel } from '../../store/fault-record.ts';
import { listAddedFaults } from './added-faults.ts';
import { type Repro, readRepro, formatCommand, formatRepro } from './repro.ts';
import { toScenario } from './stored-plan.ts';
import { isSimulator } from '../../base/simulators.ts';

/** The repro of a longer history omits the operations, which would fill the page. The seed generates them again. */
const HISTORY_ENTRIES_MAX = 10_000;

type JudgedRun = Pick<RunRecord, 'plan' | 'results'>;

/** Returns the field `repro` of a run's record. It is absent if the run did not fail, or if its plan is malformed. */
export function loadRunRepro(
  directory: string,
  { plan, results, history }: JudgedRun & { readonly history?: History },
): Pick<RunRecord, 'repro'> {
  const failure = findDecidingCheck(results, false);
  if (failure === undefined) return {};
  const reproOnDisk = readStoredRepro(directory);
  // Shrinking in the simulator may find another failure than this run's. Such a repro is ignored.
  const stored = reproOnDisk?.failure.kind === failure.kind ? reproOnDisk : undefined;
  const shortHistory = history !== undefined && history.length <= HISTORY_ENTRIES_MAX ? history : undefined;
  const scenario = stored?.scenario ?? unlessMalformed(() => toScenario(plan, RUN_FILES.plan, shortHistory));
  if (scenario === undefined) return {};

  const metadata = stored ?? {
    failure,
    versions: plan.versions,
    setup: plan.setup,
    // Without its runtime, a simulated application would be repeated on real processes.
    runtime: isSimulator(plan.runtime) ? plan.runtime : undefined,
  };
  const target = relativeTargetPath(plan.cwd ?? process.cwd(), plan.target);
  const text = formatRepro({ ...metadata, scenario: { ...scenario, target } });
  const command = formatCommand('replay', RUN_FILES.repro, { scenario, runtime: (stored ?? plan).runtime });
  const shrunk = stored && summarizeShrinking(stored, { plan, results });
  return { repro: { text, command, ...defined({ shrunk, fails: stored?.fails }) } };
}

/** Returns the repro's summary of its shrinking, with the faults that it has added. Undefined if it was not shrunk. */
function summarizeShrinking(repro: Repro, run: JudgedRun): RunRepro['shrunk'] {
  const { shrunk } = repro;
  if (shrunk === undefined) return undefined;
  const added = unlessMalformed(() => findAddedFaults(repro, run)) ?? [];
  const { settings } = countShrunkFaults(shrunk.faults, repro.scenario);
  return { ...shrunk, ...(added.length > 0 && { added }), ...(settings.length > 0 && { settings }) };
}

/** Returns the faults of the shrunk repro that the original run did not have (added-faults.ts). */
function findAddedFaults({ scenario, shrunk }: Repro, original: JudgedRun): string[] {
  // A run may stop at its failure, before its last scheduled faults. So only the families that occurred count.
  const originalFamilies = new Set(original.results.faults.map(({ family }) => family));
  const shrunkFamilies = new Set(shrunk?.faults.map(familyInLabel));
  const added = listAddedFaults(
    scenario.faults.filter(({ plan }) => shrunkFamilies.has(plan.family)),
    toScenario(original.plan, RUN_FILES.plan).faults.filter(({ plan }) => originalFamilies.has(plan.family)),
  );
  // The removal that tests progress is in no schedule, but a shrunk repro lists it like a fault.
  const isProgressCheckNew = shrunkFamilies.has(PROGRESS) && !originalFamilies.has(PROGRESS);
  return shrunk?.finished && isProgressCheckNew ? [...added, PROGRESS] : added;
}

/** Adds the repro to a run that was loaded from its directory. A run without results stays as it is. */
export function withRepro<Run extends RunOutline>(run: Run): Run & Pick<RunRecord, 'repro'> {
  const { directory, results } = run;
  return results === undefined ? run : { ...run, ...loadRunRepro(directory, { ...run, results }) };
}

/** Reads the `repro.json` in a run's directory. Undefined if the file is missing or malformed. */
export function readStoredRepro(directory: string): Repro | undefined {
  const file = join(directory, RUN_FILES.repro);
  return existsSync(file) ? unlessMalformed(() => readRepro(file)) : undefined;
}

/** Returns undefined for a malformed file, which must not prevent the report. `splitbrain replay` shows the error. */
function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}
