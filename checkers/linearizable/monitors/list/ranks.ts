/**
 * Decides linearizability if the order of calls is known from their results. Each call has a rank, and calls of a
 * lower rank take effect before calls of a higher one. Where an object only grows and is read as a whole, the reads
 * determine these ranks.
 *
 * The calls are linearizable if and only if no call returned before the invocation of a call with a lower rank. If
 * so, sorting by rank and then by invocation gives a linearization.
 *
 * A floating call does not change the state, and has only a minimum rank: it may take effect later. It conflicts with
 * calls of lower ranks that were invoked after its return. If there are none, it takes effect right after all calls
 * that precede it in real time.
 */
import { type Calls, NEVER } from '../../calls.ts';
import { orderBy } from '../order.ts';

/** Rank of a call that is left out. */
export const UNRANKED = -1;

// An object that only grows passes through levels. The updates that lead to a level come just before its reads.
export const updateRank = (level: number): number => 2 * level;
export const readRank = (level: number): number => 2 * level + 1;
export const isReadRank = (rank: number): boolean => rank % 2 === 1;
export const levelOfRank = (rank: number): number => rank >> 1;

export interface Ranks {
  readonly calls: Calls;
  /** The rank of each call, or UNRANKED. For a floating call the minimum rank. */
  readonly rank: Int32Array;
  /** 1 for each floating call. Undefined if there are none. */
  readonly isFloating?: Uint8Array;
  /** Ranks are less than this. */
  readonly rankCount: number;
}

/**
 * Finds two calls that contradict their ranks: `early` has the higher rank, but returned before `late` was invoked.
 * Undefined if the calls are linearizable.
 */
export function findInversion(ranks: Ranks): { readonly early: number; readonly late: number } | undefined {
  const { invoked, returned } = ranks.calls.columns;
  const firstReturn = firstReturns(ranks);
  for (let late = 0; late < ranks.calls.length; late++) {
    const rank = ranks.rank[late];
    if (rank === UNRANKED || ranks.isFloating?.[late] === 1) continue;
    const end = firstReturn[rank + 1];
    if (end < invoked[late]) return { early: returned.indexOf(end), late };
  }
  return undefined;
}

/** For each rank, the first return among calls of this rank or a higher one. */
function firstReturns({ calls, rank, rankCount }: Ranks): Int32Array {
  const { returned } = calls.columns;
  const first = new Int32Array(rankCount + 1).fill(NEVER);
  for (let call = 0; call < calls.length; call++) {
    const callRank = rank[call];
    if (callRank !== UNRANKED) first[callRank] = Math.min(first[callRank], returned[call]);
  }
  for (let lower = rankCount - 1; lower >= 0; lower--)
    first[lower] = Math.min(first[lower], first[lower + 1]);
  return first;
}

/** A linearization, if there is no inversion: the calls by rank, and then by invocation. */
export function orderByRank(ranks: Ranks): number[] {
  const settled = ranks.isFloating === undefined ? ranks.rank : rankFloatingCalls(ranks);
  const ranked = Int32Array.from({ length: settled.length }, (_, call) => call).filter(
    (call) => settled[call] !== UNRANKED,
  );
  const order = orderBy(ranked.map((call) => settled[call]));
  return Array.from(order, (place) => ranked[place]);
}

/** Raises the rank of each floating call to the highest rank among the calls that returned before it began. */
function rankFloatingCalls({ calls, rank, isFloating }: Ranks): Int32Array {
  const { invoked, returned } = calls.columns;
  const settled = rank.slice();
  const byReturn = orderBy(returned);
  let ended = 0;
  let highest = 0;
  for (let call = 0; call < calls.length; call++) {
    for (; returned[byReturn[ended]] < invoked[call]; ended++) {
      highest = Math.max(highest, settled[byReturn[ended]]);
    }
    if (isFloating?.[call] === 1) settled[call] = Math.max(highest, rank[call]);
  }
  return settled;
}
