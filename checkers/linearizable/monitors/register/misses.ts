/**
 * Places misses: compare-and-sets that did not match, which tell only that the register did not hold a certain value.
 * Finding an order that suits all misses would take a search, because each miss allows several separate stretches of
 * the order. So the monitor takes the order of the other calls and inserts the misses. If all fit, the history is
 * linearizable. Otherwise another order might fit, or a crashed write whose value no call found might help, so the
 * monitor does not decide.
 */
import { lowerBound } from '../../../../harness/base/searching.ts';
import { explainWrongMiss } from './conflict.ts';
import type { MonitorVerdict } from '../monitor.ts';
import { orderBy } from '../order.ts';
import { begunAt, type Blocks, NONE } from './periods.ts';

/** A contradiction, if the register certainly held the expected value for as long as one of the misses was open. */
export function refuteMisses(blocks: Blocks): MonitorVerdict | undefined {
  const { steps, periods, following } = blocks;
  const { invoked, returned } = steps.calls.columns;
  for (const miss of steps.misses) {
    const value = steps.value[miss];
    if (periods.firstReturn[value] > invoked[miss]) continue;
    const next = following?.[value] ?? NONE;
    // The swap that ended the period found the value still there.
    const until = Math.max(periods.lastInvocation[value], next === NONE ? NONE : begunAt(blocks, next));
    if (until > returned[miss]) return explainWrongMiss(blocks, miss);
  }
  return undefined;
}

/** Inserts the misses into the order; undefined if one of them does not fit. */
export function placeMisses(blocks: Blocks, order: Int32Array): Int32Array | undefined {
  const gaps = findGaps(blocks, order);
  return gaps === undefined ? undefined : insert(order, blocks.steps.misses, gaps);
}

/**
 * Finds for each miss the first gap that fits. Gap g is just before the call at place g of the order. Real time
 * limits the possible gaps, also between misses. Taking the first gap never blocks a later miss, so if this fails, no
 * placement fits this order.
 */
function findGaps(blocks: Blocks, order: Int32Array): Int32Array | undefined {
  const { steps } = blocks;
  const { calls, misses, value } = steps;
  const { invoked, returned } = calls.columns;
  const { valueAt, next } = valuesInGaps(blocks, order);
  /** For each call in the order, and each placed miss, the first gap after it. */
  const gapAfter = new Int32Array(calls.length);
  order.forEach((call, place) => (gapAfter[call] = place + 1));
  const latest = latestGaps(calls.length, order);
  const byReturn = orderBy(returned);
  const gaps = new Int32Array(misses.length);
  let ended = 0;
  let earliestGap = 0;
  for (let at = 0; at < misses.length; at++) {
    const miss = misses[at];
    for (; returned[byReturn[ended]] < invoked[miss]; ended++) {
      earliestGap = Math.max(earliestGap, gapAfter[byReturn[ended]]);
    }
    let place = earliestGap;
    // Skip the gaps in which the register holds the value that the miss did not find.
    while (place <= order.length && valueAt[place] === value[miss]) place = next[place];
    // The miss must precede every call that began after it returned.
    if (place > latest[lowerBound(invoked, returned[miss])]) return undefined;
    gaps[at] = place;
    gapAfter[miss] = place;
  }
  return gaps;
}

/** The register's value in each gap, and the next gap with another value (one past the last gap if there is none). */
function valuesInGaps({ periods }: Blocks, order: Int32Array): { valueAt: Int32Array; next: Int32Array } {
  const valueAt = new Int32Array(order.length + 1);
  order.forEach((call, place) => (valueAt[place + 1] = periods.valueOf(periods.periodOf[call])));
  const next = new Int32Array(order.length + 1);
  for (let gap = order.length; gap >= 0; gap--) {
    const endsRun = gap === order.length || valueAt[gap + 1] !== valueAt[gap];
    next[gap] = endsRun ? gap + 1 : next[gap + 1];
  }
  return { valueAt, next };
}

/** For each call c, the last gap that precedes c and all later calls. An extra entry at the end has the last gap. */
function latestGaps(calls: number, order: Int32Array): Int32Array {
  const latest = new Int32Array(calls + 1).fill(order.length);
  order.forEach((call, place) => (latest[call] = place));
  for (let call = calls - 1; call >= 0; call--) {
    latest[call] = Math.min(latest[call], latest[call + 1]);
  }
  return latest;
}

/** The order with each miss in its gap. Misses in the same gap stay in order of invocation. */
function insert(order: Int32Array, misses: readonly number[], gaps: Int32Array): Int32Array {
  const merged = new Int32Array(order.length + misses.length);
  let placed = 0;
  const byGap = orderBy(gaps);
  for (let gap = 0, at = 0; gap <= order.length; gap++) {
    for (; at < byGap.length && gaps[byGap[at]] === gap; at++) merged[placed++] = misses[byGap[at]];
    if (gap < order.length) merged[placed++] = order[gap];
  }
  return merged;
}
