/**
 * Bookkeeping is what a request writes whatever becomes of it, such as the count of a rate limiter or a line of an
 * access log. It tells nothing about who has won a race. No name of a table says what it is for, so this goes by when
 * a request writes there.
 */
import { getOrInsert } from '../../base/collections.ts';
import { ANY } from '../footprint.ts';
import {
  type Observation,
  type ObservedStatement,
  type Placed,
  isOk,
  listStatements,
  nameStatement,
} from '../observation.ts';
import type { Noise } from './noise.ts';
import {
  type InTable,
  type Mismatch,
  type Row,
  type State,
  expires,
  isSameTable,
  listMismatches,
  listTables,
  nameTable,
  pickRow,
  toMismatch,
} from './state.ts';
import { hasMask } from './variation.ts';

/** Stands for rows that come or go, among the columns that are updated. */
const ROWS = '';

export class Bookkeeping {
  readonly #noise: Noise;
  /** As request, service, table and column. */
  readonly #known = new Set<string>();

  constructor(noise: Noise) {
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
    const [found, other = []] = this.#noise.mask([run, ...alone.filter((_, at) => at !== refused)]);
    const own = listStatements(run, refused);
    for (const mismatches of Map.groupBy(listMismatches(found, other), nameTable).values())
      if (own.some((one) => writes(one, mismatches[0]))) this.#add(run.requests[refused], mismatches);
  }

  /** Learns what a request still adds or counts as usual after a broken connection has made it fail. */
  learnFailure(trial: Observation, alone: Observation): void {
    if (isOk(trial.outcomes[0])) return;
    const broken = trial.sent.findIndex(({ isCued }) => isCued);
    const [found, usual] = this.#noise.mask([trial, alone]);
    // A retry writes again where the request has written before.
    const later = listTables(usual).filter(
      (table) => trial.sent.findIndex((one) => writes(one, table)) > broken,
    );
    const rows = found.filter((row) => later.some((table) => isSameTable(row, table)));
    this.#add(trial.requests[0], listMismatches(rows, []).filter(isEntryOrCount));
  }

  /** Whether the difference lies in the bookkeeping of one of these requests. */
  covers(mismatch: Mismatch, requests: readonly string[]): boolean {
    const isKnown = (column: string): boolean =>
      requests.some((request) => this.#known.has(`${request}\n${nameTable(mismatch)}\n${column}`));
    return isCounter(pickRow(mismatch)) || listColumns(mismatch).every(isKnown);
  }

  /** The state without the bookkeeping of these requests. */
  strip(state: State, requests: readonly string[]): State {
    return state.filter((row) => !this.covers(toMismatch(row, undefined), requests));
  }

  /** Whether the run has changed anything but noise and bookkeeping. */
  hasEffect(run: Observation): boolean {
    return this.#noise.mask([run])[0].some((row) => this.strip([row], run.requests).length > 0);
  }

  #add(request: string, mismatches: readonly Mismatch[]): void {
    for (const mismatch of mismatches)
      for (const column of listColumns(mismatch))
        this.#known.add(`${request}\n${nameTable(mismatch)}\n${column}`);
  }
}

function listColumns(mismatch: Mismatch): readonly string[] {
  return mismatch.columns.length === 0 || pickRow(mismatch).before === null ? [ROWS] : mismatch.columns;
}

/** A rate limiter counts in a key that expires. */
function isCounter(row: Row): boolean {
  return expires(row) && typeof row.after?.['value'] === 'number';
}

/** Bookkeeping adds an entry, or counts one up. It uses nothing up, and moves no amount. */
export function isEntryOrCount({ found, expected, columns }: Mismatch): boolean {
  if (found?.after === undefined || found.after === null) return false;
  const { after, before, cells } = found;
  const usual = expected === undefined ? before : expected.after;
  return columns.every(
    (column) =>
      hasMask(cells.get(column) ?? '') || Number(after[column]) === Number(usual?.[column] ?? NaN) + 1,
  );
}

export function writes({ service, footprint }: Placed, place: InTable): boolean {
  return service === place.service && footprint.writes.includes(place.table);
}

/** Also through a function, a trigger or a script. */
export function mayWrite(statement: Placed, place: InTable): boolean {
  const { service, footprint } = statement;
  return writes(statement, place) || (service === place.service && footprint.mayWrite.includes(ANY));
}

export function reads({ service, footprint }: Placed, place: InTable): boolean {
  return service === place.service && footprint.reads.includes(place.table);
}

/**
 * Whether the requests write the table only before they have read any of the data that they go on to change, and never
 * read it. No decision of theirs is recorded there.
 *
 * @param changed a row of each table that they change
 */
export function isPrelude(place: InTable, trial: Observation, changed: readonly InTable[]): boolean {
  if (trial.sent.some((one) => reads(one, place)) || !trial.sent.some((one) => writes(one, place)))
    return false;
  return trial.requests.every((_, at) => {
    const own = listStatements(trial, at);
    const last = own.findLastIndex((one) => writes(one, place));
    return last < 0 || last < own.findIndex((one) => changed.some((other) => reads(one, other)));
  });
}

/**
 * The statements of a request that has lost a race: from its first read of the contested data to the one that has told
 * it so. What it writes before and afterwards, it would write for any other refusal too.
 *
 * @param alone the loser's statements when it runs alone
 * @param contested the tables that either request changes, except caches and those in which the loser has left data
 */
export function findContest(
  own: readonly ObservedStatement[],
  alone: readonly ObservedStatement[],
  contested: readonly InTable[],
): readonly ObservedStatement[] {
  const matches = matchStatements(own, alone);
  const isContested = (one: ObservedStatement): boolean => contested.some((table) => writes(one, table));
  // A reply that comes only after the request has left out its work has not stopped it.
  const sent = new Set(matches);
  const omitted = alone.findLastIndex((one) => !sent.has(one) && isContested(one));
  const earlier = new Set<ObservedStatement | undefined>(omitted < 0 ? alone : alone.slice(0, omitted));
  const lost =
    own.find((one, at) => one.footprint.hasFailed && matches[at]?.footprint.hasFailed !== true) ??
    own.find(
      (one, at) => one.footprint.hasMissed && matches[at]?.footprint.hasMissed === false && isContested(one),
    ) ??
    own.findLast(
      (one, at) => earlier.has(matches[at]) && matches[at]?.footprint.reply !== one.footprint.reply,
    );
  if (lost === undefined) return own;
  const { service, footprint } = lost;
  const tables = [
    ...contested,
    ...[...footprint.reads, ...footprint.writes].map((table) => ({ service, table })),
  ];
  const start = own.findIndex((one) => one === lost || tables.some((table) => reads(one, table)));
  return own.slice(start, own.indexOf(lost) + 1);
}

/** For each statement: the one of another run that has its template, and comes as often after others with it. */
export function matchStatements<One extends ObservedStatement>(
  own: readonly ObservedStatement[],
  others: readonly One[],
): (One | undefined)[] {
  const left = Map.groupBy(others.toReversed(), nameStatement);
  return own.map((one) => getOrInsert(left, nameStatement(one), () => []).pop());
}
