/**
 * Tests one request by itself, for state-search.ts: in races with its own background jobs, and under three faults. The
 * connection breaks before a statement arrives, the reply to a statement is lost, or the process is killed.
 *
 * Each test is one *trial*: a run of the request that is disturbed at one statement, the *breakpoint*. Most breakpoints
 * are *effects*: the statements that make a change permanent, such as a COMMIT or a write outside a transaction. A
 * *claim* is the statement with which a worker takes a job from its queue.
 */
import type { Trial } from '../execution/app-session.ts';
import { type Breakpoint, type Fault, describeFault, hasSucceeded } from '../observation/observation.ts';
import { type ObservedStatement, hasStatementNamed, isClaim, isWrite } from '../observation/statement.ts';
import { listBreaks, listEffects, listReadsBefore } from '../planning/breakpoints.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { LiveExperiment } from './experiment.ts';
import { runToBreakpoint } from './repeat.ts';
import { type StateContext, submitExperiment } from './submit.ts';

/** The counter in the tally for each type of trial. The key `hold` stands for a race with the request's own jobs. */
const COUNTERS = { hold: 'jobSchedules', break: 'breaks', lose: 'lostReplies', kill: 'kills' } as const;

/** Call `breakConnections` before `loseReplies` and `listKills`, which use what it has learned. */
export class SingleSearch {
  /** The name of the request. */
  readonly name: string;
  readonly #alone: Trial;
  readonly #context: StateContext;
  readonly #profile: AppProfile;
  readonly #effects: readonly Breakpoint[];
  /** The breakpoints at which the request retries or compensates after a broken connection, by `identifyBreakpoint`. */
  readonly #recoveringBreakpoints = new Set<string>();
  /** Maps `identifyBreakpoint` to the `summarizeReaction` of the trial in which the connection was reset there. */
  readonly #reactionsToReset = new Map<string, string>();

  /** @param alone an undisturbed run in which the request has succeeded */
  constructor(alone: Trial, context: StateContext) {
    this.#alone = alone;
    this.name = alone.requests[0];
    this.#context = context;
    this.#profile = context.session.profile;
    this.#effects = listEffects(alone, this.#profile);
  }

  /** Holds the request or its job before each effect, while the workers go on. */
  async raceOwnJobs(): Promise<void> {
    const job = this.#profile.jobs.find(this.name);
    if (job === undefined) return;
    // Before the first effect, no worker can find a job in a queue. A timer can fire at any time.
    const runsOnTimer = job.polls.length === 0;
    const breakpoints = runsOnTimer ? this.#effects : this.#effects.slice(1);
    for (const breakpoint of breakpoints)
      if (!breakpoint.isClaim) await this.#countAndSubmit(await this.#runTrial(breakpoint));
  }

  /** Resets the connection before each write and each commit. */
  async breakConnections(): Promise<void> {
    // All trials run before any is judged, because each trial can show that some table is only a log.
    const experiments: LiveExperiment[] = [];
    for (const breakpoint of listBreaks(this.#alone, this.#profile)) {
      const experiment = await this.#breakConnection(breakpoint, { resets: true });
      this.#count(experiment);
      experiments.push(experiment);
    }
    for (const experiment of experiments) await this.#submit(experiment);
  }

  /**
   * Drops the reply to each effect. A connection can end with a reset (RST) or a normal close (FIN), and some drivers
   * retry after only one of them. To save trials, broken connections use RST, and lost replies use FIN. A driver cannot
   * tell the two faults apart, so if the request reacts differently, the ending matters, and both faults are also tried
   * with the other ending.
   */
  async loseReplies(): Promise<void> {
    for (const breakpoint of this.#effects) {
      const experiment = await this.#runTrial({ ...breakpoint, resets: false }, 'lose');
      await this.#countAndSubmit(experiment);
      if (breakpoint.isClaim) continue;
      const reactionToReset = this.#reactionsToReset.get(identifyBreakpoint(breakpoint));
      if (reactionToReset === summarizeReaction(experiment.trial)) continue;
      await this.#submit(await this.#breakConnection(breakpoint, { resets: false }));
      await this.#submit(await this.#runTrial({ ...breakpoint, resets: true }, 'lose'));
    }
  }

  /**
   * Lists the breakpoints at which a kill is worth its slow restart. If a request without jobs just gives up after a
   * broken connection, a kill at the same statement would leave the same data.
   */
  listKills(): Breakpoint[] {
    // A kill before the request's first effect leaves no data at all.
    const afterFirstEffect = this.#effects.filter(({ isJob }, index) => index > 0 || isJob);
    const candidates = afterFirstEffect.filter((breakpoint) => !breakpoint.isClaim);
    if (this.#profile.jobs.find(this.name) !== undefined) return candidates;
    return candidates.filter((breakpoint) => this.#recoveringBreakpoints.has(identifyBreakpoint(breakpoint)));
  }

  async kill(breakpoint: Breakpoint): Promise<void> {
    await this.#countAndSubmit(await this.#runTrial(breakpoint, 'kill'));
  }

  #count({ schedule, trial }: LiveExperiment): void {
    if (trial.hold === 'reached') this.#context.tally.counts[COUNTERS[schedule.fault ?? 'hold']]++;
  }

  #countAndSubmit(experiment: LiveExperiment): Promise<void> {
    this.#count(experiment);
    return this.#submit(experiment);
  }

  async #submit(experiment: LiveExperiment): Promise<void> {
    await this.#probeForBookkeeping(experiment);
    await submitExperiment(experiment, this.#context);
  }

  /**
   * A new anomaly may only concern *bookkeeping*: data such as an access log, which a request writes even when it
   * fails. To find out, this makes the request fail early on a broken connection, so that the profile sees what it
   * still writes.
   */
  async #probeForBookkeeping(experiment: LiveExperiment): Promise<void> {
    const { session, findings } = this.#context;
    const { breakpoint, fault } = experiment.schedule;
    const hasIgnoredLostWrite = fault === 'break' && hasSucceeded(experiment.trial);
    const hasFailedByOwnJob = fault === undefined && !hasSucceeded(experiment.trial);
    if (hasIgnoredLostWrite) {
      if (breakpoint === undefined || !findings.showsNewAnomaly(experiment)) return;
      for (const read of listReadsBefore(this.#alone, breakpoint, this.#profile))
        if (!read.isJob) await this.#breakConnection(read, { resets: breakpoint.resets ?? true });
    } else if (hasFailedByOwnJob) {
      // Inside the user's tests, the search injects no faults.
      if (session.isInTests || !findings.showsNewAnomaly(experiment)) return;
      const firstWrite = listBreaks(this.#alone, this.#profile).at(0);
      if (firstWrite !== undefined) await this.#breakConnection(firstWrite, { resets: true });
    }
  }

  /** Runs one trial with a broken connection, which ends with RST or FIN, and learns how the request reacts. */
  async #breakConnection(breakpoint: Breakpoint, { resets }: { resets: boolean }): Promise<LiveExperiment> {
    const experiment = await this.#runTrial({ ...breakpoint, resets }, 'break');
    const { trial } = experiment;
    if (trial.hold !== 'reached') return experiment;
    if (resets) this.#reactionsToReset.set(identifyBreakpoint(breakpoint), summarizeReaction(trial));
    this.#profile.bookkeeping.learnFailure(trial, this.#alone);
    const { untilFault, afterFault } = splitAtFault(trial);
    const isRetry = ({ name }: ObservedStatement): boolean => hasStatementNamed(untilFault, name);
    const isCompensation = ({ name }: ObservedStatement): boolean =>
      !hasStatementNamed(this.#alone.sent, name);
    if (afterFault.filter(isWrite).some((write) => isRetry(write) || isCompensation(write)))
      this.#recoveringBreakpoints.add(identifyBreakpoint(breakpoint));
    return experiment;
  }

  /** Without a fault, the request or its job is held at the breakpoint. */
  async #runTrial(breakpoint: Breakpoint, fault?: Fault): Promise<LiveExperiment> {
    const { session, tally } = this.#context;
    const alone = [this.#alone];
    const schedule = { order: [0], breakpoint, fault, serialRuns: alone };
    const trial = await runToBreakpoint(session, [this.name], schedule);
    if (fault !== undefined) {
      if (trial.awaitsRedelivery) tally.noteLateRedelivery(this.name, describeFault(fault));
      if (trial.hasLostWorker)
        tally.note(
          `A worker stopped polling after ${describeFault(fault)} in ${this.name}, so it was restarted.`,
        );
    }
    if (trial.hold === 'missed' && (breakpoint.isJob || fault === 'kill'))
      tally.note(
        `Untested: a kill or a step of a job of ${this.name}, because its statement did not come again.`,
      );
    return { schedule, precautions: {}, trial, orders: [], alone };
  }
}

/** Returns a key that is equal for breakpoints at the same statement. */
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
