/**
 * What it means if a worker process of pool.ts ends in the middle of a scenario (the description of a run). A crash or
 * an endless loop is a failure of the system under test, which a search reports and shrinks like any other. If the
 * process only ran out of the time that the caller allows, or a checker out of memory, the verdict is unknown.
 */

/** The `Failure.kind` of a scenario whose process died. */
export const CRASH = 'crash';
/** The `Failure.kind` of a scenario whose process was ended because it did not respond, as in an endless loop. */
export const RUN_AWAY = 'run-away';

/** Whether a failure of this kind ends the process that simulates it. */
export function isFatal(kind: string): boolean {
  return kind === CRASH || kind === RUN_AWAY;
}
