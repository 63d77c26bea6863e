/**
 * Judges two requests that ran at once. Each table is judged by itself, so that a known race in one excuses nothing in
 * another. The tables that are right by themselves must then fit one outcome together, and the responses must fit it
 * too (responses.ts).
 */
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, type SerialRuns, isOk, listStatements } from '../observation.ts';
import {
  type Cause,
  type Evidence,
  HANDLE_CONFLICT,
  ONE_TRANSACTION,
  findFailedTable,
  listCauses,
  nameCause,
  suggestRemedy,
} from './cause.ts';
import { type Comparison, type Knowledge, compareWithSerial, isUsual } from './comparison.ts';
import { judgeErrors, judgeSuccesses } from './responses.ts';
import { describeMismatch, describeOutcome, describePair, locate, showRows, toLines } from './show.ts';
import { type Mismatch, isSameTable, measureDistance, nameTable, pickRow } from './state.ts';

/** A table may have several races of these kinds, each in rows or columns of its own. */
const SEPARATE = new Set<Cause['kind']>(['lost update', 'duplicate row']);

/** The first anomaly is the likeliest cause of the others. */
export function judgeSchedule(trial: Observation, runs: SerialRuns, knowledge: Knowledge): Anomaly[] {
  const { evidence, comparisons } = compareWithSerial(trial, runs, knowledge);
  const isRight = comparisons.some(({ mismatches }) => mismatches.length === 0);
  const winner = trial.outcomes.findIndex(isOk);
  const hasLoser = winner >= 0 && !isOk(trial.outcomes[1 - winner]) && !isUsual(evidence, 1 - winner);
  const lost = hasLoser ? comparisons.find(({ losers }) => losers.includes(1 - winner)) : undefined;
  if (!isRight && lost !== undefined) return toLines(reportPartialCommit(evidence, lost, 'failure'));

  const tables = comparisons.map(({ mismatches }) => new Set(mismatches.map(nameTable)));
  const wrong = new Set([...tables[0]].filter((table) => tables.every((each) => each.has(table))));
  const rest = comparisons.map((one) => keepTables(one, (table) => !wrong.has(table)));
  const fitting = rest.filter(({ mismatches }) => mismatches.length === 0);
  const anomalies = isRight ? [] : reportWrongData(evidence, comparisons, wrong);
  // A cause that lies in no wrong table is already about the rest.
  if (fitting.length === 0 && wrong.size > 0 && !anomalies.some(({ table }) => isAmong(rest, table)))
    anomalies.push(...reportWrongData(evidence, rest, new Set()));

  const explaining = fitting.filter(({ succeeded }) =>
    trial.outcomes.every((one, at) => !isOk(one) || succeeded[at]),
  );
  if (fitting.length > 0 && explaining.length === 0) {
    const [found, ...alone] = [evidence.found, ...evidence.alone].map((state) => {
      const own = knowledge.bookkeeping.strip(state, trial.requests);
      // If there is nothing else, a counter is the data under test.
      return (own.length > 0 ? own : state).filter(
        (row) => !anomalies.some(({ table }) => table === row.table),
      );
    });
    anomalies.push(...judgeSuccesses({ ...evidence, found, alone }, anomalies.length > 0));
  }
  if (isRight && explaining.length > 0 && explaining.every(({ doubtful }) => doubtful.length > 0))
    anomalies.push(...reportDoubtful(evidence, explaining));
  return toLines([...anomalies, ...judgeErrors(evidence)]);
}

function isAmong(comparisons: readonly Comparison[], table: string | undefined): boolean {
  return comparisons.some(({ mismatches }) => mismatches.some((one) => one.table === table));
}

function keepTables(comparison: Comparison, isKept: (table: string) => boolean): Comparison {
  return { ...comparison, mismatches: comparison.mismatches.filter((one) => isKept(nameTable(one))) };
}

/** Among the serial orders. */
function findNearest(evidence: Evidence, comparisons: readonly Comparison[]): Comparison {
  return comparisons
    .filter(({ expected }) => evidence.serial.includes(expected))
    .toSorted((a, b) => measureDistance(a.mismatches) - measureDistance(b.mismatches))[0];
}

/** The likeliest cause, and then each table that is wrong by itself. */
function reportWrongData(
  evidence: Evidence,
  comparisons: readonly Comparison[],
  wrong: ReadonlySet<string>,
): Anomaly[] {
  const nearest = findNearest(evidence, comparisons);
  const causes = listCauses(evidence, nearest.mismatches);
  const named = causes.slice(0, 1);
  for (const cause of causes.slice(1).filter(({ row }) => wrong.has(nameTable(row)))) {
    const earlier = named.filter(({ row }) => isSameTable(row, cause.row));
    const isOwn = nearest.mismatches.some((one) => pickRow(one) === cause.row);
    const isElsewhere = ({ row, column }: Cause): boolean =>
      row.id !== cause.row.id || (column !== undefined && column !== cause.column);
    if (earlier.length === 0 || (isOwn && SEPARATE.has(cause.kind) && earlier.every(isElsewhere)))
      named.push(cause);
  }
  // Releases have missed some orphans, and have named those races by the next cause.
  const next = causes.find(({ kind }) => kind !== 'orphaned row');
  if (next !== undefined && !named.includes(next))
    named[0] = { ...named[0], formerly: [...(named[0].formerly ?? []), next] };
  named.sort((a, b) => Number(b.isChecked) - Number(a.isChecked));
  return named.map((cause, at) =>
    reportCause(
      evidence,
      at === 0 || !wrong.has(nameTable(cause.row)) ? nearest : keepTable(nearest, cause),
      cause,
    ),
  );
}

function keepTable(comparison: Comparison, { row }: Cause): Comparison {
  return keepTables(comparison, (table) => table === nameTable(row));
}

function reportCause(
  { trial, found }: Evidence,
  { expected, mismatches }: Comparison,
  cause: Cause,
): Anomaly {
  const shown =
    mismatches.find((each) => pickRow(each) === cause.row) ??
    mismatches.find((each) => isSameTable(each, cause.row)) ??
    mismatches[0];
  const { did, instead, verb } = describeMismatch(shown, found, expected, cause.column);
  const formerNames = (cause.formerly ?? []).map(nameCause);
  return {
    severity: 'failure',
    ...nameCause(cause),
    sentence: `${describePair(trial)} ${did}; one after the other, they ${verb} ${instead}`,
    remedy: suggestRemedy(cause),
    rows: showRows([shown, ...mismatches], found, expected),
    ...locate(shown),
    table: cause.row.table,
    ...(formerNames.length > 0 && { formerNames }),
  };
}

/** The data is right if these writes are only bookkeeping, which is likely. */
function reportDoubtful(evidence: Evidence, explaining: readonly Comparison[]): Anomaly[] {
  const comparison = explaining.find(({ losers }) => losers.length > 0) ?? explaining[0];
  const shown = { ...comparison, mismatches: comparison.doubtful };
  if (comparison.losers.length > 0) return reportPartialCommit(evidence, shown, 'warning');
  const cause = { kind: 'inconsistent data', row: pickRow(shown.mismatches[0]) } as const;
  return [{ ...reportCause(evidence, shown, cause), severity: 'warning' }];
}

function reportPartialCommit(
  evidence: Evidence,
  comparison: Comparison,
  severity: Anomaly['severity'],
): Anomaly[] {
  const { trial, found, alone } = evidence;
  const { expected, mismatches, losers } = comparison;
  const [loser] = losers;
  const outcome = `${trial.requests[loser]} ${describeOutcome(trial.outcomes[loser])}`;
  const failedAt = findFailedTable(listStatements(trial, loser), [...alone[loser], ...found]);
  const report = (own: readonly Mismatch[], at: number): Anomaly => {
    const { did, instead, verb } = describeMismatch(own[0], found, expected);
    const usual = losers.length === 1 ? `; ${trial.requests[1 - loser]} alone ${verb}s ${instead}` : '';
    return {
      severity,
      kind: 'partial commit',
      origin: (at === 0 && severity === 'failure' ? failedAt : undefined) ?? own[0].table,
      sentence: `${describePair(trial)} ${did}, although ${outcome}${usual}`,
      remedy: `${ONE_TRANSACTION} ${HANDLE_CONFLICT}`,
      rows: showRows(at === 0 ? mismatches : own, found, expected),
      ...locate(own[0]),
    };
  };
  return [...Map.groupBy(mismatches, nameTable).values()].map(report);
}
