/**
 * Finds out whether the versions of registers can have an order that an isolation level allows. Reads tell which write
 * they saw, but not in which order the writes to one key took effect. The question is whether some order closes no
 * forbidden cycle. It is NP-complete (Biswas and Enea, "On the Complexity of Checking Transactional Consistency",
 * 2019).
 *
 * Real histories are easier. The caller guesses an order of the transactions, the likely order. In a valid history,
 * that guess is nearly correct, and its mistakes can be mended one by one. In an invalid history, a few transactions
 * contradict each other. So the search begins with the likely order, and looks only at versions that do not fit. At
 * first it also assumes that transactions far apart in the likely order keep that order, so each mistake stays local.
 * If that leads to a contradiction, or takes long, searches with weaker assumptions and with none take turns with it.
 *
 * The steps: join versions that must follow one another (`runs.ts`), order the starts and ends of all transactions
 * (`polygraph.ts`, `ordered-graph.ts`), choose which version came first where this is open (`search.ts`, `choices.ts`),
 * and explain a contradiction (`refutation.ts`).
 */
import { firstSliceMs, Turns, type Method } from '../../common/turns.ts';
import { Polygraph } from './polygraph.ts';
import type { VersionOrderProblem, VersionOrders } from './problem.ts';
import { explain, forkRefutation, knownCycle } from './refutation.ts';
import { findRuns, INITIAL, type Runs } from './runs.ts';
import { Search, type Outcome } from './search.ts';
import { TIMED_OUT } from '../../../harness/history/time-up.ts';

export * from './problem.ts';

/** Largest number of nodes and edges in the graph. They take about a gigabyte. */
export const SIZE_MAX = 2 ** 24;

/** For each attempt, how far apart two transactions may be in the likely order and still be swapped. */
const SLACKS = [128, 1024, 8192];
/** The most retries for each slack. A retry exempts the transactions that contradicted the assumed order. */
const EXEMPTIONS = 8;

/**
 * Prepares a search for version orders. Each call of the result continues it, and returns `unknown` once its slice has
 * run out. `remainingMs` limits the explanation of a contradiction.
 */
export function startOrderSearch(
  problem: VersionOrderProblem,
  remainingMs: () => number,
): (sliceMs: () => number) => VersionOrders {
  if (sizeOf(problem) > SIZE_MAX)
    return () => ({ valid: 'unknown', why: 'the history has too many reads and writes' });
  const runs = findRuns(problem);
  if ('before' in runs) return () => ({ valid: false, refutation: forkRefutation(problem, runs) });
  const polygraph = new Polygraph(problem, runs);
  const sorted = polygraph.sort();
  if (sorted < polygraph.graph.nodes)
    return () => ({ valid: false, refutation: knownCycle(polygraph, sorted) });
  let found: VersionOrders | undefined;
  const settle: Settle = (search, outcome) => {
    found = outcome.valid
      ? { valid: true, orders: ordersOf(problem, runs, search) }
      : { valid: false, refutation: explain(polygraph, outcome.pairs, remainingMs) };
  };
  const exempt = new Set<number>();
  const turns = new Turns();
  for (const assumed of [...SLACKS.map((slack) => ({ slack, exempt })), undefined])
    turns.add(
      firstSliceMs(sizeOf(problem)),
      attempt(() => new Polygraph(problem, runs, assumed), exempt, settle),
    );
  return (sliceMs) => {
    turns.run(sliceMs, () => found !== undefined);
    return (
      found ?? {
        valid: 'unknown',
        why: turns.areOver ? 'the search needs too much memory' : TIMED_OUT,
      }
    );
  };
}

type Settle = (search: Search, outcome: Exclude<Outcome, { readonly valid: 'unknown' }>) => void;

/** Searches under one assumption, with ever more exemptions, until the outcome does not depend on it. */
function attempt(build: () => Polygraph, exempt: Set<number>, settle: Settle): Method {
  let search: Search | undefined;
  let exemptions = 0;
  return (remainingMs) => {
    while (remainingMs() > 0) {
      if (search === undefined) {
        const polygraph = build();
        if (polygraph.sort() < polygraph.graph.nodes) return true;
        search = new Search(polygraph);
      }
      const outcome = search.run(remainingMs);
      if (outcome.valid === 'unknown') return remainingMs() > 0;
      if (outcome.valid || outcome.assumed.size === 0) {
        settle(search, outcome);
        return true;
      }
      for (const txn of outcome.assumed) exempt.add(txn);
      search = undefined;
      if (++exemptions > EXEMPTIONS) return true;
    }
    return false;
  };
}

function sizeOf({ nodes, from, keys }: VersionOrderProblem): number {
  return keys.reduce((sum, { writers }) => sum + writers.length, nodes + from.length);
}

/** The writers of each key, in the order of its runs. */
function ordersOf({ keys }: VersionOrderProblem, runs: Runs, search: Search): readonly Int32Array[] {
  return keys.map(({ writers }, key) => {
    const order = new Int32Array(writers.length);
    let count = 0;
    for (const run of search.orderOf(key)) {
      for (let place = runs.starts[run]; place < runs.starts[run + 1]; place++) {
        const version = runs.versions[place];
        if (version !== INITIAL) order[count++] = writers[version];
      }
    }
    return order;
  });
}
