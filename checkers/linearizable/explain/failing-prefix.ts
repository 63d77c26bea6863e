/**
 * Finds the shortest prefix of a history that has no order. Later operations have no part in the failure. An operation
 * that has not returned by the end of the prefix counts as crashed. A prefix is named by the rank of its last return:
 * the index of that return among all returns, in order of time.
 */
import { assert } from '../../common/assert.ts';
import type { Calls } from '../calls.ts';
import type { MonitorVerdict } from '../monitors/monitor.ts';
import { orderBy } from '../monitors/order.ts';
import { type Found, isFailure } from './trials.ts';

/** The prefixes to try before bisecting, as offsets from the return at which a search failed. */
const PROBE_OFFSETS = [0, -1, 1, 4, 16, 64];

/** The search for a shorter prefix gives up after this many undecided ones. */
const UNDECIDED_MAX = 2;

type Contradiction = Extract<MonitorVerdict, { readonly valid: false }>;

export interface FailingPrefix {
  /** The call whose return ends the prefix. */
  readonly last: number;
  /** Whether it is certain that no shorter prefix fails. */
  readonly isExact: boolean;
  /** Contradictions that monitors found in this prefix and in longer ones, the longest prefix first. */
  readonly contradictions: readonly Contradiction[];
  /** A result whose order gets past all earlier returns. Undefined if there is none. */
  readonly before: Found | undefined;
}

export function prefixUpTo(calls: Calls, last: number): Calls {
  return calls.before(calls.columns.returned[last] + 1);
}

/**
 * Finds the shortest failing prefix of calls that fail as a whole. It first tries the returns of calls that
 * contradict each other, and the returns near the place where a search failed.
 *
 * @param decide decides one prefix; undefined if it cannot
 */
export function shortestFailingPrefix(
  calls: Calls,
  whole: Found,
  decide: (prefix: Calls, verdictOnly: boolean) => Found | undefined,
): FailingPrefix {
  const returns = orderBy(calls.columns.returned).subarray(0, calls.completed);
  assert(returns.length > 0, 'a failing history must have a completed call');
  const contradictions: Contradiction[] = [];
  const likelyRanks: number[] = [];
  const addLikelyRanks = (found: Found): void => {
    if (found.kind === 'search') {
      likelyRanks.push(...PROBE_OFFSETS.map((distance) => found.search.position + distance));
    } else if (!found.verdict.valid) {
      contradictions.push(found.verdict);
      likelyRanks.push(...ranksAround(found.verdict, returns));
    }
  };
  addLikelyRanks(whole);
  // Bisect: the prefix of rank `passes` has an order, and that of rank `fails` has none. Rank -1 is the empty prefix.
  let passes = lastPassingRank(whole, returns);
  let fails = returns.length - 1;
  const undecided: number[] = [];
  let before = passes === -1 ? undefined : whole;
  while (fails - passes > 1 && undecided.length < UNDECIDED_MAX) {
    const isOpen = (rank: number): boolean => rank > passes && rank < fails && !undecided.includes(rank);
    const rank = likelyRanks.find(isOpen) ?? (passes + fails) >> 1;
    // If this prefix fails, it is the shortest, so the position of the failure is not needed as a hint.
    const verdictOnly = rank === passes + 1;
    const found = decide(prefixUpTo(calls, returns[rank]), verdictOnly);
    if (found === undefined) {
      undecided.push(rank);
    } else if (isFailure(found) === true) {
      fails = rank;
      addLikelyRanks(found);
    } else {
      passes = rank;
      before = found;
    }
  }
  const isExact = fails - passes === 1;
  return { last: returns[fails], isExact, contradictions, before: isExact ? before : undefined };
}

/**
 * Prefixes to try for a contradiction. For each of its calls, the last to return first: the prefix just before the
 * call's return, which may pass, and the prefix up to that return.
 */
function ranksAround({ conflict }: Contradiction, returns: Int32Array): readonly number[] {
  const calls = new Set(conflict);
  const ranks = Array.from(returns.keys()).filter((rank) => calls.has(returns[rank]));
  return ranks.reverse().flatMap((rank) => [rank - 1, rank]);
}

/**
 * The rank of the last return up to which the prefix certainly passes. A search that failed at a return had an
 * order that got past all returns before it.
 */
function lastPassingRank(found: Found, returns: Int32Array): number {
  const failedAt = found.kind === 'search' ? found.search.failedAt : undefined;
  return failedAt === undefined ? -1 : returns.indexOf(failedAt) - 1;
}
