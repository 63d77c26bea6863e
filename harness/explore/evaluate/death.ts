/** The failures that end a worker process. A search reports and shrinks them like any other failure. */

export const CRASH = 'crash';
/** The `Failure.kind` of a scenario whose process was ended because it did not respond, as in an endless loop. */
export const RUN_AWAY = 'run-away';

export function isFatal(kind: string): boolean {
  return kind === CRASH || kind === RUN_AWAY;
}
