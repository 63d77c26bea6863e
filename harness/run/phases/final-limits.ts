/**
 * The time limits of a run's final operations (final.ts). The user's option, the workload and the kind of system each
 * have a say in them.
 */
import type { TestPlan } from '../../store/results.ts';
import type { Kind } from '../kind.ts';
import type { Workload } from '../target/workload.ts';

const DEFAULT_PHASE_MS = 15_000;
/** A longer timeout for final operations stretches the phase to this many timeouts, so that a read can be retried. */
const TIMEOUTS_PER_PHASE = 3;

export interface FinalLimits {
  /** The timeout of one final operation. Undefined if the plan's usual timeout applies. */
  readonly timeoutMs: number | undefined;
  /** The time for all final operations together. */
  readonly phaseMs: number;
}

export function chooseFinalLimits(plan: TestPlan, { finalLimitMs }: Workload, kind: Kind): FinalLimits {
  // The user's timeout overrides the kind's, and also a limit of the workload that is too short for it.
  if (plan.finalTimeoutMs !== undefined) {
    const phaseMs = Math.max(finalLimitMs ?? DEFAULT_PHASE_MS, TIMEOUTS_PER_PHASE * plan.finalTimeoutMs);
    return { timeoutMs: plan.finalTimeoutMs, phaseMs };
  }
  if (kind.finalReadTimeoutMsMin === undefined)
    return { timeoutMs: undefined, phaseMs: finalLimitMs ?? DEFAULT_PHASE_MS };
  const timeoutMs = Math.max(kind.finalReadTimeoutMsMin, plan.operationTimeoutMs);
  return { timeoutMs, phaseMs: finalLimitMs ?? Math.max(DEFAULT_PHASE_MS, TIMEOUTS_PER_PHASE * timeoutMs) };
}
