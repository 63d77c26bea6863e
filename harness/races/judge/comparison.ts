/**
 * Holds the data of a trial against each outcome that two requests may have: a serial order, one request without the
 * other if that one was turned away, or nothing at all. It sets aside the differences that are no fault of a race.
 */
import { messageTemplate } from '../../history/failure-name.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import { type Observation, type SerialRuns, isOk, listStatements } from '../observation.ts';
import { type Bookkeeping, findContest, isEntryOrCount, isPrelude, writes } from './bookkeeping.ts';
import type { Evidence } from './cause.ts';
import type { Noise } from './noise.ts';
import {
  type Mismatch,
  type Row,
  type State,
  expires,
  findRow,
  isRedisKey,
  listMismatches,
  listTables,
  nameTable,
  pickRow,
} from './state.ts';

export interface Knowledge {
  readonly noise: Noise;
  readonly bookkeeping: Bookkeeping;
}

export interface Comparison {
  readonly expected: State;
  /** Which requests succeed in leaving that data. */
  readonly succeeded: readonly boolean[];
  /** The positions of the requests that have no part in it. */
  readonly losers: readonly number[];
  readonly mismatches: readonly Mismatch[];
  /** Further differences, which only the order of the statements shows to be bookkeeping. */
  readonly doubtful: readonly Mismatch[];
}

export function compareWithSerial(
  trial: Observation,
  runs: SerialRuns,
  { noise, bookkeeping }: Knowledge,
): { evidence: Evidence; comparisons: Comparison[] } {
  const [found, first, second, ...serial] = noise.mask([trial, ...runs.alone, ...runs.orders]);
  const evidence = { trial, orders: runs.orders, found, serial, alone: [first, second] };
  const outcomes = listOutcomes(evidence, runs).map((outcome) => ({
    ...outcome,
    all: listMismatches(found, outcome.expected).filter((one) => !isEmptyCache(one, serial)),
  }));
  const differing = outcomes.map(({ all }) => new Set(all.map(nameTable)));
  const changed = listTables(found).filter((row) => !expires(row));

  const comparisons = outcomes.map(({ all, ...outcome }, index): Comparison => {
    const contests = outcome.losers.map((at) => {
      const contested = evidence.alone
        .flatMap(listTables)
        .filter((one) => !expires(one) && !differing[index].has(nameTable(one)));
      const own = listStatements(trial, at);
      return { own, contest: findContest(own, listStatements(runs.alone[at], 0), contested) };
    });
    const sorted = [...Map.groupBy(all, nameTable)].map(([table, own]) => {
      // Bookkeeping may come in another order than the rest, but a lost count is a race of its own.
      const fitsAnother = differing.some((tables) => !tables.has(table));
      const writers = contests.filter((loser) => loser.own.some((one) => writes(one, own[0])));
      const isKnown = (one: Mismatch): boolean =>
        (fitsAnother || writers.length > 0 || isOtherEntry(one)) && bookkeeping.covers(one, trial.requests);
      const isDoubtful =
        writers.length > 0
          ? own.every(isEntryOrCount) &&
            !writers.some(({ contest }) => contest.some((one) => writes(one, own[0])))
          : fitsAnother && isPrelude(own[0], trial, changed);
      return { left: own.filter((one) => !isKnown(one)), isDoubtful };
    });
    return {
      ...outcome,
      mismatches: sorted.flatMap(({ left, isDoubtful }) => (isDoubtful ? [] : left)),
      doubtful: sorted.flatMap(({ left, isDoubtful }) => (isDoubtful ? left : [])),
    };
  });
  return { evidence, comparisons };
}

function listOutcomes(evidence: Evidence, runs: SerialRuns): Omit<Comparison, 'mismatches' | 'doubtful'>[] {
  const { requests, outcomes } = evidence.trial;
  const all = evidence.serial.flatMap((expected, at) => {
    const succeeded = runs.orders[at].outcomes.map(isOk);
    const mirrored = requests[0] === requests[1] ? [succeeded.toReversed()] : [];
    return [succeeded, ...mirrored].map((each) => ({ expected, succeeded: each, losers: [] as number[] }));
  });
  if (!outcomes.some(isOk)) {
    const losers = [0, 1].filter((at) => !isUsual(evidence, at));
    all.push({ expected: [], succeeded: [false, false], losers });
  }
  for (const [at, expected] of evidence.alone.entries()) {
    // Two wrong passwords must count two attempts. A request that only the race has turned away need not count one.
    if (isOk(outcomes[1 - at]) || (!isOk(outcomes[at]) && isUsual(evidence, 1 - at))) continue;
    const succeeded = [false, false].with(at, isOk(runs.alone[at].outcomes[0]));
    all.push({ expected, succeeded, losers: [1 - at] });
  }
  return all;
}

/** Whether the request fails in a serial order too, or is refused there for the same reason. */
export function isUsual(evidence: Evidence, at: number): boolean {
  const summarize = ({ type, message = '' }: RequestOutcome): string =>
    type === 'refused' ? `${type} ${messageTemplate(message)}` : type;
  return listSerialOutcomes(evidence, at).some(
    (one) => summarize(one) === summarize(evidence.trial.outcomes[at]),
  );
}

export function listSerialOutcomes({ trial, orders }: Evidence, at: number): RequestOutcome[] {
  return orders.flatMap(({ outcomes }) =>
    outcomes.filter((_, each) => trial.requests[each] === trial.requests[at]),
  );
}

/** A cache may always be empty. A key is a cache if it expires, or if a serial order does without it. */
export function isEmptyCache(mismatch: Mismatch, serial: readonly State[]): boolean {
  const row = pickRow(mismatch);
  const isLeft = (own: Row | undefined): boolean => (own === undefined ? row.before : own.after) !== null;
  if (!isRedisKey(row) || isLeft(mismatch.found)) return false;
  return expires(row) || (row.id !== undefined && serial.some((state) => !isLeft(findRow(state, row))));
}

/** A log tells how each request has ended, so its new rows differ when the outcomes do. */
function isOtherEntry({ found, expected }: Mismatch): boolean {
  return found !== undefined && expected !== undefined && found.id === undefined;
}
