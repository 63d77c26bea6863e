/**
 * A *follower* checks a run's history while it grows, so that the run can stop at the first violation (`--fail-fast`).
 * It only saves time: the checkers still judge the whole history afterwards (online-checks.ts).
 *
 * This file has the follower for the simulator. Its checks see each entry as it is recorded, in the harness's thread.
 * The moment at which a run stops is then the same for the same seed. On real runtimes, the checks work in another
 * process (follow-in-process.ts), because clients must not wait for a slow check.
 */
import { runOnHost } from '../../simulator/guard/host.ts';
import { standStill } from '../../simulator/world.ts';
import type { Checker } from '../../history/checker.ts';
import type { Operation } from '../../history/operation.ts';
import { type FoundViolation, OnlineChecks } from './online-checks.ts';

export interface Follower {
  /** Aborts as soon as a violation is found. */
  readonly signal: AbortSignal;
  readonly found: FoundViolation | undefined;
  /** One sentence for each check that did not see the whole history. The list is complete after `close`. */
  readonly notes: readonly string[];
  /** Call this after each entry that was recorded in the history. Never throws. */
  add(entry: Operation): void;
  /** Call this when the run is over. Never rejects. */
  close(): Promise<void>;
}

/** Shows the user a note that is known before the run begins, such as which checkers cannot follow it. */
export type ShowNote = (note: string) => void;

/** Returns a follower that checks each entry in the calling thread, before the run goes on. */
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
