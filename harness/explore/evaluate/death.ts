/**
 * The failures that end a worker process. A crash or an endless loop is a failure of the system under test, which a
 * search reports and shrinks like any other.
 */

/** The `Failure.kind` of a scenario whose process died. */
export const CRASH = 'crash';
/** The `Failure.kind` of a scenario whose process was ended because it did not respond, as in an endless loop. */
export const RUN_AWAY = 'run-away';

export function isFatal(kind: string): boolean {
  return kind === CRASH || kind === RUN_AWAY;
}
