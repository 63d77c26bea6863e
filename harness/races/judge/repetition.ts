/**
 * Checks that the serial runs are a sound baseline: equal runs must differ in nothing but noise, and the masks must not
 * hide the data that the requests race for. Otherwise the verdict of the search is unknown.
 */
import type { Experiment, Observation } from '../observation/observation.ts';
import {
  type State,
  findRow,
  hasTable,
  isSameState,
  listMismatches,
  listTables,
} from '../observation/state.ts';
import { isNoOp, writes } from '../observation/statement.ts';
import { UNKNOWN } from '../observation/words.ts';
import type { AppProfile } from '../profile/profile.ts';
import { describeMismatch } from './describe-mismatch.ts';
import { describeOutcome, toSingleLine } from './show.ts';

/**
 * Says how runs of the same requests in the same order differ beyond their noise, as in "it left 1 row in `payment`,
 * and then none". Returns undefined if all runs have the same outcomes and the same data.
 */
export function describeDifference(runs: readonly Observation[], { noise }: AppProfile): string | undefined {
  const [firstRun, ...laterRuns] = runs;
  for (const laterRun of laterRuns) {
    const position = firstRun.outcomes.findIndex(({ type }, index) => type !== laterRun.outcomes[index].type);
    if (position < 0) continue;
    const firstOutcome = describeOutcome(firstRun.outcomes[position]);
    const laterOutcome = describeOutcome(laterRun.outcomes[position]);
    return toSingleLine(`${firstRun.requests[position]} ${firstOutcome}, and then ${laterOutcome}`);
  }
  const [firstState, ...laterStates] = noise.mask(runs);
  const differingState = laterStates.find((state) => !isSameState(firstState, state));
  if (differingState === undefined) return undefined;
  const [mismatch] = listMismatches(firstState, differingState);
  const { did, instead } = describeMismatch(mismatch, firstState, differingState);
  return toSingleLine(`it ${did}, and then ${instead}`);
}

/**
 * Returns a column (`table.column`) or a table that both requests of a pair write, and whose values are not compared.
 * A race for that data would go unseen. Returns undefined if there is no such data.
 */
export function findMaskedConflict(
  { orders, alone }: Pick<Experiment, 'orders' | 'alone'>,
  profile: AppProfile,
): string | undefined {
  // `mask` applies the noise of its first run to all runs. A run of the pair goes first only to supply that noise.
  const [, firstState, secondState] = profile.noise.mask([orders[0], ...alone]);
  const column = findIncomparableColumn(firstState, secondState);
  if (column !== undefined) return column;
  const firstTables = listTablesHiddenByTimer(alone[0], firstState, profile);
  const secondTables = listTablesHiddenByTimer(alone[1], secondState, profile);
  return firstTables.find((table) => secondTables.includes(table));
}

/** Finds a cell that both states have, and whose value cannot be compared in one of them, such as a random PIN. */
function findIncomparableColumn(firstState: State, secondState: State): string | undefined {
  // The mask `UNKNOWN` replaces an amount or a name that differs between equal runs, but may matter.
  for (const row of firstState)
    for (const [column, secondValue] of findRow(secondState, row)?.cells ?? []) {
      const firstValue = row.cells.get(column);
      if (firstValue === undefined) continue;
      if (firstValue.includes(UNKNOWN) || secondValue.includes(UNKNOWN)) return `${row.table}.${column}`;
    }
  return undefined;
}

/**
 * Data that changes while no request runs, such as a heartbeat, is attributed to a timer and is not compared. This
 * lists the tables that the request writes itself, but in which all its changes are hidden for that reason.
 *
 * @param state the changes of the run that are compared
 */
function listTablesHiddenByTimer(run: Observation, state: State, { ignored, queues }: AppProfile): string[] {
  const statements = run.sent.filter(
    (statement) => !isNoOp(statement) && !queues.usesOnlyInternalData(statement),
  );
  return listTables(run.changes)
    .filter((table) => ignored.hasTimer(table) && !ignored.isIgnored(table.table))
    .filter((table) => statements.some((statement) => writes(statement, table)) && !hasTable(state, table))
    .map(({ table }) => table);
}
