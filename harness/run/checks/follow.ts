/**
 * A *follower* checks a run's history while it grows, so that the run can stop at the first violation (`--fail-fast`).
 * It only saves time: the checkers still judge the whole history afterwards.
 *
 * A checker takes part through its incremental `online` check (online-checks.ts), or else through repeated checks of
 * the history so far (prefix-checks.ts). The user gets a note about each checker that supports neither.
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
import { PrefixChecks } from './prefix-checks.ts';

export interface Follower {
  /** Aborts as soon as a violation is found. */
  readonly signal: AbortSignal;
  /** The first violation. Undefined as long as there is none. */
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
  showNote: ShowNote = () => undefined,
): Promise<Follower> {
  const onlineChecks = await OnlineChecks.start(checkers);
  const prefixChecks = await PrefixChecks.start(checkers);
  const violated = new AbortController();
  let found: FoundViolation | undefined;
  const stopIfViolated = (violation: FoundViolation | undefined): void => {
    found ??= violation;
    if (found !== undefined) violated.abort();
  };
  for (const note of [...onlineChecks.notes, ...prefixChecks.notes]) showNote(note);
  return {
    signal: violated.signal,
    get found() {
      return found;
    },
    get notes() {
      return [...onlineChecks.notes, ...prefixChecks.notes];
    },
    add(entry) {
      if (found !== undefined) return;
      // The caller may run on a simulated host, with a simulated clock and timers. `runOnHost(undefined, …)` gives the
      // checkers the real ones.
      stopIfViolated(runOnHost(undefined, () => onlineChecks.add(entry)));
      if (violated.signal.aborted) return;
      const isPrefixCheckDue = prefixChecks.add(entry);
      // `standStill` stops the simulated time, so that the run does not depend on how long the check takes.
      if (isPrefixCheckDue)
        void runOnHost(undefined, () => standStill(prefixChecks.check())).then(stopIfViolated);
    },
    close: () => Promise.resolve(),
  };
}
