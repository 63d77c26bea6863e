/**
 * Decides linearizability of a register in linear time, by the algorithm of Gibbons and Korach (1997). Calls on the
 * same value form a period (periods.ts), and periods connected by swaps form a block (linking.ts). This file sorts
 * the blocks and derives the order of the calls. Calls that did not match are placed last (misses.ts).
 */
import { show } from '../../../../harness/history/words.ts';
import { inapplicable, type MonitorVerdict } from '../monitor.ts';
import { explainOverlappingBlocks } from './conflict.ts';
import { findBlocks } from './linking.ts';
import { placeMisses, refuteMisses } from './misses.ts';
import { type Blocks, findPeriods, NONE } from './periods.ts';
import type { Steps } from './steps.ts';

export function decideRegister(steps: Steps): MonitorVerdict {
  const periods = findPeriods(steps);
  if ('ambiguous' in periods) {
    const value = show(steps.valueAt(periods.ambiguous));
    return inapplicable(`the value ${value} may come from more than one call`);
  }
  const blocks = findBlocks(steps, periods);
  if ('valid' in blocks) return blocks;
  const order = orderBlocks(blocks);
  if ('valid' in order) return order;
  const inOrder = (): number[] => [...orderCalls(blocks, order)];
  if (steps.misses.length === 0) return { valid: true, order: inOrder };
  const refuted = refuteMisses(blocks);
  if (refuted !== undefined) return refuted;
  const witness = placeMisses(blocks, orderCalls(blocks, order));
  if (witness !== undefined) return { valid: true, order: () => [...witness] };
  return inapplicable(
    `a ${steps.swapName} that did not match fits nowhere in the order of the other operations`,
  );
}

/** The calls by block and period: first the period's producer, then the others by invocation. Without misses. */
function orderCalls({ steps, periods, following }: Blocks, blocks: Int32Array): Int32Array {
  const { periodOf, producer } = periods;
  // A counting sort: `next` first has the size of each period, and then the place for its next call.
  const next = countCalls(periodOf, periods.count);
  let total = 0;
  for (const block of blocks) {
    for (let period = block; period !== NONE; period = following?.[period] ?? NONE) {
      const size = next[period];
      next[period] = total;
      total += size;
    }
  }
  const order = new Int32Array(total);
  for (const block of blocks) {
    for (let period = block; period !== NONE; period = following?.[period] ?? NONE) {
      const producerCall = producer[period];
      if (producerCall < 0 || periodOf[producerCall] !== period) continue;
      order[next[period]++] = producerCall;
    }
  }
  for (let call = 0; call < steps.calls.length; call++) {
    const period = periodOf[call];
    if (period === NONE || producer[period] === call) continue;
    order[next[period]++] = call;
  }
  return order;
}

function countCalls(periodOf: Int32Array, periods: number): Int32Array {
  const counts = new Int32Array(periods);
  for (let call = 0; call < periodOf.length; call++) if (periodOf[call] !== NONE) counts[periodOf[call]]++;
  return counts;
}

/**
 * Sorts the blocks, or explains why there is no order. A block must precede another one if one of its calls returned
 * before the invocation of one of the other's calls. An order exists if and only if no two blocks must precede each
 * other (Gibbons and Korach 1997; the proof also holds for blocks of several periods).
 *
 * In terms of their zones: if a block's first return precedes its last invocation, the block holds the register from
 * the one to the other. Two such zones must not overlap, and no other block may lie within one.
 *
 * Calls are in order of invocation, so the loop meets the blocks by last invocation and needs no sorting. A block
 * that holds the register is inserted before the blocks that the loop met during its zone. These are never moved
 * again, because the next zone begins later. So the whole sort is linear.
 */
function orderBlocks(blocks: Blocks): Int32Array | MonitorVerdict {
  const { steps, periods, blockOf, firstReturn, lastInvocation } = blocks;
  const { periodOf } = periods;
  const { invoked } = steps.calls.columns;
  const order = new Int32Array(Math.min(periods.count, steps.calls.length));
  let count = 0;
  /** The last block that held the register. */
  let holder = NONE;
  for (let call = 0; call < periodOf.length; call++) {
    const period = periodOf[call];
    if (period === NONE) continue;
    const block = blockOf === undefined ? period : blockOf[period];
    const end = lastInvocation[block];
    // Each block is handled once, at its last invocation.
    if (end !== invoked[call]) continue;
    const start = firstReturn[block];
    let place = count;
    if (start < end) {
      if (holder !== NONE && start < lastInvocation[holder])
        return explainOverlappingBlocks(blocks, holder, block);
      holder = block;
      for (; place > 0; place--) {
        const before = order[place - 1];
        if (lastInvocation[before] < start) break;
        if (firstReturn[before] < end) return explainOverlappingBlocks(blocks, before, block);
        order[place] = before;
      }
    }
    order[place] = block;
    count++;
  }
  return order.subarray(0, count);
}
