/**
 * The two inputs of this folder. Checkers read a `RecordedRun`, and the verdict reads `Evidence`, which includes the
 * checkers' results. Both are the same for a run in memory, a run that has just ended, and a run from a directory.
 */
import type { CheckContext, Problem } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import type { FaultRecord, Gap, RunResults, TestPlan } from '../../store/results.ts';
import type { Happenings } from '../target/claim.ts';
import type { Target } from '../target/target.ts';

export interface RecordedRun extends Pick<CheckContext, 'logs' | 'startedMs' | 'watched' | 'misreports'> {
  readonly history: History;
  /** With the plan, a violation counts if it precedes the faults that a claim does not cover (early-violations.ts). */
  readonly plan?: TestPlan;
  readonly faults?: readonly FaultRecord[];
  readonly problems?: readonly Problem[];
  /** The parts of the record that are incomplete. A verdict that may be due to a gap becomes `unknown`. */
  readonly gaps?: readonly Gap[];
}

export interface Evidence extends Happenings, Pick<CheckContext, 'misreports'> {
  readonly plan: TestPlan & {
    /** False if shrinking has removed the final operations, which read the data back after the faults. */
    readonly final?: boolean;
    /** Present if the run's operations are listed, as in a repro, and not generated. */
    readonly operations?: unknown;
  };
  readonly target: Target;
  readonly stopped?: RunResults['stopped'] | undefined;
  readonly problems: readonly Problem[];
  readonly caveats?: readonly string[] | undefined;
  readonly passNotes?: readonly string[] | undefined;
}
