/** Finds a value that both requests of a pair write and that noise masks. A race over it would go unseen. */
import { type Observation, type SerialRuns, listStatements } from '../observation.ts';
import { writes } from './bookkeeping.ts';
import type { Noise } from './noise.ts';
import { type State, findRow, listTables, nameTable } from './state.ts';
import { UNKNOWN } from './variation.ts';

/** The column or table that both requests write, and that cannot be compared. */
export function findMaskedContest({ orders, alone }: SerialRuns, noise: Noise): string | undefined {
  const [, ...states] = noise.mask([orders[0], ...alone]);
  for (const row of states[0])
    for (const [column, text] of findRow(states[1], row)?.cells ?? [])
      if (row.cells.has(column) && `${text}${row.cells.get(column)}`.includes(UNKNOWN))
        return `${row.table}.${column}`;
  const [first, second] = alone.map((run, at) => listTakenForTimer(run, states[at], noise));
  return first.find((table) => second.includes(table));
}

/** The tables that the request has changed only where a timer does. */
function listTakenForTimer(run: Observation, state: State, { ignored, queues }: Noise): string[] {
  const seen = new Set(state.map(nameTable));
  const own = listStatements(run, 0).filter((one) => !one.footprint.hasMissed && queues?.owns(one) !== true);
  return listTables(run.changes)
    .filter(
      (change) => ignored.hasTimer(change) && !ignored.hasTable(change.table) && !seen.has(nameTable(change)),
    )
    .flatMap((change) => (own.some((one) => writes(one, change)) ? change.table : []));
}
