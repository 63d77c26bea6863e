/**
 * Decides how much the closing phase of a run does. The audit and its removal cost time, and a search has many runs, so
 * each run does only a part. The decision is stored in the run's plan, so that shrinking can drop the removal.
 */
import { createRandom } from '../../../base/random.ts';
import { PROGRESS } from '../../../history/progress.ts';
import type { AuditPlan, RunFields } from '../../../store/results.ts';
import type { Target } from '../../target/target.ts';
import type { Workload } from '../../target/workload.ts';

/**
 * How many operations the audit repeats on keys that show no sign of damage. In a simulated search, these operations
 * would take CPU time from other runs. On a real cluster, they cost almost nothing.
 */
const SAMPLE = { simulatedSearch: 8, otherwise: 200 };
/**
 * The share of the runs with a removal, which takes one or two failovers. With a third, eight runs include a removal in
 * 96% of all cases. A real search has fewer runs, so its share is higher: four runs reach 98%.
 */
const REMOVAL_SHARE = { realSearch: 2 / 3, otherwise: 1 / 3 };

/** Default time that a system gets to serve again. It is generous, because a busy machine must not fail a run. */
export function defaultRecoveryMs(operationTimeoutMs: number): number {
  return Math.max(60_000, 2 * operationTimeoutMs);
}

export function canProveProgress(target: Target, workload: Workload): boolean {
  const claimed = target.claims.some(({ checker }) => checker === PROGRESS);
  return claimed && workload.progressGenerator !== undefined;
}

interface AuditContext {
  /** The recovery limit: how long the audit retries an operation that fails. With 0, nothing is retried. */
  readonly limitMs: number;
  readonly isSimulatedSearch: boolean;
  /** Whether the user has listed the faults one by one. The audit then adds no fault of its own. */
  readonly hasFixedFaults: boolean;
  /** Whether the run belongs to a search on real clusters that picks its own fault types. */
  readonly isUnrestrictedRealSearch: boolean;
}

export function planAudit(run: AuditContext): AuditPlan {
  const allowsRemoval = !run.hasFixedFaults && run.limitMs !== 0;
  const share = run.isUnrestrictedRealSearch ? REMOVAL_SHARE.realSearch : REMOVAL_SHARE.otherwise;
  return {
    limitMs: run.limitMs,
    sample: run.isSimulatedSearch ? SAMPLE.simulatedSearch : SAMPLE.otherwise,
    removalShare: allowsRemoval ? share : 0,
    // Most runs of a real search have no fault type that could take nodes away, so their audit may use a pause.
    ...(run.isUnrestrictedRealSearch && { mayPause: true }),
  };
}

/** Whether this run's seed picks it for a removal. The audit may still skip one that the system does not allow. */
export function plansRemoval({ audit, seed }: Pick<RunFields, 'audit' | 'seed'>): boolean {
  return audit !== undefined && createRandom(seed).fork('audit-removal').next() < audit.removalShare;
}

export function withoutRemoval<Run extends Pick<RunFields, 'audit'>>(run: Run): Run {
  return run.audit === undefined ? run : { ...run, audit: { ...run.audit, removalShare: 0 } };
}
