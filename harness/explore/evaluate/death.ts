/**
 * What it means if a worker process of pool.ts ends in the middle of a scenario (the description of a run). A crash or
 * an endless loop is a failure of the system under test, which a search reports and shrinks like any other. If the
 * process only ran out of the time that the caller allows, or a checker out of memory, the verdict is unknown.
 */
import { OUT_OF_MEMORY } from '../../base/threads/memory.ts';
import { describeCut } from '../../run/drive/cut.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Outcome } from './evaluate.ts';

/** The `Failure.kind` of a scenario whose process died. */
export const CRASH = 'crash';
/** The `Failure.kind` of a scenario whose process was ended because it did not respond, as in an endless loop. */
export const RUN_AWAY = 'run-away';

/** Whether a failure of this kind ends the process that simulates it. */
export function isFatal(kind: string): boolean {
  return kind === CRASH || kind === RUN_AWAY;
}

/** Why a process has ended without sending an outcome. */
export type Death =
  /** The process died by itself. */
  | { readonly kind: typeof CRASH; readonly summary: string }
  /** The simulation hung. Either the process noticed that and exited, or the pool killed it. */
  | { readonly kind: typeof RUN_AWAY; readonly summary: string }
  | { readonly kind: 'checker-out-of-memory' }
  /** The pool killed the process, because the run exceeded `EvaluateOptions.realLimitMs`. */
  | { readonly kind: 'overdue'; readonly wasChecking: boolean };

export function toOutcomeAfterDeath(scenario: Scenario, death: Death): Outcome {
  // The history has died with the process, so only the planned faults are known.
  const withoutCounts = {
    operations: 0,
    faults: scenario.faults.map(({ plan }) => `${plan.family} ${plan.kind}`),
    simulatedMs: 0,
    checksum: '',
    features: [],
  };
  if (death.kind === 'overdue') {
    const reason = describeCut(death.wasChecking ? 'it was being checked' : 'the simulation did not respond');
    return { valid: 'unknown', unknown: reason, wasCutShort: true, ...withoutCounts };
  }
  if (death.kind === 'checker-out-of-memory') {
    const reason = `the check ended early: ${OUT_OF_MEMORY}`;
    return { valid: 'unknown', unknown: reason, harnessFailed: true, ...withoutCounts };
  }
  return { valid: false, failure: { kind: death.kind, summary: death.summary }, ...withoutCounts };
}
