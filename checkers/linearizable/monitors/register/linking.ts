/** Links periods into blocks by following swaps, and checks that each block agrees with real time. */
import type { MonitorVerdict } from '../monitor.ts';
import { BEFORE_ALL, begunAt, type Blocks, INITIAL, NONE, type Periods } from './periods.ts';
import { explainEarlyReturn, explainUnwrittenValue, explainSwapCycle, explainTwoSwaps } from './conflict.ts';
import { SWAP, type Steps } from './steps.ts';

/** The blocks; or a verdict if a block contradicts itself. */
export function findBlocks(steps: Steps, periods: Periods): Blocks | MonitorVerdict {
  const unlinked: Blocks = { ...periods, steps, periods, following: undefined, blockOf: undefined };
  return steps.hasSwaps ? linkBlocks(unlinked) : (checkPeriods(unlinked) ?? unlinked);
}

/** The case without swaps: checks that every value found was produced, by a call that began in time. */
function checkPeriods(blocks: Blocks): MonitorVerdict | undefined {
  const { producer, firstReturn, found } = blocks.periods;
  const { invoked } = blocks.steps.calls.columns;
  for (let period = 0; period < found.length; period++) {
    const producerCall = producer[period];
    if (producerCall >= 0) {
      if (firstReturn[period] < invoked[producerCall]) return explainEarlyReturn(blocks, [period], 0, 0);
    } else if (producerCall === NONE && found[period] === 1) {
      return explainUnwrittenValue(blocks, period);
    }
  }
  return undefined;
}

function linkBlocks(unlinked: Blocks): Blocks | MonitorVerdict {
  const { steps, periods } = unlinked;
  const following = new Int32Array(periods.count).fill(NONE);
  const blocks: Blocks = {
    ...unlinked,
    following,
    blockOf: new Int32Array(periods.count).fill(NONE),
    firstReturn: periods.firstReturn.slice(),
    lastInvocation: periods.lastInvocation.slice(),
  };
  let secondSwap = NONE;
  for (let call = 0; call < steps.calls.length; call++) {
    const period = periods.periodOf[call];
    if (period === NONE || steps.role[call] !== SWAP) continue;
    const before = steps.value[call];
    if (following[before] === NONE) following[before] = period;
    else if (secondSwap === NONE) secondSwap = call;
  }
  if (secondSwap !== NONE) return explainTwoSwaps(blocks, secondSwap);
  for (let period = 0; period < periods.count; period++) {
    const producerCall = periods.producer[period];
    if (producerCall === NONE && periods.found[period] === 1) return explainUnwrittenValue(blocks, period);
    const startsBlock = producerCall === INITIAL || (producerCall >= 0 && steps.role[producerCall] !== SWAP);
    if (!startsBlock) continue;
    const wrong = followBlock(blocks, period);
    if (wrong !== undefined) return wrong;
  }
  return checkRings(blocks) ?? blocks;
}

/** Records the block that begins with `head`. Fails if a call returns before a call of an earlier period begins. */
function followBlock(blocks: Blocks, head: number): MonitorVerdict | undefined {
  const { following, blockOf, firstReturn, lastInvocation, periods } = blocks;
  let latestInvocation = BEFORE_ALL;
  for (let period = head; period !== NONE; period = following?.[period] ?? NONE) {
    if (blockOf !== undefined) blockOf[period] = head;
    const ended = periods.firstReturn[period];
    latestInvocation = Math.max(latestInvocation, begunAt(blocks, period));
    if (ended < latestInvocation) return explainOrderInBlock(blocks, head, period);
    latestInvocation = Math.max(latestInvocation, periods.lastInvocation[period]);
    firstReturn[head] = Math.min(firstReturn[head], ended);
    lastInvocation[head] = latestInvocation;
  }
  return undefined;
}

/** A call of `late` returned before the invocation of an earlier call in the block. Finds the nearest such call. */
function explainOrderInBlock(blocks: Blocks, head: number, late: number): MonitorVerdict {
  const chain: number[] = [];
  for (let period = head; period !== late; period = blocks.following?.[period] ?? NONE) chain.push(period);
  chain.push(late);
  const ended = blocks.periods.firstReturn[late];
  let at = chain.length - 1;
  if (ended > begunAt(blocks, late)) {
    do at--;
    while (at > 0 && blocks.periods.lastInvocation[chain[at]] < ended);
  }
  return explainEarlyReturn(blocks, chain, at, chain.length - 1);
}

/** Swaps that no block contains form a ring: each found the value that another of them left. */
function checkRings(blocks: Blocks): MonitorVerdict | undefined {
  const { steps, periods, blockOf } = blocks;
  for (let call = 0; call < steps.calls.length; call++) {
    const period = periods.periodOf[call];
    if (period !== NONE && steps.role[call] === SWAP && blockOf?.[period] === NONE) {
      return explainSwapCycle(blocks, call);
    }
  }
  return undefined;
}
