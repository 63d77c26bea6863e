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

export interface Ranks {
  readonly calls: Calls;
  /** The rank of each call, or UNRANKED. For a floating call the minimum rank. */
  readonly rank: Int32Array;
  /** 1 for each floating call. Undefined if there are none. */
  readonly floats?: Uint8Array;
  /** Ranks are less than this. */
  readonly ranks: number;
}

/**
 * Finds two calls that contradict their ranks: `early` has the higher rank, but returned before `late` was invoked.
 * Undefined if the calls are linearizable.
 */
export function findInversion(of: Ranks): { readonly early: number; readonly late: number } | undefined {
  const { invoked, returned } = of.calls.columns;
  const firstReturn = firstReturns(of);
  for (let late = 0; late < of.calls.length; late++) {
    const rank = of.rank[late];
    if (rank === UNRANKED || of.floats?.[late] === 1) continue;
    const end = firstReturn[rank + 1];
    if (end < invoked[late]) return { early: returned.indexOf(end), late };
  }
  return undefined;
}

/** For each rank, the first return among calls of this rank or a higher one. */
function firstReturns({ calls, rank, ranks }: Ranks): Int32Array {
  const { returned } = calls.columns;
  const first = new Int32Array(ranks + 1).fill(NEVER);
  for (let call = 0; call < calls.length; call++) {
    const of = rank[call];
    if (of !== UNRANKED) first[of] = Math.min(first[of], returned[call]);
  }
  for (let of = ranks - 1; of >= 0; of--) first[of] = Math.min(first[of], first[of + 1]);
  return first;
}

/** A linearization, if there is no inversion: the calls by rank, and then by invocation. */
export function orderByRank(of: Ranks): number[] {
  const settled = of.floats === undefined ? of.rank : settle(of);
  const ranked = Int32Array.from({ length: settled.length }, (_, call) => call).filter(
    (call) => settled[call] !== UNRANKED,
  );
  const order = orderBy(ranked.map((call) => settled[call]));
  return Array.from(order, (place) => ranked[place]);
}

/** Gives the floating calls their final ranks. */
function settle({ calls, rank, floats }: Ranks): Int32Array {
  const { invoked, returned } = calls.columns;
  const settled = rank.slice();
  const byReturn = orderBy(returned);
  let [ended, highest] = [0, 0];
  for (let call = 0; call < calls.length; call++) {
    for (; returned[byReturn[ended]] < invoked[call]; ended++) {
      highest = Math.max(highest, settled[byReturn[ended]]);
    }
    if (floats?.[call] === 1) settled[call] = Math.max(highest, rank[call]);
  }
  return settled;
}
