/**
 * Chooses where to hold one request of a pair. Each hold costs a trial, so the serial runs are used to choose only
 * those that can give a new result. If both requests send `SELECT balance` and then `UPDATE wallet`, the only hold is
 * before the UPDATE, because a hold before the SELECT would be a serial run again.
 *
 * Two statements conflict if they may touch the same table, and at least one of them writes. A request is held:
 * - before each write and commit that conflicts with the other request;
 * - before a statement that locks a whole table;
 * - inside some statements outside a transaction, which means between the write and its automatic commit;
 * - before a read whose result the other request changes (changed-reads.ts).
 */
import { ANY } from '../../databases/footprint.ts';
import { otherPosition } from '../judge/evidence.ts';
import { type Breakpoint, type Observation, listStatements } from '../observation/observation.ts';
import { type TableRef, filterByTable, hasTable, listTables } from '../observation/state.ts';
import { type ObservedStatement, isClaim, isCommit, reads, tookEffect } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { listChangedReads } from './changed-reads.ts';
import { type Step, listSteps, tablesOverlap, toBreakpoints } from './steps.ts';

/**
 * An UPDATE that all requests send counts as incidental only if there are this many requests. With fewer, it may be
 * their actual purpose, and skipping its holds would save little time.
 */
const REQUESTS_FOR_INCIDENTAL_MIN = 6;

/** Where the steps of the held request conflict with the other request. */
interface Conflicts {
  /** The held request's conflicting writes and commits, without claims. */
  readonly writes: readonly Step[];
  /** The held request's steps from its first conflicting read or write on. Empty if there is no conflict. */
  readonly sinceFirst: readonly Step[];
  readonly otherWrites: readonly TableRef[];
}

export class HoldPlanner {
  readonly #profile: AppProfile;
  /** The templates of the UPDATEs that every request sends, such as the update of a token's time of last use. */
  readonly #incidentalUpdates: ReadonlySet<string>;

  /** @param aloneRuns for each request that will be paired: a run of that request by itself */
  constructor(profile: AppProfile, aloneRuns: readonly Observation[] = []) {
    this.#profile = profile;
    this.#incidentalUpdates =
      aloneRuns.length < REQUESTS_FOR_INCIDENTAL_MIN
        ? new Set()
        : aloneRuns.map(collectUpdateTemplates).reduce((a, b) => a.intersection(b));
  }

  /**
   * Returns the breakpoints at which to hold one request of a pair.
   *
   * @param serialRuns the run in which the held request was first, and then the run in which it was second. A request
   * that is paired with itself has only one run.
   */
  listHolds(serialRuns: readonly Observation[], heldPosition: number): Breakpoint[] {
    const steps = this.#listRacingSteps(serialRuns[0], heldPosition);
    const otherSteps = serialRuns.flatMap((run) => this.#listRacingSteps(run, otherPosition(heldPosition)));
    // The second copy of a request may be refused before it writes. In a race, it may do all that the first copy does.
    if (isPairedWithItself(serialRuns)) otherSteps.push(...steps);
    const conflicts = findConflicts(steps, otherSteps, this.#listIncidentalTables(serialRuns, steps));

    const heldBefore = selectWritesToHoldBefore(conflicts);
    // A hold inside a plain write is tried only if the request has no write before which it can be held.
    const autocommits = conflicts.writes.filter(canHoldInside);
    const heldInside = heldBefore.length === 0 ? autocommits : autocommits.filter(isConditionalWrite);
    const changedReads = listChangedReads({
      steps,
      sentAsSecond: listSentAsSecond(serialRuns, heldPosition),
      otherWrites: conflicts.otherWrites,
      changedTables: serialRuns.flatMap((run) => this.#listChangedTables(run)),
    });
    return [
      ...toBreakpoints([...heldBefore, ...selectTableLocks(conflicts)]),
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

  #listChangedTables(run: Observation): TableRef[] {
    return listTables(this.#profile.noise.findState(run));
  }

  /**
   * Returns the tables that every request updates, and in which only noise changes, as with `token.last_used_at`.
   * Writes there do not count as conflicts, or every pair would conflict. A time that only some requests set still
   * counts, because it may guard against repetition, as the time of the last daily reward does.
   */
  #listIncidentalTables(serialRuns: readonly Observation[], steps: readonly Step[]): TableRef[] {
    const hasEffect = (table: TableRef): boolean =>
      serialRuns.some((run) =>
        this.#profile.noise.hasEffect({ ...run, changes: filterByTable(run.changes, table) }),
      );
    const incidentalSteps = steps.filter(({ statement }) => this.#incidentalUpdates.has(statement.template));
    return incidentalSteps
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
      if (!queues.usesOnlyInternalData(statement)) return statement;
      const isOfWorker = statement.isJob || jobs.isUnrelated(run.requests[statement.by], statement);
      if (!isOfWorker) return statement;
      return { ...statement, footprint: { ...statement.footprint, mayRead: [], mayWrite: [] } };
    });
    return listSteps({ ...run, sent }, position, this.#profile);
  }
}

const isPairedWithItself = (serialRuns: readonly Observation[]): boolean => serialRuns.length === 1;

function collectUpdateTemplates({ sent }: Observation): Set<string> {
  return new Set(sent.filter(({ traits }) => traits.verb === 'update').map(({ template }) => template));
}

/** Returns the statements that the held request sends when the other request has run first. */
function listSentAsSecond(serialRuns: readonly Observation[], heldPosition: number): ObservedStatement[] {
  if (isPairedWithItself(serialRuns)) return listStatements(serialRuns[0], otherPosition(heldPosition));
  return listStatements(serialRuns[1], heldPosition);
}

function findConflicts(
  steps: readonly Step[],
  otherSteps: readonly Step[],
  ignoredTables: readonly TableRef[],
): Conflicts {
  const listWrites = (step: Step): TableRef[] =>
    step.writes.filter((table) => !hasTable(ignoredTables, table));
  const otherWrites = listTables(otherSteps.flatMap(listWrites));
  const otherUses = listTables([...otherSteps.flatMap((step) => step.reads), ...otherWrites]);
  const isConflictingWrite = (step: Step): boolean => tablesOverlap(listWrites(step), otherUses);
  const isConflictingRead = (step: Step): boolean => tablesOverlap(step.reads, otherWrites);
  const firstIndex = steps.findIndex((step) => isConflictingWrite(step) || isConflictingRead(step));
  return {
    writes: steps.filter((step) => isConflictingWrite(step) && !isClaim(step.statement)),
    sinceFirst: firstIndex < 0 ? [] : steps.slice(firstIndex),
    otherWrites,
  };
}

/**
 * A hold before the first conflict gives a serial run, so it is left out. Redis keys are an exception: an earlier read
 * of the key may be missing from the steps, because it was mistaken for a worker's poll.
 */
function selectWritesToHoldBefore({ writes, sinceFirst }: Conflicts): Step[] {
  return writes.filter((step) => step !== sinceFirst.at(0) || step.statement.dataKind === 'key');
}

/** A table lock also blocks the other request's reads, so the request must be held before it takes the lock. */
function selectTableLocks({ sinceFirst }: Conflicts): Step[] {
  return sinceFirst.slice(1).filter(({ statement }) => statement.traits.verb === 'lock');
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
