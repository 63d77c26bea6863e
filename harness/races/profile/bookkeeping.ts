/**
 * Learns which of a request's writes are bookkeeping. A table's name does not tell its purpose, so bookkeeping is:
 *
 * - what a request writes even when it is refused (`learnRefusal`);
 * - what a request adds or counts after a broken connection has made it fail (`learnFailure`);
 * - any number in a Redis key that has an expiry.
 */
import { type Observation, hasSucceeded, listStatements } from '../observation/observation.ts';
import {
  type TableRef,
  type Mismatch,
  type Row,
  type State,
  isExpiringKey,
  groupByTable,
  hasTable,
  isInsertOrIncrement,
  isInserted,
  isMissingWrite,
  listMismatches,
  listTables,
  toTableKey,
  toMismatch,
} from '../observation/state.ts';
import { writes } from '../observation/statement.ts';
import type { ProfileData } from './data.ts';
import type { Noise } from './noise.ts';

/** Takes the place of a column's name if the bookkeeping inserts or deletes whole rows. */
const WHOLE_ROW = '';

export class Bookkeeping {
  /** The columns that are known to be bookkeeping, by `toBookkeepingKey`. */
  readonly #knownColumns: Set<string>;
  readonly #optionalTables: Set<string>;
  readonly #noise: Noise;

  constructor(data: ProfileData, noise: Noise) {
    this.#knownColumns = data.bookkeeping;
    this.#optionalTables = data.optionalTables;
    this.#noise = noise;
  }

  /**
   * Learns what a request writes when it is refused, in a run without overlap or faults. Does nothing if no request of
   * the run was refused.
   *
   * @param aloneRuns if the run has two requests: a run of each request by itself, in the order of `run.requests`
   */
  learnRefusal(run: Observation, aloneRuns: readonly Observation[] = []): void {
    const refusedIndex = run.outcomes.findIndex(({ type }) => type === 'refused');
    if (refusedIndex < 0) return;
    const otherRun = aloneRuns.find((_, index) => index !== refusedIndex);
    const state = this.#noise.findState(run);
    const stateOfOtherRequest = otherRun === undefined ? [] : this.#noise.findState(otherRun, run.requests);
    const refusedStatements = listStatements(run, refusedIndex);
    // What the other request does not explain is due to the refused request, if that has written to the table.
    for (const mismatches of groupByTable(listMismatches(state, stateOfOtherRequest))) {
      const [table] = mismatches;
      if (refusedStatements.some((statement) => writes(statement, table)))
        this.#remember(run.requests[refusedIndex], mismatches);
    }
  }

  /**
   * Learns what a request still adds or counts after a broken connection has made it fail.
   *
   * @param brokenRun a run of one request, in which a connection was broken
   * @param aloneRun a run of the same request without a fault
   */
  learnFailure(brokenRun: Observation, aloneRun: Observation): void {
    if (hasSucceeded(brokenRun)) return;
    const breakIndex = brokenRun.sent.findIndex(({ isAtBreakpoint }) => isAtBreakpoint);
    const [brokenState, normalState] = this.#noise.mask([brokenRun, aloneRun]);
    // Only a table's first write counts. A later write after the break may be a retry of the request's real work.
    const isFirstWrittenAfterBreak = (table: TableRef): boolean =>
      brokenRun.sent.findIndex((statement) => writes(statement, table)) > breakIndex;
    const tables = listTables(normalState).filter(isFirstWrittenAfterBreak);
    const rows = brokenState.filter((row) => hasTable(tables, row));
    // A comparison with the empty state gives a mismatch for each row, with the columns that were written.
    this.#remember(brokenRun.requests[0], listMismatches(rows, []).filter(isInsertOrIncrement));
  }

  /**
   * Learns which writes a request treats as optional: it goes on without them, but not without some other write. A
   * request that ignores the errors of all its writes has nothing optional, because its own work is among those writes.
   *
   * @param brokenRuns the runs of one request with a broken connection, one for each write
   */
  learnOptionalWrites(brokenRuns: readonly Observation[], aloneRun: Observation): void {
    const normalState = this.#noise.findState(aloneRun);
    const lostWrites = brokenRuns
      .filter(hasSucceeded)
      .flatMap((run) => listMismatches(this.#noise.findState(run), normalState).filter(isMissingWrite));
    const insistsOnWrite = this.strip(normalState, aloneRun.requests).some(
      (row) => !isExpiringKey(row) && !hasTable(lostWrites, row),
    );
    if (insistsOnWrite) for (const write of lostWrites) this.#optionalTables.add(toTableKey(write));
  }

  isOptional(table: TableRef): boolean {
    return this.#optionalTables.has(toTableKey(table));
  }

  /** Whether the mismatch lies entirely in the bookkeeping of these requests. */
  covers(mismatch: Mismatch, requests: readonly string[]): boolean {
    const isKnown = (column: string): boolean =>
      requests.some((request) => this.#knownColumns.has(toBookkeepingKey(request, mismatch.row, column)));
    return isExpiringCounter(mismatch.row) || listColumns(mismatch).every(isKnown);
  }

  strip(state: State, requests: readonly string[]): State {
    return state.filter((row) => !this.covers(toMismatch(row), requests));
  }

  /** Whether the run has changed anything but bookkeeping and noise, such as timestamps. */
  hasEffect(run: Observation): boolean {
    return this.#noise.findState(run).some((row) => !this.covers(toMismatch(row), run.requests));
  }

  #remember(request: string, mismatches: readonly Mismatch[]): void {
    for (const mismatch of mismatches)
      for (const column of listColumns(mismatch))
        this.#knownColumns.add(toBookkeepingKey(request, mismatch.row, column));
  }
}

function toBookkeepingKey(request: string, table: TableRef, column: string): string {
  return `${request}\n${toTableKey(table)}\n${column}`;
}

function listColumns({ row, columns }: Mismatch): readonly string[] {
  const isWholeRow = columns.length === 0 || isInserted(row);
  return isWholeRow ? [WHOLE_ROW] : columns;
}

/** Whether the row is a Redis key with a number and an expiry, which is how rate limiters count. */
function isExpiringCounter(row: Row): boolean {
  return isExpiringKey(row) && typeof row.after?.['value'] === 'number';
}
