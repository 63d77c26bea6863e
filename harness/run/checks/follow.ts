/**
 * The contract of a follower, which stops a run at its first violation, and the follower for the simulator. That one
 * sees each entry as it is recorded, in the harness's thread, so the same seed always stops at the same moment.
 */
import { runOnHost } from '../../simulator/guard/host.ts';
import { standStill } from '../../simulator/world.ts';
import type { Checker } from '../../history/checker.ts';
import type { Operation } from '../../history/operation.ts';
import { type FoundViolation, OnlineChecks } from './online-checks.ts';

export interface Follower {
  readonly signal: AbortSignal;
  readonly found: FoundViolation | undefined;
  /** One sentence for each check that did not see the whole history. The list is complete after `close`. */
  readonly notes: readonly string[];
  add(entry: Operation): void;
  /** Call this when the run is over. Never rejects. */
  close(): Promise<void>;
}

/** Shows the user a note that is known before the run begins, such as which checkers cannot follow it. */
export type ShowNote = (note: string) => void;

export async function followInThisThread(
  checkers: readonly Checker[],
  showNote?: ShowNote,
): Promise<Follower> {
  const checks = await OnlineChecks.start(checkers);
  const violated = new AbortController();
  let found: FoundViolation | undefined;
  const stopIfViolated = (violation: FoundViolation | undefined): void => {
    found ??= violation;
    if (found !== undefined) violated.abort();
  };
  for (const note of checks.notes) showNote?.(note);
  return {
    signal: violated.signal,
    get found() {
      return found;
    },
    notes: checks.notes,
    add(entry) {
      if (found !== undefined) return;
      // The caller may run on a simulated host, with a simulated clock and timers. `runOnHost(undefined, …)` gives the
      // checkers the real ones.
      stopIfViolated(runOnHost(undefined, () => checks.add([entry])));
      // `standStill` stops the simulated time, so that the run does not depend on how long the check takes.
      if (checks.isPrefixDue && !violated.signal.aborted)
        void runOnHost(undefined, () => standStill(checks.checkDuePrefixes())).then(stopIfViolated);
    },
    close: () => Promise.resolve(),
  };
}
