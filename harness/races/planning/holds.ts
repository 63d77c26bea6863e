/**
 * Chooses where to pause one request of a pair while the other request runs. Each such *hold* costs a run of the pair
 * (search/pair.ts), so the planner uses the pair's *serial runs*, in which the requests ran one after the other, to
 * choose only the holds that can give a new result.
 *
 * Two statements *conflict* if they may touch the same table, and at least one of them writes. A request is held:
 * - before each write and commit that conflicts with the other request;
 * - before a statement that locks a whole table;
 * - *inside* some statements outside a transaction, which means between the write and its automatic commit;
 * - before a read whose result the other request changes.
 *
 * For example, if both requests send `SELECT balance` and then `UPDATE wallet`, the only hold is before the UPDATE. A
 * hold before the SELECT would let the other request run entirely first, which is just a serial run again.
 */
import { ANY } from '../../databases/footprint.ts';
import { type Breakpoint, type Observation, listStatements } from '../observation/observation.ts';
import { type TableRef, filterByTable, hasTable, listTables } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isClaim,
  isCommit,
  isRead,
  matchStatements,
  reads,
  tookEffect,
} from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Step, listSteps, tablesOverlap, toBreakpoints } from './steps.ts';

/**
 * An UPDATE that all requests send counts as routine only if there are this many requests. With fewer requests, the
 * UPDATE may be their actual purpose, and skipping its holds would save little time.
 */
const REQUESTS_FOR_ROUTINE_MIN = 6;

export class HoldPlanner {
  readonly #profile: AppProfile;
  /** The templates of the UPDATEs that every request sends, such as the update of a token's time of last use. */
  readonly #routineUpdates: ReadonlySet<string>;

  /** @param aloneRuns for each request that will be paired: a run of that request by itself */
  constructor(profile: AppProfile, aloneRuns: readonly Observation[] = []) {
    this.#profile = profile;
    this.#routineUpdates =
      aloneRuns.length < REQUESTS_FOR_ROUTINE_MIN
        ? new Set()
        : aloneRuns.map(collectUpdateTemplates).reduce((a, b) => a.intersection(b));
  }

  /**
   * Returns the breakpoints at which to hold one request of a pair.
   *
   * @param serialRuns the run in which the held request was first, and then the run in which it was second. A request
   * that is paired with itself has only one run.
   * @param heldPosition the index of the held request in the pair, 0 or 1
   */
  listHolds(serialRuns: readonly Observation[], heldPosition: number): Breakpoint[] {
    const steps = this.#listRacingSteps(serialRuns[0], heldPosition);
    const otherSteps = serialRuns.flatMap((run) => this.#listRacingSteps(run, 1 - heldPosition));
    // The second copy of a request may be refused before it writes. In a race, it may do all that the first copy does.
    if (serialRuns.length === 1) otherSteps.push(...steps);

    const routineTables = this.#listRoutineTables(serialRuns, steps);
    const listWrites = (step: Step): TableRef[] =>
      step.writes.filter((table) => !hasTable(routineTables, table));
    const otherWrites = listTables(otherSteps.flatMap(listWrites));
    const otherUses = listTables([...otherSteps.flatMap((step) => step.reads), ...otherWrites]);
    const isConflictingWrite = (step: Step): boolean => tablesOverlap(listWrites(step), otherUses);
    const firstConflictIndex = steps.findIndex(
      (step) => isConflictingWrite(step) || tablesOverlap(step.reads, otherWrites),
    );
    const conflictingWrites = steps.filter((step) => isConflictingWrite(step) && !isClaim(step.statement));

    // A hold before the first conflict gives a serial run. Redis keys are an exception: an earlier read of the key may
    // be missing from the steps, because it was mistaken for a worker's poll.
    const heldBefore = conflictingWrites.filter(
      (step) => step !== steps[firstConflictIndex] || step.statement.dataKind === 'key',
    );
    // A hold inside a plain write is tried only if the request has no write before which it can be held.
    const autocommits = conflictingWrites.filter(canHoldInside);
    const heldInside = heldBefore.length === 0 ? autocommits : autocommits.filter(isConditionalWrite);
    // A table lock also blocks the other request's reads, so a hold after the lock would give a serial run.
    const afterFirstConflict = firstConflictIndex < 0 ? [] : steps.slice(firstConflictIndex + 1);
    const tableLocks = afterFirstConflict.filter(({ statement }) => statement.traits.verb === 'lock');
    const changedReads = this.#listChangedReads(serialRuns, heldPosition, steps, otherWrites);
    return [
      ...toBreakpoints([...heldBefore, ...tableLocks]),
      ...toBreakpoints(heldInside, { isInside: true }),
      ...toBreakpoints(changedReads),
    ];
  }

  /** Takes a run of each of two requests by itself. Returns whether either request reads what the other changes. */
  sharesData([first, second]: readonly Observation[]): boolean {
    const readsChanges = (reader: Observation, writer: Observation): boolean => {
      const changedTables = this.#listChangedTables(writer);
      return reader.sent.some((statement) => changedTables.some((table) => reads(statement, table)));
    };
    return readsChanges(first, second) || readsChanges(second, first);
  }

  /** Returns the held request's reads that get another result if the other request has run first. */
  #listChangedReads(
    serialRuns: readonly Observation[],
    heldPosition: number,
    steps: readonly Step[],
    otherWrites: readonly TableRef[],
  ): Step[] {
    const changedTables = serialRuns.flatMap((run) => this.#listChangedTables(run));
    const changedByOther = changedTables.filter((table) => tablesOverlap([table], otherWrites));
    const sentAsSecond =
      serialRuns.length === 1
        ? listStatements(serialRuns[0], 1 - heldPosition)
        : listStatements(serialRuns[1], heldPosition);
    const counterparts = matchStatements(
      steps.map(({ statement }) => statement),
      sentAsSecond,
    );
    const hasOtherResult = (step: Step, index: number): boolean =>
      tablesOverlap(step.reads, changedByOther) && !hasSameReply(step.statement, counterparts[index]);
    // A hold gives a serial run unless the request has already used data that the other request changes.
    const firstSharedIndex = steps.findIndex(
      (step, index) => tablesOverlap(step.writes, otherWrites) || hasOtherResult(step, index),
    );
    if (firstSharedIndex < 0) return [];

    const lastWriteIndex = steps.findLastIndex(({ writes }) => writes.length > 0);
    const tablesOfSkippedReads: TableRef[] = [];
    return steps.filter((step, index) => {
      const { statement } = step;
      if (index <= firstSharedIndex || !isRead(statement)) return false;
      if (isClaim(statement) || !hasOtherResult(step, index)) return false;
      const counterpart = counterparts[index];
      // A read after the last write cannot affect the data, so it counts only if a row appears or disappears.
      if (counterpart !== undefined)
        return index < lastWriteIndex || summarizeReply(counterpart) !== summarizeReply(statement);
      // The request skips this read when it runs second. Of such reads, the first of each table is enough.
      const newTables = step.reads.filter((table) => !hasTable(tablesOfSkippedReads, table));
      tablesOfSkippedReads.push(...newTables);
      return newTables.length > 0;
    });
  }

  /** Returns the tables in which the run has changed more than noise (generated ids, current times and the like). */
  #listChangedTables(run: Observation): TableRef[] {
    return listTables(this.#profile.noise.findState(run));
  }

  /**
   * Returns the tables that every request updates, and in which only noise changes, as with `token.last_used_at`.
   * Writes there do not count as conflicts, or every pair would conflict. A time that only some requests set still
   * counts, because it may guard against repetition, as the time of the last daily reward does.
   */
  #listRoutineTables(serialRuns: readonly Observation[], steps: readonly Step[]): TableRef[] {
    const hasEffect = (table: TableRef): boolean =>
      serialRuns.some((run) =>
        this.#profile.noise.hasEffect({ ...run, changes: filterByTable(run.changes, table) }),
      );
    const routineSteps = steps.filter(({ statement }) => this.#routineUpdates.has(statement.template));
    return routineSteps
      .flatMap(({ writes }) => writes)
      .filter((written) => written.table !== ANY && !hasEffect(written));
  }

  /**
   * Like `listSteps`, but the statements with which workers manage a job queue touch no table, so they cause no holds.
   * Races between the workers of one queue are tested with a single request instead (search/single.ts).
   */
  #listRacingSteps(run: Observation, position: number): Step[] {
    const { queues, jobs } = this.#profile;
    const sent = run.sent.map((statement) => {
      if (!queues.owns(statement)) return statement;
      const isOfWorker = statement.isJob || jobs.isUnrelated(run.requests[statement.by], statement);
      if (!isOfWorker) return statement;
      return { ...statement, footprint: { ...statement.footprint, mayRead: [], mayWrite: [] } };
    });
    return listSteps({ ...run, sent }, position, this.#profile);
  }
}

function collectUpdateTemplates({ sent }: Observation): Set<string> {
  return new Set(sent.filter(({ traits }) => traits.verb === 'update').map(({ template }) => template));
}

/** Returns the number of rows for SQL, and the shortened reply for Redis or a mock, which have no rows. */
function summarizeReply({ dataKind, reply, outcome }: ObservedStatement): number | string | undefined {
  return dataKind === 'row' ? reply.rows : outcome;
}

/** Whether the step is an SQL write outside a transaction. Only SQL servers give a connection a `backend` id. */
function canHoldInside({ statement }: Step): boolean {
  if (statement.continues || isCommit(statement)) return false;
  return statement.backend !== undefined && tookEffect(statement);
}

/** Whether the write may depend on what it reads itself, as `INSERT … WHERE NOT EXISTS` or a function does. */
function isConditionalWrite({ statement: { footprint } }: Step): boolean {
  return footprint.isConditional || footprint.mayWrite.includes(ANY);
}
