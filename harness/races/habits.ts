/** What the search has learned about the application. It holds for all its starts. */
import { PATIENT_MS } from './jobs/idle.ts';
import { Jobs } from './jobs/jobs.ts';
import type { Noise } from './judge/noise.ts';
import type { Traced } from './statements/statement.ts';

const LAG_MIN_MS = 25;

export class Habits {
  readonly jobs = new Jobs();
  /** Whether anything has been seen to happen outside a request. */
  hasBackground = false;
  /** Whether a survey has had the application watched for slow workers. */
  hasWatchedAgain = false;
  /** Whether work other than the routine keeps coming after a start. */
  hasScheduler = false;
  /** For each request that goes on after its response: the silence after which it is done. */
  readonly lags = new Map<string, number>();
  /** The requests that repeat only on instances that have just started. */
  readonly restarts = new Set<string>();
  /** The requests that have been watched for late work. A recording has them in many starting states. */
  readonly watched = new Set<string>();
  /** For each request that does its work: where it redirects to then, or an empty text if it does not. */
  readonly redirects = new Map<string, string>();
  /** Whether a request has ignored the instance that it was given. */
  isPinned = false;

  findLag(names: readonly string[]): number {
    return Math.max(...names.map((name) => this.lags.get(name) ?? 0));
  }

  /** Call if work has come after its trial. */
  lengthenLags(names: readonly string[]): void {
    for (const name of names)
      this.lags.set(name, Math.min(PATIENT_MS, LAG_MIN_MS + 2 * this.findLag([name])));
  }

  /** Takes a serial run. In a pair, the late work is that of a request that is known for it, if there is one. */
  learn(run: Traced, noise: Noise): void {
    const { jobs, lags } = this;
    const { requests, sent } = run;
    if (requests.length === 1) jobs.learn(run, noise);
    const late = sent.filter((one) => one.isLate && (one.role === 'claim' || !jobs.queues.owns(one)));
    if (late.length === 0) return;
    // A poll whose reply looks the same with and without a job does not show as a claim.
    const polls = late.some(({ role }) => role === 'claim') ? [] : jobs.routine.polls;
    const intervals = polls.flatMap(({ isBlocking, intervalMs }) => (isBlocking ? [] : intervalMs));
    const intervalMs = intervals.length === 0 ? 0 : Math.min(...intervals);
    const known = requests.filter((name) => lags.has(name));
    for (const name of known.length > 0 ? known : requests) {
      const { polls: own = [], statements = [] } = jobs.find(name) ?? {};
      // The usual statements of a job have no strays, so they may also shorten the lag.
      const lagMs =
        own.length > 0 ? toLag(statements, 0) : Math.max(toLag(late, intervalMs), this.findLag([name]));
      if (own.length === 0 || requests.length === 1) lags.set(name, lagMs);
    }
  }
}

function toLag(statements: Traced['sent'], leastMs: number): number {
  const longestMs = statements.reduce((most, { pauseMs }) => Math.max(most, pauseMs), leastMs);
  return Math.min(2 * PATIENT_MS, LAG_MIN_MS + 2 * longestMs);
}
