/**
 * Compares the data that two overlapping requests have left with each allowed result, and gathers the facts that the
 * rules in exemptions.ts need to excuse a difference.
 */
import { listStatements } from '../observation/observation.ts';
import {
  type Mismatch,
  isExpiringKey,
  groupByTable,
  isInsertOrIncrement,
  listMismatches,
  listTables,
  toTableKey,
} from '../observation/state.ts';
import { type ObservedStatement, writes } from '../observation/statement.ts';
import { type AllowedResult, listAllowedResults } from './allowed-results.ts';
import { isWrittenBeforeReads } from './conditions.ts';
import type { Evidence } from './evidence.ts';
import { Excuses, findExemption } from './exemptions.ts';
import { listLosingStatements } from './losing-statements.ts';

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

/** Sorts the differences from one allowed result into mismatches, warnings and excused differences. */
function applyPairRules(
  raw: RawComparison,
  rawComparisons: readonly RawComparison[],
  evidence: Evidence,
): Comparison {
  const { trial, profile, trialState } = evidence;
  const { result, excuses, differences } = raw;
  const changedTables = listTables(trialState).filter((table) => !isExpiringKey(table));
  const { sentByLosers, sentWhileLosing } = collectStatementsOfLosers(raw, evidence);

  const mismatches: Mismatch[] = [];
  const warnings: Mismatch[] = [];
  for (const tableDifferences of groupByTable(differences)) {
    const [table] = tableDifferences;
    const writesTable = (statement: ObservedStatement): boolean => writes(statement, table);
    const isWrittenByLoser = sentByLosers.some(writesTable);
    const isWrittenOutsideConflict = isWrittenByLoser && !sentWhileLosing.some(writesTable);
    const tableFacts = {
      isWrittenByLoser,
      fitsOtherResult: rawComparisons.some(({ differingTables }) => !differingTables.has(toTableKey(table))),
      looksLikeLogOfLoser: isWrittenOutsideConflict && tableDifferences.every(isInsertOrIncrement),
      isWrittenBeforeAnyRead: isWrittenBeforeReads(table, trial, changedTables),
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

/** `sentWhileLosing` is the part of `sentByLosers` from a loser's read of the contested data to its rejection. */
function collectStatementsOfLosers(
  { result: { losers }, differingTables }: RawComparison,
  { trial, alone, aloneStates }: Evidence,
): Record<'sentByLosers' | 'sentWhileLosing', ObservedStatement[]> {
  // The contested tables are those that a request changes alone. Caches are left out, and so are the tables that differ
  // from this result, because the loser's write to those was not rejected.
  const contestedTables = aloneStates
    .flatMap(listTables)
    .filter((table) => !isExpiringKey(table) && !differingTables.has(toTableKey(table)));
  return {
    sentByLosers: losers.flatMap((position) => listStatements(trial, position)),
    sentWhileLosing: losers.flatMap((position) =>
      listLosingStatements(listStatements(trial, position), alone[position].sent, contestedTables),
    ),
  };
}
