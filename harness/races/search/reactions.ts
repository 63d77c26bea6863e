/** Remembers how one request reacts to a broken connection, so that single.ts can skip faults that show nothing new. */
import type { Trial } from '../execution/app-session.ts';
import type { Breakpoint } from '../observation/observation.ts';
import { type ObservedStatement, hasStatementNamed, isClaim, isWrite } from '../observation/statement.ts';

export class Reactions {
  readonly #alone: Trial;
  /** The breakpoints at which the request retries or compensates, by `identifyBreakpoint`. */
  readonly #recoveringBreakpoints = new Set<string>();
  /** Maps `identifyBreakpoint` to the `summarizeReaction` of the trial in which the connection was reset there. */
  readonly #reactionsToReset = new Map<string, string>();

  /** @param alone a run of the request without a fault */
  constructor(alone: Trial) {
    this.#alone = alone;
  }

  /** @param trial a run in which the connection has broken at the breakpoint */
  learn(breakpoint: Breakpoint, trial: Trial): void {
    const key = identifyBreakpoint(breakpoint);
    if (breakpoint.resets) this.#reactionsToReset.set(key, summarizeReaction(trial));
    const { untilFault, afterFault } = splitAtFault(trial);
    const isRetry = ({ name }: ObservedStatement): boolean => hasStatementNamed(untilFault, name);
    const isCompensation = ({ name }: ObservedStatement): boolean =>
      !hasStatementNamed(this.#alone.sent, name);
    if (afterFault.filter(isWrite).some((write) => isRetry(write) || isCompensation(write)))
      this.#recoveringBreakpoints.add(key);
  }

  /** Whether the request was seen to retry a write, or to make up for it, after a broken connection there. */
  recoversAt(breakpoint: Breakpoint): boolean {
    return this.#recoveringBreakpoints.has(identifyBreakpoint(breakpoint));
  }

  /** Whether the request has reacted in this trial just as it did when its connection was reset (RST) there. */
  isSameAsAfterReset(breakpoint: Breakpoint, trial: Trial): boolean {
    return this.#reactionsToReset.get(identifyBreakpoint(breakpoint)) === summarizeReaction(trial);
  }
}

function identifyBreakpoint({ name, occurrence }: Breakpoint): string {
  return `${name} ${occurrence}`;
}

/** `untilFault` ends with the statement that has met the fault, and is empty if no statement has. */
function splitAtFault({ sent }: Trial): Record<'untilFault' | 'afterFault', ObservedStatement[]> {
  const end = sent.findIndex(({ isAtBreakpoint }) => isAtBreakpoint) + 1;
  return { untilFault: sent.slice(0, end), afterFault: sent.slice(end) };
}

/**
 * Returns a text that is equal for trials with the same outcome and the same writes after the fault. Jobs are left out,
 * because whether a job follows depends on the data that was written, and not on how the request handles the error.
 */
function summarizeReaction(trial: Trial): string {
  const { afterFault } = splitAtFault(trial);
  const claimIndex = afterFault.findIndex(isClaim);
  const beforeJob = claimIndex < 0 ? afterFault : afterFault.slice(0, claimIndex);
  return [trial.outcomes[0].type, ...beforeJob.filter(isWrite).map(({ name }) => name)].join('\n');
}
