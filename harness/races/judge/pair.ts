/**
 * Judges two requests that ran at once. Each table is judged by itself, so that a known race in one table excuses
 * nothing in another. The tables that are right by themselves must then fit one outcome together, and the responses
 * must fit it too (responses.ts).
 */
import type { Anomaly } from '../../history/external/races.ts';
import { isOk, listStatements } from '../observation/observation.ts';
import { type Mismatch, filterTable, isSameTable, measureDistance, nameTable } from '../observation/state.ts';
import { type Cause, findFailedTable, listCauses, nameCause } from './cause.ts';
import { type Comparison, compareWithOutcomes } from './comparison.ts';
import { type Evidence, type JudgedAnomaly, groupContestedFirst, hasSerialOutcome } from './evidence.ts';
import { HANDLE_CONFLICT, ONE_TRANSACTION, suggestRemedy } from './remedies.ts';
import { judgeErrors, judgeSuccesses } from './responses.ts';
import { describeMismatch, describeOldValue, describeOutcome, describePair, showData } from './show.ts';
import { findDecision } from './stale-read.ts';

/** A table may have several races of these kinds, each in rows or columns of its own. */
const SEPARATE = new Set<Cause['kind']>(['lost update', 'duplicate row']);

const fits = ({ mismatches }: Comparison): boolean => mismatches.length === 0;

/** The first anomaly is the likeliest cause of the others. */
export function judgePair(evidence: Evidence): JudgedAnomaly[] {
  const comparisons = compareWithOutcomes(evidence);
  const isDataRight = comparisons.some(fits);
  const withoutLoser = isDataRight ? undefined : findOutcomeWithoutLoser(evidence, comparisons);
  if (withoutLoser !== undefined) return reportPartialCommit(evidence, withoutLoser, 'failure');

  const tables = comparisons.map(({ mismatches }) => new Set(mismatches.map(nameTable)));
  const wrongTables = tables.reduce((common, ofOutcome) => common.intersection(ofOutcome));
  const rest = comparisons.map((comparison) => keepTables(comparison, (table) => !wrongTables.has(table)));
  const anomalies = isDataRight ? [] : reportWrongData(evidence, comparisons, wrongTables);
  if (!rest.some(fits)) {
    // A cause that lies in no wrong table is already about the rest.
    const restTables = new Set(rest.flatMap(({ mismatches }) => mismatches.map(({ table }) => table)));
    const isRestReported =
      wrongTables.size === 0 || anomalies.some(({ table = '' }) => restTables.has(table));
    return [
      ...anomalies,
      ...(isRestReported ? [] : reportWrongData(evidence, rest, new Set())),
      ...judgeErrors(evidence),
    ];
  }

  const fitting = rest.filter(fits);
  const successes = evidence.trial.outcomes.flatMap((outcome, position) => (isOk(outcome) ? position : []));
  const explaining = fitting.filter(({ succeeded }) => successes.every((position) => succeeded[position]));
  const accepted = explaining.length > 0 ? explaining : fitting;
  const [closest] = accepted.toSorted((a, b) => a.excuses.size - b.excuses.size);
  for (const [table, rule] of closest.excuses) evidence.excuses.set(table, rule);
  if (explaining.length === 0) anomalies.push(...judgeSuccesses(evidence, closest.succeeded, anomalies));
  else if (isDataRight) anomalies.push(...reportWarned(evidence, explaining));
  return [...anomalies, ...judgeErrors(evidence)];
}

/** If one request has won, and only the race has turned the other request away: the data of the winner alone. */
function findOutcomeWithoutLoser(
  evidence: Evidence,
  comparisons: readonly Comparison[],
): Comparison | undefined {
  const losers = evidence.trial.outcomes.flatMap((outcome, position) => (isOk(outcome) ? [] : position));
  if (losers.length !== 1 || hasSerialOutcome(evidence, losers[0])) return undefined;
  return comparisons.find((comparison) => comparison.losers.includes(losers[0]));
}

function keepTables(comparison: Comparison, isKept: (table: string) => boolean): Comparison {
  return {
    ...comparison,
    mismatches: comparison.mismatches.filter((mismatch) => isKept(nameTable(mismatch))),
  };
}

/** The likeliest cause, and then each table that is wrong by itself. */
function reportWrongData(
  evidence: Evidence,
  comparisons: readonly Comparison[],
  wrongTables: ReadonlySet<string>,
): JudgedAnomaly[] {
  const [nearest] = comparisons
    .filter(({ expected }) => evidence.serialStates.includes(expected))
    .sort((a, b) => measureDistance(a.mismatches) - measureDistance(b.mismatches));
  const causes = listCauses(evidence, nearest.mismatches);
  const named = causes.slice(0, 1);
  for (const cause of causes.slice(1).filter(({ row }) => wrongTables.has(nameTable(row)))) {
    const ofTable = named.filter(({ row }) => isSameTable(row, cause.row));
    if (ofTable.length === 0 || isSeparateRace(cause, ofTable, nearest.mismatches)) named.push(cause);
  }
  // Releases have missed some orphans, and have named those races by the next cause. They have also seen false orphans.
  const isOrphan = ({ kind }: Cause): boolean => kind === 'orphaned row';
  const next = causes.find((cause) => !isOrphan(cause)) ?? named[0];
  const unnamed = causes.filter((cause) => !named.includes(cause));
  const formerly = [
    ...unnamed.filter((cause) => cause === next),
    ...unnamed.flatMap((cause) => cause.formerly?.filter(isOrphan) ?? []),
  ];
  named[0] = { ...named[0], formerly: [...(named[0].formerly ?? []), ...formerly] };
  const weigh = ({ isChecked, row }: Cause): number =>
    2 * Number(isChecked) + Number(evidence.profile.isRead(row));
  return named
    .sort((a, b) => weigh(b) - weigh(a))
    .map((cause, at) => {
      const table = nameTable(cause.row);
      const isFollower = at > 0 && wrongTables.has(table);
      return reportCause(
        evidence,
        isFollower ? keepTables(nearest, (name) => name === table) : nearest,
        cause,
      );
    });
}

/** Whether the cause has a difference of its own, in another row or column than the earlier causes in its table. */
function isSeparateRace(cause: Cause, earlier: readonly Cause[], mismatches: readonly Mismatch[]): boolean {
  if (!SEPARATE.has(cause.kind) || !mismatches.some(({ row }) => row === cause.row)) return false;
  const ofRow = earlier.filter(({ row }) => row.id === cause.row.id);
  return ofRow.every(({ column }) => column !== undefined && column !== cause.column);
}

function reportCause(evidence: Evidence, { expected, mismatches }: Comparison, cause: Cause): JudgedAnomaly {
  const { trial, found } = evidence;
  const ordered = groupContestedFirst(mismatches, evidence).flat();
  const shown =
    mismatches.find(({ row }) => row === cause.row) ?? filterTable(mismatches, cause.row).at(0) ?? ordered[0];
  const { did, instead, verb } = describeMismatch(shown, found, expected, cause.column);
  const decidedBy = findDecision(evidence, cause.row, cause.checked);
  const premise = trial.outcomes.every(isOk) ? describePremise(cause, shown) : '';
  return {
    severity: 'failure',
    ...nameCause(cause),
    sentence: `${describePair(trial)} ${premise}${did}; one after the other, they ${verb} ${instead}`,
    remedy: suggestRemedy(cause, decidedBy, evidence),
    ...showData([shown, ...ordered], expected, evidence),
    table: cause.row.table,
    formerNames: (cause.formerly ?? []).map(nameCause),
    decidedBy,
  };
}

/** The contested data may look right, and only what follows from it be wrong. It still begins the sentence. */
function describePremise({ row, column, checked }: Cause, shown: Mismatch): string {
  if (checked !== undefined) return `both acted on the same read of \`${checked.table}\`, and so `;
  return isSameTable(row, shown) ? '' : `both acted on ${describeOldValue(row, column)}, and so `;
}

/** The data is right if these writes are only bookkeeping, which is likely. */
function reportWarned(evidence: Evidence, explaining: readonly Comparison[]): JudgedAnomaly[] {
  if (explaining.some(({ warned }) => warned.length === 0)) return [];
  const comparison = explaining.find(({ losers }) => losers.length > 0) ?? explaining[0];
  const shown = { ...comparison, mismatches: comparison.warned };
  if (comparison.losers.length > 0) return reportPartialCommit(evidence, shown, 'warning');
  const cause = { kind: 'inconsistent data', row: shown.mismatches[0].row } as const;
  return [{ ...reportCause(evidence, shown, cause), severity: 'warning' }];
}

function reportPartialCommit(
  evidence: Evidence,
  comparison: Comparison,
  severity: Anomaly['severity'],
): Anomaly[] {
  const { trial, found, aloneStates } = evidence;
  const { expected, mismatches, losers } = comparison;
  const [loser] = losers;
  const outcome = `${trial.requests[loser]} ${describeOutcome(trial.outcomes[loser])}`;
  const failedAt = findFailedTable(listStatements(trial, loser), [...aloneStates[loser], ...found]);
  const nameFirst = ({ table }: Mismatch): string => (severity === 'failure' ? (failedAt ?? table) : table);
  const tables = groupContestedFirst(mismatches, evidence);
  return tables.map(([shown, ...further], at) => {
    const { did, instead, verb } = describeMismatch(shown, found, expected);
    const ofWinner = losers.length === 1 ? `; ${trial.requests[1 - loser]} alone ${verb}s ${instead}` : '';
    const origin = at === 0 ? nameFirst(shown) : shown.table;
    // In releases, the first table by its name has led.
    const formerOrigin = shown === mismatches[0] ? nameFirst(shown) : shown.table;
    return {
      severity,
      kind: 'partial commit',
      origin,
      sentence: `${describePair(trial)} ${did}, although ${outcome}${ofWinner}`,
      remedy: `${ONE_TRANSACTION} ${HANDLE_CONFLICT}`,
      ...showData(at === 0 ? tables.flat() : [shown, ...further], expected, evidence),
      formerNames: formerOrigin === origin ? [] : [{ kind: 'partial commit', origin: formerOrigin }],
    };
  });
}
