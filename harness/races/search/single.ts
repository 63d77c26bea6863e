/**
 * Tests one request by itself: in races with its own jobs, and under faults. Most breakpoints are effects: the
 * statements that make a change permanent, such as a COMMIT or a write outside a transaction.
 */
import type { Trial } from '../execution/app-session.ts';
import {
  ALONE,
  type Breakpoint,
  type Fault,
  describeFault,
  hasSucceeded,
} from '../observation/observation.ts';
import { countCompleted, isClaim } from '../observation/statement.ts';
import { listBreaks, listEffects, listReadsBefore } from '../planning/breakpoints.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { LiveExperiment } from './experiment.ts';
import { runToBreakpoint } from './reach-breakpoint.ts';
import { Reactions } from './reactions.ts';
import { type StateContext, submitExperiment } from './submit.ts';

/** The counter in the tally for each type of trial. The key `hold` stands for a race with the request's own jobs. */
const COUNTERS = { hold: 'jobSchedules', break: 'breaks', lose: 'lostReplies', kill: 'kills' } as const;

const hasReachedBreakpoint = ({ breakpointResult }: Trial): boolean => breakpointResult === 'reached';

/** Call `breakConnections` before `loseReplies` and `listKills`, which use the reactions that it has seen. */
export class SingleSearch {
  readonly name: string;
  readonly #alone: Trial;
  readonly #context: StateContext;
  readonly #profile: AppProfile;
  readonly #effects: readonly Breakpoint[];
  readonly #reactions: Reactions;

  /** @param alone an undisturbed run in which the request has succeeded */
  constructor(alone: Trial, context: StateContext) {
    this.#alone = alone;
    this.name = alone.requests[0];
    this.#context = context;
    this.#profile = context.session.profile;
    this.#effects = listEffects(alone, this.#profile);
    this.#reactions = new Reactions(alone);
  }

  /** Holds the request or its job before each effect, while the workers go on. */
  async raceOwnJobs(): Promise<void> {
    const job = this.#profile.jobs.find(this.name);
    if (job === undefined) return;
    // A queue has no job before the first effect, so a hold there would race with nothing. A timer needs no queue.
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
      const experiment = await this.#breakConnection({ ...breakpoint, resets: true });
      this.#count(experiment);
      experiments.push(experiment);
    }
    const brokenRuns = experiments.map(({ trial }) => trial).filter(hasReachedBreakpoint);
    this.#profile.bookkeeping.learnOptionalWrites(brokenRuns, this.#alone);
    for (const experiment of experiments) await this.#submit(experiment);
  }

  /**
   * Drops the reply to each effect, and ends the connection.
   *
   * A connection can end with a reset (RST) or a normal close (FIN), and some drivers retry after only one of them. To
   * save trials, `breakConnections` tries only RST, and this method at first only FIN. To a driver, the two faults
   * differ in nothing else. So if the request reacts differently, the ending matters, and the two remaining
   * combinations of fault and ending are tried too.
   */
  async loseReplies(): Promise<void> {
    for (const breakpoint of this.#effects) {
      const withClose = { ...breakpoint, resets: false };
      const withReset = { ...breakpoint, resets: true };
      const experiment = await this.#runTrial(withClose, 'lose');
      await this.#countAndSubmit(experiment);
      // `breakConnections` leaves out claims, so there is no reaction to compare with.
      if (breakpoint.isClaim || this.#reactions.isSameAsAfterReset(breakpoint, experiment.trial)) continue;
      // The tally counts each fault once for each statement, so these variants are not counted.
      await this.#submit(await this.#breakConnection(withClose));
      await this.#submit(await this.#runTrial(withReset, 'lose'));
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
    const hasJobs = this.#profile.jobs.find(this.name) !== undefined;
    return hasJobs ? candidates : candidates.filter((breakpoint) => this.#reactions.recoversAt(breakpoint));
  }

  async kill(breakpoint: Breakpoint): Promise<void> {
    await this.#countAndSubmit(await this.#runTrial(breakpoint, 'kill'));
  }

  #count({ schedule, trial }: LiveExperiment): void {
    if (hasReachedBreakpoint(trial)) this.#context.tally.counts[COUNTERS[schedule.fault ?? 'hold']]++;
  }

  #countAndSubmit(experiment: LiveExperiment): Promise<void> {
    this.#count(experiment);
    return this.#submit(experiment);
  }

  /**
   * Passes the experiment to the judge. A new anomaly may only concern bookkeeping, so probes come first. A probe makes
   * the request fail early on a broken connection, and the profile learns what the request still writes then.
   */
  async #submit(experiment: LiveExperiment): Promise<void> {
    const probes = this.#listProbes(experiment);
    if (probes.length > 0 && this.#context.findings.suspicions.showsNewAnomaly(experiment))
      for (const probe of probes) await this.#breakConnection(probe);
    await submitExperiment(experiment, this.#context);
  }

  #listProbes({ schedule: { breakpoint, fault }, trial }: LiveExperiment): Breakpoint[] {
    const hasIgnoredLostWrite = breakpoint !== undefined && fault === 'break' && hasSucceeded(trial);
    if (hasIgnoredLostWrite) {
      // If the request makes this write even after an earlier read has failed, the write is bookkeeping.
      const reads = listReadsBefore(this.#alone, breakpoint, this.#profile).filter(({ isJob }) => !isJob);
      return reads.map((read) => ({ ...read, resets: breakpoint.resets ?? true }));
    }
    const hasFailedByOwnJob = fault === undefined && !hasSucceeded(trial);
    // Inside the user's tests, the search injects no faults.
    if (!hasFailedByOwnJob || this.#context.session.isInTests) return [];
    const firstWrite = listBreaks(this.#alone, this.#profile).at(0);
    return firstWrite === undefined ? [] : [{ ...firstWrite, resets: true }];
  }

  async #breakConnection(breakpoint: Breakpoint): Promise<LiveExperiment> {
    const experiment = await this.#runTrial(breakpoint, 'break');
    if (hasReachedBreakpoint(experiment.trial)) {
      this.#reactions.learn(breakpoint, experiment.trial);
      this.#profile.bookkeeping.learnFailure(experiment.trial, this.#alone);
    }
    return experiment;
  }

  /** Without a fault, the request or its job is held at the breakpoint. */
  async #runTrial(breakpoint: Breakpoint, fault?: Fault): Promise<LiveExperiment> {
    const alone = [this.#alone];
    const schedule = { order: [0], breakpoint, fault, serialRuns: alone };
    const trial = await runToBreakpoint(this.#context.session, [this.name], schedule);
    if (fault !== undefined) this.#checkWorkers(trial, fault);
    if (trial.breakpointResult === 'missed') await this.#checkMiss(breakpoint, fault);
    return { schedule, precautions: {}, trial, orders: [], alone };
  }

  /** A miss is harmless if the statement is not a regular step of the request, like a read that a cache spares. */
  async #checkMiss(breakpoint: Breakpoint, fault: Fault | undefined): Promise<void> {
    const { session, tally } = this.#context;
    if (breakpoint.isRead || !this.#effects.some((effect) => effect.name === breakpoint.name)) return;
    const { sent } = await session.run([this.name], ALONE, { awaitsSlowJobs: true });
    if (countCompleted(sent, breakpoint.name) < breakpoint.occurrence) return;
    tally.markUnknown(
      [this.name],
      `${this.name} was not tested with ${fault === undefined ? 'a held job' : describeFault(fault)} at a write ` +
        'that comes only sometimes. A cache or a timer is the usual cause; turn it off',
    );
  }

  #checkWorkers({ awaitsRedelivery, hasLostWorker, hasLostAllWorkers, sent }: Trial, fault: Fault): void {
    const { tally } = this.#context;
    if (awaitsRedelivery) tally.noteLateRedelivery(this.name, describeFault(fault));
    else if (sent.filter(isClaim).length > this.#alone.sent.filter(isClaim).length)
      tally.redeliveredRequests.add(this.name);
    const when = `after ${describeFault(fault)} in ${this.name}`;
    // splitbrain restarts the workers, but in production nobody would.
    if (hasLostAllWorkers)
      tally.markUnknown(
        [this.name],
        `No worker polled any more ${when}, so later jobs may never run. After an error, let a worker poll again ` +
          'within --operation-timeout, or let it exit',
      );
    else if (hasLostWorker)
      tally.addNote(`A worker paused or stopped ${when}, but its queue was polled again.`);
  }
}
