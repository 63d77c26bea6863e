/** Turns the result of shrinking into the content of `repro.json`: the scenario, and a summary of its size. */
import { PROGRESS } from '../../history/progress.ts';
import { plansRemoval } from '../../run/drive/closing/plan.ts';
import type { Repro, ReproDraft } from '../../repro/run/repro.ts';
import { type FaultSetting, listFaultSettings } from '../../store/fault-count.ts';
import { labelFault } from '../../store/fault-record.ts';
import type { Failure } from '../evaluate/evaluate.ts';
import { countPerformed } from './performed.ts';
import type { Shrunk } from './shrink.ts';

/** The fault settings that real clusters apply too. The other settings are those of a simulated network. */
const REAL_SETTINGS: readonly FaultSetting['field'][] = ['impatience', 'startTrouble'];

export function buildShrunkRepro(
  result: Shrunk,
  originalFailure: Failure,
  extraFields: Pick<NonNullable<Repro['shrunk']>, 'recipe' | 'unchanged' | 'added'> = {},
): ReproDraft {
  const { scenario, outcome, finished, needsEachFault, fails } = result;
  // `isProved` is present for the simulator and for guests. Only there does the proof cover the fault settings.
  const isReal = result.isProved === undefined;
  const settings = listFaultSettings(scenario).filter(
    ({ field }) => !isReal || REAL_SETTINGS.includes(field),
  );
  const hasUnprovedSettings = isReal && settings.length > 0;
  const shrunk = {
    operations: countPerformed(result).operations,
    nodes: scenario.nodes.length,
    faults: describeFaults(result, settings),
    // In the stored file, `finished` also promises that each fault is needed.
    finished: needsEachFault && !hasUnprovedSettings,
    ...(!finished && { stoppedEarly: true as const }),
    ...extraFields,
  };
  return { scenario, failure: outcome.failure ?? originalFailure, shrunk, ...(fails && { fails }) };
}

/** Includes the fault settings, or a report would say that the failure needs no fault. */
function describeFaults({ scenario, outcome }: Shrunk, settings: readonly FaultSetting[]): string[] {
  const { faults, families } = outcome;
  const scheduled = families?.map((family, index) => labelFault(family, faults[index])) ?? faults;
  // Prefer what the run did over the plan: a run may stop before the removal, and a single node has no minority.
  const hasRemoval = outcome.hasRemoval ?? (scenario.progressLimitMs > 0 || plansRemoval(scenario));
  const removal = hasRemoval ? [labelFault(PROGRESS, 'a majority left alone at the end')] : [];
  return [...scheduled, ...settings.map(({ words }) => words), ...removal];
}
