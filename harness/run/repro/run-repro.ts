/**
 * The repro that a failing run hands to its reports, so that the page alone is enough to repeat the failure. It is the
 * `repro.json` in the run's directory, which shrinking leaves, or else the whole run as a scenario.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { History } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { targetFrom } from '../checkout.ts';
import type { RunOutline } from '../../store/load.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { findDecidingCheck } from '../../store/results.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { familyInLabel } from '../../store/fault-record.ts';
import { listAdded } from './added-faults.ts';
import { type Repro, readRepro, repeatOn, reproText } from './repro.ts';
import { toScenario } from './scenario.ts';

/** The repro of a longer history omits the operations, which would fill the page. The seed generates them again. */
const ENTRIES_MAX = 10_000;

/** The repro as part of a run's record. Empty if the run did not fail, or if its plan lacks the faults. */
export function loadRunRepro(
  directory: string,
  { plan, results, history }: Pick<RunRecord, 'plan' | 'results'> & { readonly history?: History },
): Pick<RunRecord, 'repro'> {
  const failure = findDecidingCheck(results, false);
  if (failure === undefined) return {};
  const beside = storedRepro(directory);
  // Shrinking in the simulator may find another failure than this run's. Ignore such a repro.
  const stored = beside?.failure.kind === failure.kind ? beside : undefined;
  const short = history !== undefined && history.length <= ENTRIES_MAX ? history : undefined;
  const scenario = stored?.scenario ?? unlessMalformed(() => toScenario(plan, RUN_FILES.plan, short));
  if (scenario === undefined) return {};
  const target = targetFrom(plan.cwd ?? process.cwd(), plan.target);
  // Without its runtime, a simulated application would be repeated on processes.
  const whole = {
    failure,
    versions: plan.versions,
    runtime: plan.runtime === 'sim' ? plan.runtime : undefined,
  };
  const text = reproText({ ...(stored ?? whole), scenario: { ...scenario, target } });
  const command = repeatOn((stored ?? plan).runtime);
  const added = stored?.shrunk && unlessMalformed(() => findAdded(stored, { plan, results }));
  // Older releases list a progress check that was planned, even if it took no node away.
  const lacksRemoval = results.diagnosis?.faults.every(({ family }) => family !== PROGRESS) === true;
  const shrunk = stored?.shrunk && {
    ...stored.shrunk,
    faults: stored.shrunk.faults.filter((label) => !lacksRemoval || familyInLabel(label) !== PROGRESS),
    ...(added !== undefined && added.length > 0 && { added }),
  };
  return { repro: { text, command, ...defined({ shrunk, fails: stored?.fails }) } };
}

/** A run may stop at its failure, so only the families that occurred count. No schedule has the progress check. */
function findAdded({ scenario, shrunk }: Repro, run: Pick<RunRecord, 'plan' | 'results'>): string[] {
  const before = new Set(run.results.faults.map(({ family }) => family));
  const after = new Set(shrunk?.faults.map(familyInLabel));
  const added = listAdded(
    scenario.faults.filter(({ plan }) => after.has(plan.family)),
    toScenario(run.plan, RUN_FILES.plan).faults.filter(({ plan }) => before.has(plan.family)),
  );
  return shrunk?.finished && after.has(PROGRESS) && !before.has(PROGRESS) ? [...added, PROGRESS] : added;
}

export function withRepro<Run extends RunOutline>(run: Run): Run & Pick<RunRecord, 'repro'> {
  const { directory, results } = run;
  return results === undefined ? run : { ...run, ...loadRunRepro(directory, { ...run, results }) };
}

export function storedRepro(directory: string): Repro | undefined {
  const file = join(directory, RUN_FILES.repro);
  return existsSync(file) ? unlessMalformed(() => readRepro(file)) : undefined;
}

/** A malformed file must not prevent the report. `splitbrain replay` names its mistake. */
function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}
