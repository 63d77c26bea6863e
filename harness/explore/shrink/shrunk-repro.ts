/** Turns the result of shrinking into the content of `repro.json`: the scenario, and a summary of its size. */
import { PROGRESS } from '../../history/progress.ts';
import { plansRemoval } from '../../run/drive/closing/plan.ts';
import type { Repro, ReproDraft } from '../../repro/run/repro.ts';
import { labelFault } from '../../store/fault-record.ts';
import type { Failure } from '../evaluate/evaluate.ts';
import { countPerformed } from './performed.ts';
import type { Shrunk } from './shrink.ts';
import { listUnscheduledTroubles } from './troubles.ts';

export function buildShrunkRepro(
  result: Shrunk,
  originalFailure: Failure,
  extraFields: Pick<NonNullable<Repro['shrunk']>, 'recipe' | 'unchanged' | 'added'> = {},
): ReproDraft {
  const { scenario, outcome, finished, needsEachFault, fails } = result;
  const shrunk = {
    operations: countPerformed(result).operations,
    nodes: scenario.nodes.length,
    faults: describeFaults(result),
    // In the stored file, `finished` also promises that each fault is needed.
    finished: needsEachFault,
    ...(!finished && { stoppedEarly: true as const }),
    ...extraFields,
  };
  return { scenario, failure: outcome.failure ?? originalFailure, shrunk, ...(fails && { fails }) };
}

/** Includes the troubles outside the schedule, or a report would say that the failure needs no fault. */
function describeFaults({ scenario, outcome, isProved }: Shrunk): string[] {
  const { faults, families } = outcome;
  const scheduled = families?.map((family, index) => labelFault(family, faults[index])) ?? faults;
  // Only the simulator sets `isProved`, and only its network has settings such as a rate of loss.
  const wasSimulated = isProved !== undefined;
  const unscheduled = wasSimulated ? listUnscheduledTroubles(scenario).map(({ words }) => words) : [];
  // Prefer what the run did over the plan: a run may stop before the removal, and a single node has no minority.
  const hasRemoval = outcome.hasRemoval ?? (scenario.progressLimitMs > 0 || plansRemoval(scenario));
  const removal = hasRemoval ? [labelFault(PROGRESS, 'a majority left alone at the end')] : [];
  return [...scheduled, ...unscheduled, ...removal];
}
