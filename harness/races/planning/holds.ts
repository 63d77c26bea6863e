/**
 * Where a request of a pair is held: before each write and commit that conflicts with the other request, and before
 * each read whose result the other request changes. Statements conflict if they may touch one table, and at least one
 * of them writes (databases/footprint.ts).
 */
import { ANY } from '../../databases/footprint.ts';
import { type Breakpoint, type Observation, listStatements } from '../observation/observation.ts';
import { listTables } from '../observation/state.ts';
import {
  hasSameReply,
  isClaim,
  isCommit,
  isRead,
  matchStatements,
  reads,
  tookEffect,
} from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Step, listSteps, meansAnyTable, overlap, qualify, toBreakpoints } from './steps.ts';

/** With fewer requests, an update that they all send may be their business, and pruning saves little. */
const COMMON_MIN = 6;

export class HoldPlanner {
  readonly #profile: AppProfile;
  /** The templates of the updates that every request sends. */
  readonly #commonUpdates: ReadonlySet<string>;

  /** @param alone a run of each request of the starting state */
  constructor(profile: AppProfile, alone: readonly Observation[] = []) {
    const updates = alone.map(
      ({ sent }) =>
        new Set(sent.flatMap(({ traits, template }) => (traits.verb === 'update' ? template : []))),
    );
    this.#profile = profile;
    this.#commonUpdates =
      updates.length < COMMON_MIN ? new Set() : updates.reduce((a, b) => a.intersection(b));
  }

  /** @param orders the serial runs of a pair; the first run begins with the request at the position `held` */
  listHolds(orders: readonly Observation[], held: number): Breakpoint[] {
    const steps = this.#listRacingSteps(orders[0], held);
    // A request with itself has one order, in which the repetition may be refused before it writes.
    const ofOther = [
      ...orders.flatMap((run) => this.#listRacingSteps(run, 1 - held)),
      ...(orders.length === 1 ? steps : []),
    ];
    const touched = this.#listTouched(orders, steps);
    const keep = (tables: readonly string[]): string[] => tables.filter((table) => !touched.has(table));
    const otherWrites = keep([...new Set(ofOther.flatMap((step) => step.writes))]);
    const otherUses = [...new Set(ofOther.flatMap((step) => step.reads)), ...otherWrites];
    const writesShared = (step: Step): boolean => overlap(keep(step.writes), otherUses);
    const firstConflict = steps.findIndex((step) => writesShared(step) || overlap(step.reads, otherWrites));
    const writing = steps.filter(writesShared).filter(({ statement }) => !isClaim(statement));
    // A hold before the first conflict is a serial order. But an earlier read of a key may have been taken for a poll.
    const heldBefore = writing.filter(
      (step) => step !== steps[firstConflict] || step.statement.dataKind === 'key',
    );
    const autocommits = writing.filter(isAutocommit);
    const heldInside = heldBefore.length === 0 ? autocommits : autocommits.filter(decides);
    // The lock of a whole table also stops the reads of the other request, so a later hold would be a serial order.
    const locks = steps
      .slice(firstConflict < 0 ? Infinity : firstConflict + 1)
      .filter(({ statement }) => statement.traits.verb === 'lock');
    const changedReads = this.#listChangedReads(orders, held, steps, otherWrites);
    return [
      ...toBreakpoints([...heldBefore, ...locks]),
      ...toBreakpoints(heldInside, true),
      ...toBreakpoints(changedReads),
    ];
  }

  /** Whether one of two requests, as they run alone, changes a table that the other request reads. */
  sharesData(alone: readonly Observation[]): boolean {
    const changed = alone.map((run) => listTables(this.#profile.noise.findState(run)));
    return alone.some(({ sent }, at) =>
      sent.some((statement) => changed[1 - at].some((table) => reads(statement, table))),
    );
  }

  /**
   * The reads that get another result when the other request has run first. Of those that the request does not get as
   * far as then, the first of each table stands for all. After its last write, only a row that comes or goes counts.
   */
  #listChangedReads(
    orders: readonly Observation[],
    held: number,
    steps: readonly Step[],
    otherWrites: string[],
  ): Step[] {
    const changed = new Set(
      orders.flatMap((run) => listTables(this.#profile.noise.findState(run)).map(qualify)),
    );
    const tables = [...changed].filter((table) => overlap([table], otherWrites));
    const statements = steps.map(({ statement }) => statement);
    const asSecond = matchStatements(
      statements,
      orders.length === 1 ? listStatements(orders[0], 1 - held) : listStatements(orders[1], held),
    );
    const readsChanged = (step: Step, at: number): boolean =>
      overlap(step.reads, tables) && !hasSameReply(step.statement, asSecond[at]);
    // Until the request has met the data of the other request, a hold is a serial order.
    const firstMeeting = steps.findIndex(
      (step, at) => overlap(step.writes, otherWrites) || readsChanged(step, at),
    );
    if (firstMeeting < 0) return [];
    const lastWrite = steps.findLastIndex(({ writes }) => writes.length > 0);
    const unreached = new Set<string>();
    return steps.filter((step, at) => {
      const { statement } = step;
      if (at <= firstMeeting || !isRead(statement)) return false;
      if (isClaim(statement) || !readsChanged(step, at)) return false;
      const other = asSecond[at];
      if (other !== undefined) return at < lastWrite || summarize(other) !== summarize(statement);
      const { size } = unreached;
      for (const table of step.reads) unreached.add(table);
      return unreached.size > size;
    });
  }

  /**
   * Tables that every request updates without effect, such as a token's last use. All pairs would conflict there. A
   * time that only some requests set may be a guard, as that of the last reward is.
   */
  #listTouched(orders: readonly Observation[], steps: readonly Step[]): Set<string> {
    const hasEffect = (table: string): boolean =>
      orders.some((run) =>
        this.#profile.noise.hasEffect({
          ...run,
          changes: run.changes.filter((change) => qualify(change) === table),
        }),
      );
    const tables = steps.flatMap(({ statement, writes }) =>
      this.#commonUpdates.has(statement.template) ? writes : [],
    );
    return new Set(tables.filter((table) => !meansAnyTable(table) && !hasEffect(table)));
  }

  /** How workers share a queue is tested with a single request (search/single.ts). */
  #listRacingSteps(run: Observation, position: number): Step[] {
    const { queues, jobs } = this.#profile;
    const sent = run.sent.map((statement) => {
      if (!queues.owns(statement)) return statement;
      const isOfWorker = statement.isJob || jobs.isUnrelated(run.requests[statement.by], statement);
      return isOfWorker
        ? { ...statement, footprint: { ...statement.footprint, mayRead: [], mayWrite: [] } }
        : statement;
    });
    return listSteps({ ...run, sent }, position, this.#profile);
  }
}

/** The number of rows. A key or a call has no rows, so its short reply counts. */
function summarize({ dataKind, reply, outcome }: Step['statement']): unknown {
  return dataKind === 'row' ? reply.rows : outcome;
}

/** Only a backend can be held between a write and its own commit. */
function isAutocommit({ statement }: Step): boolean {
  if (statement.continues || isCommit(statement)) return false;
  return statement.backend !== undefined && tookEffect(statement);
}

/** Whether the write depends on what it reads itself. */
function decides({ statement: { footprint } }: Step): boolean {
  return footprint.isConditional || footprint.mayWrite.includes(ANY);
}
