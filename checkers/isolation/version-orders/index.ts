/**
 * Finds out whether the versions of registers can have an order that an isolation level allows. Reads tell which write
 * they saw, but not in which order the writes to one key took effect. The question is whether some order closes no
 * forbidden cycle. It is NP-complete (Biswas and Enea, "On the Complexity of Checking Transactional Consistency",
 * 2019).
 *
 * Real histories are easier. The caller guesses an order of the transactions, the likely order. In a valid history,
 * that guess is nearly correct, and its mistakes can be fixed one by one. In an invalid history, a few transactions
 * contradict each other. So the search begins with the likely order, and looks only at versions that do not fit. At
 * first it also assumes that transactions far apart in the likely order keep that order, so each mistake stays local.
 * If that leads to a contradiction, or takes long, searches with weaker assumptions and with none take turns with it.
 */
import { firstSliceMs, Turns, type Method } from '../../common/turns.ts';
import { Polygraph } from './polygraph.ts';
import type { VersionOrderProblem, VersionOrders } from './problem.ts';
import { refutePairs, refuteFork, findKnownCycle } from './refutation.ts';
import { findRuns, INITIAL, type Runs } from './runs.ts';
import { Search, type Outcome } from './search.ts';
import { TIMED_OUT } from '../../../harness/history/time-up.ts';

export * from './problem.ts';

/** Largest number of nodes and edges in the graph. They take about a gigabyte. */
export const SIZE_MAX = 2 ** 24;

/** For each attempt, how far apart two transactions may be in the likely order and still be swapped. */
const SLACKS = [128, 1024, 8192];
/** The most retries for each slack. A retry exempts the transactions that contradicted the assumed order. */
const RETRIES_MAX = 8;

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
  if ('kind' in runs) return () => ({ valid: false, refutation: refuteFork(problem, runs) });
  const polygraph = new Polygraph(problem, runs);
  const sorted = polygraph.sort();
  if (sorted < polygraph.graph.nodes)
    return () => ({ valid: false, refutation: findKnownCycle(polygraph, sorted) });
  let found: VersionOrders | undefined;
  const recordOutcome: RecordOutcome = (search, outcome) => {
    found = outcome.valid
      ? { valid: true, orders: ordersOf(problem, runs, search) }
      : { valid: false, refutation: refutePairs(polygraph, outcome.pairs, remainingMs) };
  };
  const exempt = new Set<number>();
  const turns = new Turns();
  // One attempt for each slack, and a last one that assumes nothing.
  for (const assumed of [...SLACKS.map((slack) => ({ slack, exempt })), undefined])
    turns.add(
      firstSliceMs(sizeOf(problem)),
      createAttempt(() => new Polygraph(problem, runs, assumed), exempt, recordOutcome),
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

type RecordOutcome = (search: Search, outcome: Exclude<Outcome, { readonly valid: 'unknown' }>) => void;

/**
 * Searches under one assumed order. After a contradiction that depends on it, the search starts again with those
 * transactions exempt. The result returns true once this attempt is over, with or without an outcome.
 */
function createAttempt(build: () => Polygraph, exempt: Set<number>, recordOutcome: RecordOutcome): Method {
  let search: Search | undefined;
  let retries = 0;
  return (remainingMs) => {
    while (remainingMs() > 0) {
      if (search === undefined) {
        const polygraph = build();
        if (polygraph.sort() < polygraph.graph.nodes) return true;
        search = new Search(polygraph);
      }
      const outcome = search.run(remainingMs);
      // `unknown` with time left means that the search has run out of memory.
      if (outcome.valid === 'unknown') return remainingMs() > 0;
      if (outcome.valid || outcome.assumed.size === 0) {
        recordOutcome(search, outcome);
        return true;
      }
      for (const txn of outcome.assumed) exempt.add(txn);
      search = undefined;
      retries++;
      if (retries > RETRIES_MAX) return true;
    }
    return false;
  };
}

function sizeOf({ nodes, from, keys }: VersionOrderProblem): number {
  return keys.reduce((sum, { writers }) => sum + writers.length, nodes + from.length);
}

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
