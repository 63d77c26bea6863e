/** The trials of one request: beside its own jobs, with connections that break, and with a process that is killed. */
import type { Trial } from '../execution/app-session.ts';
import { type Breakpoint, type Fault, describeFault, hasSucceeded } from '../observation/observation.ts';
import { hasNamed, isClaim, isWrite } from '../observation/statement.ts';
import { listBreaks, listEffects, listReadsBefore } from '../planning/breakpoints.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { LiveExperiment } from './experiment.ts';
import { runToBreakpoint } from './repeat.ts';
import { type StateContext, submit } from './submit.ts';

const COUNTS = { hold: 'jobSchedules', break: 'breaks', lose: 'lostReplies', kill: 'kills' } as const;

const identify = ({ name, occurrence }: Breakpoint): string => `${name} ${occurrence}`;
const countUntilFault = ({ sent }: Trial): number =>
  sent.findIndex(({ isAtBreakpoint }) => isAtBreakpoint) + 1;

export class SingleSearch {
  readonly name: string;
  readonly #alone: Trial;
  readonly #context: StateContext;
  readonly #profile: AppProfile;
  readonly #effects: readonly Breakpoint[];
  /** The breakpoints after whose broken connection the request has written more, as to retry or to compensate. */
  readonly #handled = new Set<string>();
  /** By breakpoint: what the request has done after a reset. */
  readonly #reactions = new Map<string, string>();

  /** @param alone a run in which the request has succeeded */
  constructor(alone: Trial, context: StateContext) {
    this.#alone = alone;
    [this.name] = alone.requests;
    this.#context = context;
    this.#profile = context.session.profile;
    this.#effects = listEffects(alone, this.#profile);
  }

  async raceOwnJobs(): Promise<void> {
    const job = this.#profile.jobs.find(this.name);
    if (job === undefined) return;
    // A worker can only find a job that some effect has given it. A timer needs none.
    for (const breakpoint of this.#effects.slice(job.polls.length === 0 ? 0 : 1))
      if (!breakpoint.isClaim) await this.#submit(this.#count(await this.#try(breakpoint)));
  }

  async breakConnections(): Promise<void> {
    const experiments: LiveExperiment[] = [];
    for (const breakpoint of listBreaks(this.#alone, this.#profile))
      experiments.push(this.#count(await this.#break(breakpoint)));
    for (const experiment of experiments) await this.#submit(experiment);
  }

  /**
   * A client may retry only after RST, or only after FIN, but it cannot tell a break from a lost reply. So each of the
   * two faults has one ending, and gets the other ending too if the request reacts differently to them.
   */
  async loseReplies(): Promise<void> {
    for (const breakpoint of this.#effects) {
      const experiment = this.#count(await this.#try({ ...breakpoint, resets: false }, 'lose'));
      await this.#submit(experiment);
      if (
        breakpoint.isClaim ||
        this.#reactions.get(identify(breakpoint)) === describeReaction(experiment.trial)
      )
        continue;
      await this.#submit(await this.#break(breakpoint, false));
      await this.#submit(await this.#try({ ...breakpoint, resets: true }, 'lose'));
    }
  }

  /** A restart is slow. Where a request without jobs only gives up after an error, a kill would show the same. */
  listKills(): Breakpoint[] {
    const afterFirstEffect = this.#effects.filter(({ isJob }, at) => at > 0 || isJob);
    const candidates = afterFirstEffect.filter((breakpoint) => !breakpoint.isClaim);
    if (this.#profile.jobs.find(this.name) !== undefined) return candidates;
    return candidates.filter((breakpoint) => this.#handled.has(identify(breakpoint)));
  }

  async kill(breakpoint: Breakpoint): Promise<void> {
    await this.#submit(this.#count(await this.#try(breakpoint, 'kill')));
  }

  #count(experiment: LiveExperiment): LiveExperiment {
    if (experiment.trial.hold === 'reached')
      this.#context.tally.counts[COUNTS[experiment.schedule.fault ?? 'hold']]++;
    return experiment;
  }

  async #submit(experiment: LiveExperiment): Promise<void> {
    const { breakpoint, fault } = experiment.schedule;
    const acceptsLoss = fault === 'break' && hasSucceeded(experiment.trial);
    // A write whose loss the request accepts may be bookkeeping. It shows that by still coming after a failure.
    if (acceptsLoss && breakpoint !== undefined && this.#context.findings.isNew(experiment))
      for (const read of listReadsBefore(this.#alone, breakpoint, this.#profile))
        if (!read.isJob) await this.#break(read, breakpoint.resets);
    // The same goes for what a request writes after its job has made it fail.
    const isOvertaken = fault === undefined && !hasSucceeded(experiment.trial);
    if (isOvertaken && !this.#context.session.isInTests && this.#context.findings.isNew(experiment))
      for (const write of listBreaks(this.#alone, this.#profile).slice(0, 1)) await this.#break(write);
    await submit(experiment, this.#context);
  }

  async #break(breakpoint: Breakpoint, resets = true): Promise<LiveExperiment> {
    const experiment = await this.#try({ ...breakpoint, resets }, 'break');
    const { trial } = experiment;
    if (trial.hold !== 'reached') return experiment;
    if (resets) this.#reactions.set(identify(breakpoint), describeReaction(trial));
    this.#profile.bookkeeping.learnFailure(trial, this.#alone);
    const untilFault = trial.sent.slice(0, countUntilFault(trial));
    const laterWrites = trial.sent.slice(untilFault.length).filter(isWrite);
    if (laterWrites.some(({ name }) => hasNamed(untilFault, name) || !hasNamed(this.#alone.sent, name)))
      this.#handled.add(identify(breakpoint));
    return experiment;
  }

  async #try(breakpoint: Breakpoint, fault?: Fault): Promise<LiveExperiment> {
    const { session, tally } = this.#context;
    const alone = [this.#alone];
    const schedule = { order: [0], breakpoint, fault, serialRuns: alone };
    const trial = await runToBreakpoint(session, [this.name], schedule);
    if (fault !== undefined) {
      if (trial.awaitsRedelivery) tally.noteUnawaited(this.name, describeFault(fault));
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

/** The outcome, and the writes after the fault. Whether a job follows depends on the data, and not on the error. */
function describeReaction(trial: Trial): string {
  const later = trial.sent.slice(countUntilFault(trial));
  const beforeJob = later.some(isClaim) ? later.slice(0, later.findIndex(isClaim)) : later;
  return [trial.outcomes[0].type, ...beforeJob.filter(isWrite).map(({ name }) => name)].join('\n');
}
