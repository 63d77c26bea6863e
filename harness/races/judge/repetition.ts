/** Judges whether serial runs are fit to be compared with: they must repeat, and noise must not hide a conflict. */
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
import { describeMismatch, describeOutcome, toLine } from './show.ts';

/** How equal runs differ beyond their noise, as a clause: "it left 1 row in `payment`, and then none". */
export function describeDifference(runs: readonly Observation[], { noise }: AppProfile): string | undefined {
  const [first, ...others] = runs;
  for (const again of others) {
    const position = first.outcomes.findIndex(({ type }, at) => type !== again.outcomes[at].type);
    if (position < 0) continue;
    const [once, then] = [first, again].map(({ outcomes }) => describeOutcome(outcomes[position]));
    return toLine(`${first.requests[position]} ${once}, and then ${then}`);
  }
  const [found, ...later] = noise.mask(runs);
  const expected = later.find((state) => !isSameState(found, state));
  if (expected === undefined) return undefined;
  const { did, instead } = describeMismatch(listMismatches(found, expected)[0], found, expected);
  return toLine(`it ${did}, and then ${instead}`);
}

/** The column or table that both requests of a pair write, and that noise masks. A race over it would go unseen. */
export function findMaskedConflict(
  { orders, alone }: Pick<Experiment, 'orders' | 'alone'>,
  profile: AppProfile,
): string | undefined {
  const [, ...states] = profile.noise.mask([orders[0], ...alone]);
  for (const row of states[0])
    for (const [column, text] of findRow(states[1], row)?.cells ?? [])
      if (row.cells.has(column) && `${text}${row.cells.get(column)}`.includes(UNKNOWN))
        return `${row.table}.${column}`;
  const [first, second] = alone.map((run, at) => listTakenForTimer(run, states[at], profile));
  return first.find((table) => second.includes(table));
}

/** The tables that the request has changed only where a timer does. */
function listTakenForTimer(run: Observation, state: State, { ignored, queues }: AppProfile): string[] {
  const timed = listTables(run.changes).filter(
    (table) => ignored.hasTimer(table) && !ignored.hasTable(table.table),
  );
  const statements = run.sent.filter((statement) => !isNoOp(statement) && !queues.owns(statement));
  const written = timed.filter((table) => statements.some((statement) => writes(statement, table)));
  return written.filter((table) => !hasTable(state, table)).map(({ table }) => table);
}
