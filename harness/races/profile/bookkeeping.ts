/**
 * Bookkeeping is what a request writes whatever becomes of it, such as the count of a rate limiter or a line of an
 * access log. It tells nothing about who has won a race. No name of a table says what it is for, so this goes by when
 * a request writes there. judge/exemptions.ts says which differences in it are accepted.
 */
import { type Observation, hasSucceeded, listStatements } from '../observation/observation.ts';
import {
  type Mismatch,
  type Row,
  type State,
  expires,
  groupByTable,
  hasTable,
  isEntryOrCount,
  isInserted,
  listMismatches,
  listTables,
  nameTable,
  toMismatch,
} from '../observation/state.ts';
import { writes } from '../observation/statement.ts';
import type { ProfileData } from './data.ts';
import type { Noise } from './noise.ts';

/** Stands for rows that come or go, among the columns that are updated. */
const ROWS = '';

export class Bookkeeping {
  readonly #known: Set<string>;
  readonly #noise: Noise;

  constructor(data: ProfileData, noise: Noise) {
    this.#known = data.bookkeeping;
    this.#noise = noise;
  }

  /**
   * Learns what a request writes when it is turned away in a serial run.
   *
   * @param alone for a pair: each of its requests alone
   */
  learnRefusal(run: Observation, alone: readonly Observation[] = []): void {
    const refused = run.outcomes.findIndex(({ type }) => type === 'refused');
    if (refused < 0) return;
    const [found, ofOther = []] = this.#noise.mask([run, ...alone.filter((_, at) => at !== refused)]);
    const statements = listStatements(run, refused);
    for (const mismatches of groupByTable(listMismatches(found, ofOther)))
      if (statements.some((statement) => writes(statement, mismatches[0])))
        this.#add(run.requests[refused], mismatches);
  }

  /** Learns what a request still adds or counts after a broken connection has made it fail. */
  learnFailure(trial: Observation, alone: Observation): void {
    if (hasSucceeded(trial)) return;
    const brokenAt = trial.sent.findIndex(({ isAtBreakpoint }) => isAtBreakpoint);
    const [found, expected] = this.#noise.mask([trial, alone]);
    // A retry writes again where the request has written before.
    const writtenLater = listTables(expected).filter(
      (table) => trial.sent.findIndex((statement) => writes(statement, table)) > brokenAt,
    );
    const rows = found.filter((row) => hasTable(writtenLater, row));
    this.#add(trial.requests[0], listMismatches(rows, []).filter(isEntryOrCount));
  }

  /** Whether the difference lies in the bookkeeping of any of these requests. */
  covers(mismatch: Mismatch, requests: readonly string[]): boolean {
    const isKnown = (place: string): boolean =>
      requests.some((request) => this.#known.has(`${request}\n${place}`));
    return isExpiringCounter(mismatch.row) || listPlaces(mismatch).every(isKnown);
  }

  /** The state without the bookkeeping of these requests. */
  strip(state: State, requests: readonly string[]): State {
    return state.filter((row) => !this.covers(toMismatch(row), requests));
  }

  /** Whether the run has changed anything but noise and bookkeeping. */
  hasEffect(run: Observation): boolean {
    return this.#noise.findState(run).some((row) => !this.covers(toMismatch(row), run.requests));
  }

  #add(request: string, mismatches: readonly Mismatch[]): void {
    for (const place of mismatches.flatMap(listPlaces)) this.#known.add(`${request}\n${place}`);
  }
}

function listPlaces({ row, columns }: Mismatch): string[] {
  const isWholeRow = columns.length === 0 || isInserted(row);
  return (isWholeRow ? [ROWS] : columns).map((column) => `${nameTable(row)}\n${column}`);
}

/** A rate limiter counts in a key that expires. */
function isExpiringCounter(row: Row): boolean {
  return expires(row) && typeof row.after?.['value'] === 'number';
}
