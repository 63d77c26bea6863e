/** The trials of one request: beside its own jobs, with connections that break, and with a process that is killed. */
import type { Case } from './findings.ts';
import { type Fault, describeFault, isOk, nameStatement } from './observation.ts';
import { type PairContext, judge, runToPoint } from './pair.ts';
import type { Point } from './points.ts';
import type { Trial } from './stage.ts';

const COUNTS = { hold: 'jobSchedules', break: 'breaks', lose: 'lostReplies', kill: 'kills' } as const;

export class SingleSearch {
  readonly #alone: Trial;
  readonly #name: string;
  readonly #context: PairContext;
  readonly #effects: readonly Point[];
  /** The points after whose broken connection the request has written more, as to retry or to compensate. */
  readonly #handled = new Set<string>();
  /** By point: what the request has done after a reset. */
  readonly #reactions = new Map<string, string>();

  /** @param alone a run in which the request has succeeded */
  constructor(alone: Trial, context: PairContext) {
    this.#alone = alone;
    [this.#name] = alone.requests;
    this.#context = context;
    this.#effects = context.points.listEffects(alone);
  }

  async raceOwnJobs(): Promise<void> {
    const job = this.#context.stage.jobs.find(this.#name);
    if (job === undefined) return;
    // A worker can only find a job that some effect has given it. A timer needs none.
    for (const point of this.#effects.slice(job.polls.length === 0 ? 0 : 1))
      if (!point.isClaim) await this.#judge(this.#count(await this.#try(point)));
  }

  async breakConnections(): Promise<void> {
    const cases: Case[] = [];
    for (const point of this.#context.points.listBreaks(this.#alone))
      cases.push(this.#count(await this.#break(point)));
    for (const found of cases) await this.#judge(found);
  }

  /**
   * A client may retry only after RST, or only after FIN, but it cannot tell a break from a lost reply. So each of the
   * two faults has one ending, and gets the other too if the request reacts differently to them.
   */
  async loseReplies(): Promise<void> {
    for (const point of this.#effects) {
      const found = this.#count(await this.#try({ ...point, resets: false }, 'lose'));
      await this.#judge(found);
      if (point.isClaim || this.#reactions.get(identify(point)) === describeReaction(found.trial)) continue;
      await this.#judge(await this.#break(point, false));
      await this.#judge(await this.#try({ ...point, resets: true }, 'lose'));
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
    await this.#judge(this.#count(await this.#try(point, 'kill')));
  }

  #count(found: Case): Case {
    if (found.trial.hold === 'reached') this.#context.tally.counts[COUNTS[found.plan.fault ?? 'hold']]++;
    return found;
  }

  async #judge(found: Case): Promise<void> {
    const { points, findings } = this.#context;
    const { point, fault } = found.plan;
    // A write whose loss the request accepts may be bookkeeping. It shows that by still coming after a failure.
    if (fault === 'break' && point !== undefined && isOk(found.trial.outcomes[0]) && findings.isNew(found))
      for (const read of points.listReadsBefore(this.#alone, point))
        if (!read.isLate) await this.#break(read, point.resets);
    await judge(found, this.#context);
  }

  async #break(point: Point, resets = true): Promise<Case> {
    const found = await this.#try({ ...point, resets }, 'break');
    const { hold, sent } = found.trial;
    if (hold !== 'reached') return found;
    if (resets) this.#reactions.set(identify(point), describeReaction(found.trial));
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

/** The outcome, and the writes after the fault. Whether a job follows depends on the data, and not on the error. */
function describeReaction({ sent, outcomes }: Trial): string {
  const later = sent.slice(sent.findIndex(({ isCued }) => isCued) + 1);
  const job = later.findIndex(({ role }) => role === 'claim');
  const writes = later.filter(({ footprint }, at) => footprint.kind === 'write' && (job < 0 || at < job));
  return [outcomes[0].type, ...writes.map(nameStatement)].join('\n');
}
