/** How much the audit of a run does. A simulated search has many cheap runs, so each of them audits only a sample. */
import { createRandom } from '../../../base/random.ts';
import type { AuditPlan, RunFields } from '../../../store/results.ts';

/** A simulated operation of the audit costs as much CPU time as one of the workload. A real one costs next to none. */
const SAMPLE = { simulatedSearch: 8, otherwise: 200 };
/**
 * A removal takes one or two failovers. Eight runs, or four runs of a round, have at least one removal in 96% of all
 * cases or more.
 */
const REMOVAL_SHARE = { round: 2 / 3, otherwise: 1 / 3 };

export function planAudit(run: {
  readonly limitMs: number;
  readonly isSimulatedSearch: boolean;
  /** Whether the user has listed the faults one by one. */
  readonly hasFixedFaults: boolean;
  /** Whether the run belongs to a search on real clusters that picks its own faults. */
  readonly isOpenRound: boolean;
}): AuditPlan {
  return {
    limitMs: run.limitMs,
    sample: run.isSimulatedSearch ? SAMPLE.simulatedSearch : SAMPLE.otherwise,
    removalShare:
      run.hasFixedFaults || run.limitMs === 0 ? 0 : REMOVAL_SHARE[run.isOpenRound ? 'round' : 'otherwise'],
    // A round has few runs, and most of them have no fault that could take nodes away.
    ...(run.isOpenRound && { mayPause: true }),
  };
}

/** Whether the audit of this run takes a minority away, if the system allows that. */
export function plansRemoval({ audit, seed }: Pick<RunFields, 'audit' | 'seed'>): boolean {
  return audit !== undefined && createRandom(seed).fork('audit-removal').next() < audit.removalShare;
}

export function withoutRemoval<Run extends Pick<RunFields, 'audit'>>(run: Run): Run {
  return run.audit === undefined ? run : { ...run, audit: { ...run.audit, removalShare: 0 } };
}
