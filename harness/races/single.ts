/** The trials of one request: beside its own jobs, with connections that break, and with a process that is killed. */
import type { Case } from './findings.ts';
import { type Fault, describeFault, isOk, nameStatement } from './observation.ts';
import { type PairContext, judge, runToPoint } from './pair.ts';
import type { Point } from './points.ts';
import type { Trial } from './stage.ts';

export class SingleSearch {
  readonly #alone: Trial;
  readonly #name: string;
  readonly #context: PairContext;
  readonly #effects: readonly Point[];
  /** The points after whose broken connection the request has written more, as to retry or to compensate. */
  readonly #handled = new Set<string>();

  /** @param alone a run in which the request has succeeded */
  constructor(alone: Trial, context: PairContext) {
    this.#alone = alone;
    [this.#name] = alone.requests;
    this.#context = context;
    this.#effects = context.points.listEffects(alone);
  }

  async raceOwnJobs(): Promise<void> {
    const { stage, tally } = this.#context;
    const job = stage.jobs.find(this.#name);
    if (job === undefined) return;
    // A worker can only find a job that some effect has given it. A timer needs none.
    for (const point of this.#effects
      .slice(job.polls.length === 0 ? 0 : 1)
      .filter(({ isClaim }) => !isClaim)) {
      const found = await this.#try(point);
      if (found.trial.hold === 'reached') tally.counts.jobSchedules++;
      await judge(found, this.#context);
    }
  }

  async breakConnections(): Promise<void> {
    const { points, findings, tally } = this.#context;
    const cases: Case[] = [];
    for (const point of points.listBreaks(this.#alone)) cases.push(await this.#break(point));
    tally.counts.breaks += cases.filter(({ trial }) => trial.hold === 'reached').length;
    for (const found of cases) {
      const { plan, trial } = found;
      // A write whose loss the request accepts may be bookkeeping. It shows that by still coming after a failure.
      if (plan.point !== undefined && isOk(trial.outcomes[0]) && findings.isNew(found))
        for (const point of points.listReadsBefore(this.#alone, plan.point))
          if (!point.isLate) await this.#break(point);
      await judge(found, this.#context);
    }
  }

  async loseReplies(): Promise<void> {
    for (const point of this.#effects) {
      const found = await this.#try(point, 'lose');
      if (found.trial.hold === 'reached') this.#context.tally.counts.lostReplies++;
      await judge(found, this.#context);
    }
  }

  /** A restart is slow. Where a request without jobs only gives up after an error, a kill would show the same. */
  listKills(): Point[] {
    const hasJob = this.#context.stage.jobs.find(this.#name) !== undefined;
    return this.#effects.filter(
      (point, at) =>
        (at > 0 || point.isLate) && !point.isClaim && (hasJob || this.#handled.has(identify(point))),
    );
  }

  async kill(point: Point): Promise<void> {
    const { tally } = this.#context;
    const found = await this.#try(point, 'kill');
    if (found.trial.hold === 'reached') tally.counts.kills++;
    await judge(found, this.#context);
  }

  async #break(point: Point): Promise<Case> {
    const found = await this.#try(point, 'break');
    const { hold, sent } = found.trial;
    if (hold !== 'reached') return found;
    this.#context.bookkeeping.learnFailure(found.trial, this.#alone);
    const usual = new Set(this.#alone.sent.map(nameStatement));
    const isReaction = (one: Trial['sent'][number]): boolean =>
      one.footprint.kind === 'write' &&
      (!usual.has(nameStatement(one)) || before.some((other) => nameStatement(other) === nameStatement(one)));
    const before = sent.slice(0, sent.findIndex(({ isCued }) => isCued) + 1);
    if (sent.slice(before.length).some(isReaction)) this.#handled.add(identify(point));
    return found;
  }

  async #try(point: Point, fault?: Fault): Promise<Case> {
    const { stage, tally } = this.#context;
    const alone = [this.#alone];
    const plan = { order: [0], point, usual: alone, ...(fault && { fault }) };
    const trial = await runToPoint([this.#name], plan, {}, stage);
    if (fault !== undefined && trial.awaitsRedelivery) tally.noteUnawaited(this.#name, describeFault(fault));
    if (fault !== undefined && trial.hasLostWorker)
      tally.note(
        `A worker stopped polling after ${describeFault(fault)} in ${this.#name}, so it was restarted.`,
      );
    if (trial.hold === 'missed' && (point.isLate || fault === 'kill'))
      tally.note(
        `Untested: a kill or a step of a job of ${this.#name}, because its statement did not come again.`,
      );
    return { plan, care: {}, trial, orders: [], alone };
  }
}

const identify = (point: Point): string => `${nameStatement(point)} ${point.occurrence}`;
