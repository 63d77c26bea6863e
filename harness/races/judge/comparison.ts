/**
 * Compares the data that two overlapping requests have left (the *trial*) with each result that would be correct.
 * pair.ts draws the verdict from these comparisons. A correct application may leave:
 *
 * - the data of a *serial order*, in which the requests run one after the other;
 * - the data of one request alone, if the other request (the *loser*) was refused or has failed;
 * - no change at all, if neither request has succeeded.
 */
import { isOk, listStatements } from '../observation/observation.ts';
import {
  type Mismatch,
  type State,
  isExpiringKey,
  groupByTable,
  isInsertOrIncrement,
  listMismatches,
  listTables,
  toTableKey,
} from '../observation/state.ts';
import { type ObservedStatement, writes } from '../observation/statement.ts';
import { isWrittenBeforeReads } from './conditions.ts';
import { type Evidence, hasSerialOutcome, otherPosition } from './evidence.ts';
import { Excuses, findExemption } from './exemptions.ts';
import { listLosingStatements } from './losing-statements.ts';

/** A result that a correct application may leave. A *position* is the index of a request in `trial.requests`. */
interface AllowedResult {
  readonly expected: State;
  /** For each position: whether that request succeeds in this result. */
  readonly succeeded: readonly boolean[];
  /** The positions of the requests that must have left no data, if the trial is to match this result. */
  readonly losers: readonly number[];
}

export interface Comparison extends AllowedResult {
  /** The differences from `expected` that no rule in exemptions.ts covers. If there are none, the data is right. */
  readonly mismatches: readonly Mismatch[];
  /** The differences that a rule turns into a warning. */
  readonly warnings: readonly Mismatch[];
  /** The rules that have let the remaining differences pass. */
  readonly excuses: Excuses;
}

/** A comparison before the rules for pairs are applied. Those rules need the differences from all results. */
interface RawComparison {
  readonly result: AllowedResult;
  readonly excuses: Excuses;
  readonly differences: readonly Mismatch[];
  /** The tables of the differences, as `toTableKey` names them. */
  readonly differingTables: ReadonlySet<string>;
}

export function compareWithAllowedResults(evidence: Evidence): Comparison[] {
  const { trialState, serialStates } = evidence;
  const rawComparisons = listAllowedResults(evidence).map((result): RawComparison => {
    const excuses = new Excuses();
    const differences = listMismatches(trialState, result.expected).filter(
      (mismatch) => !excuses.tryExcuse(mismatch.table, 'cache', { mismatch, serialStates }),
    );
    return { result, excuses, differences, differingTables: new Set(differences.map(toTableKey)) };
  });
  return rawComparisons.map((raw) => applyPairRules(raw, rawComparisons, evidence));
}

/** Returns the comparison with only the mismatches of some tables. `isKept` gets the name that `toTableKey` gives. */
export function filterTables(comparison: Comparison, isKept: (table: string) => boolean): Comparison {
  return {
    ...comparison,
    mismatches: comparison.mismatches.filter((mismatch) => isKept(toTableKey(mismatch))),
  };
}

function listAllowedResults(evidence: Evidence): AllowedResult[] {
  const { trial, serialRuns, serialStates, alone, aloneStates } = evidence;
  const results: AllowedResult[] = [];
  for (const [index, expected] of serialStates.entries()) {
    const succeeded = serialRuns[index].outcomes.map(isOk);
    results.push({ expected, succeeded, losers: [] });
    // Two copies of one request run in only one serial order, which stands for both orders.
    if (trial.requests[0] === trial.requests[1])
      results.push({ expected, succeeded: succeeded.toReversed(), losers: [] });
  }

  const hasSucceeded = trial.outcomes.map(isOk);
  const isRejectedOnlyInRace = (position: number): boolean => !hasSerialOutcome(evidence, position);
  if (!hasSucceeded.includes(true))
    results.push({ expected: [], succeeded: [false, false], losers: [0, 1].filter(isRejectedOnlyInRace) });

  for (const [position, expected] of aloneStates.entries()) {
    const loser = otherPosition(position);
    if (hasSucceeded[loser]) continue;
    // Two logins with wrong passwords are refused in a serial order too, and must count as two attempts. Only a
    // request that is rejected because of the race may leave nothing beside another refusal.
    if (!hasSucceeded[position] && !isRejectedOnlyInRace(loser)) continue;
    const succeeded = [false, false].with(position, isOk(alone[position].outcomes[0]));
    results.push({ expected, succeeded, losers: [loser] });
  }
  return results;
}

/** Sorts the differences from one allowed result into mismatches, warnings and excused differences. */
function applyPairRules(
  { result, excuses, differences, differingTables }: RawComparison,
  rawComparisons: readonly RawComparison[],
  { trial, profile, trialState, alone, aloneStates }: Evidence,
): Comparison {
  const changedTables = listTables(trialState).filter((table) => !isExpiringKey(table));
  const contestedTables = aloneStates
    .flatMap(listTables)
    .filter((table) => !isExpiringKey(table) && !differingTables.has(toTableKey(table)));
  const loserStatements = result.losers.flatMap((position) => listStatements(trial, position));
  const losingStatements = result.losers.flatMap((position) =>
    listLosingStatements(listStatements(trial, position), alone[position].sent, contestedTables),
  );

  const mismatches: Mismatch[] = [];
  const warnings: Mismatch[] = [];
  for (const tableDifferences of groupByTable(differences)) {
    const [table] = tableDifferences;
    const writesTable = (statement: ObservedStatement): boolean => writes(statement, table);
    const isWrittenByLoser = loserStatements.some(writesTable);
    const isWrittenWhileLosing = losingStatements.some(writesTable);
    const tableFacts = {
      isWrittenByLoser,
      fitsOtherResult: rawComparisons.some((raw) => !raw.differingTables.has(toTableKey(table))),
      isEntryOfLoser:
        isWrittenByLoser && !isWrittenWhileLosing && tableDifferences.every(isInsertOrIncrement),
      precedesReads: isWrittenBeforeReads(table, trial, changedTables),
    };
    for (const mismatch of tableDifferences) {
      const rule = findExemption('pair', { mismatch, trial, profile, ...tableFacts });
      if (rule === undefined) mismatches.push(mismatch);
      else if (rule.verdict === 'warning') warnings.push(mismatch);
      else excuses.set(mismatch.table, rule);
    }
  }
  return { ...result, excuses, mismatches, warnings };
}
