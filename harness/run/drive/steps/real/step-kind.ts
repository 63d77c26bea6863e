/**
 * Tells the kinds of step apart in a run in steps on real nodes (loop.ts). A *step* is a group of faults with the same
 * `start` in the schedule. The schedule does not name the kind, so it follows from the faults' fields.
 */
import type { ScheduledFault } from '../../../faults/schedule.ts';

/** Every kind but `attack` is a *timed step*: all its faults have a fixed length (`keepsLength`). */
export type StepKind =
  /** Takes one node away, mostly the leader, and keeps it away until the next step. */
  | 'attack'
  /** Stops all nodes, and starts them again at once. */
  | 'restart'
  /** Stops the service for some time, as a pause of the majority does. */
  | 'outage'
  /** A fault of any other type, on its planned nodes (`keepsNodes`). The system may go on serving. */
  | 'disturbance';

export function findStepKind(step: readonly ScheduledFault[]): StepKind {
  if (!step.every(({ keepsLength }) => keepsLength)) return 'attack';
  if (step[0].keepsNodes === true) return 'disturbance';
  return step.every(({ start, end, keepsNodes }) => end === start && !keepsNodes) ? 'restart' : 'outage';
}

/** Whether this is a timed step that hits all nodes or their majority. */
export function stopsService(kind: StepKind): boolean {
  return kind === 'restart' || kind === 'outage';
}
