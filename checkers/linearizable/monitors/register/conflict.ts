/**
 * Explains why calls on a register contradict each other, with a few calls and a sentence.
 *
 * The chosen calls must be a contradiction by themselves. So they include the calls that produced the values, and the
 * swaps between them. If a producer crashed, they include a call that found its value, which proves that it took
 * effect. Of a long chain of swaps that leads up to the values, only the end is included.
 */
import { assert } from '../../../common/assert.ts';
import { show } from '../../../../harness/history/words.ts';
import { NEVER } from '../../calls.ts';
import { invalid, type MonitorVerdict } from '../monitor.ts';
import { type Blocks, NONE } from './periods.ts';
import { OBSERVE, SWAP } from './steps.ts';

/** A chain of up to this many swaps before the conflicting calls is shown completely. */
const EARLIER_SWAPS_MAX = 4;

export function explainUnwrittenValue(blocks: Blocks, value: number): MonitorVerdict {
  const { steps, periods } = blocks;
  const evidence = new Evidence(blocks);
  // The first period of a value has the value's number. So here and below, a value also names that period.
  const reader = findReader(blocks, value);
  if (reader !== NONE) {
    evidence.add(reader);
  } else {
    const isSwapFromValue = (_: number, call: number): boolean =>
      steps.role[call] === SWAP && periods.periodOf[call] !== NONE && steps.value[call] === value;
    const swap = periods.periodOf.findIndex(isSwapFromValue);
    evidence.add(swap);
    evidence.addProofOfEffect(periods.periodOf[swap]);
  }
  return evidence.verdict(`the value ${evidence.show(value)} was read, but no operation had written it`);
}

/** Two swaps found the same value, though it was produced once: `second` and an earlier one. */
export function explainTwoSwaps(blocks: Blocks, second: number): MonitorVerdict {
  const { steps, periods, following } = blocks;
  assert(following !== undefined, 'a compare-and-set history must have chains of values');
  const value = steps.value[second];
  const evidence = new Evidence(blocks);
  evidence.addChain(chainUpTo(blocks, value), value, value);
  for (const period of [following[value], periods.periodOf[second]]) {
    evidence.addProducer(period);
    evidence.addProofOfEffect(period);
  }
  return evidence.verdict(
    `two calls of ${steps.swapName} found the value ${evidence.show(value)}, which was written only once`,
  );
}

/** The swap belongs to a ring of swaps, in which each found the value that the one before it left. */
export function explainSwapCycle(blocks: Blocks, swap: number): MonitorVerdict {
  const { steps, periods, following } = blocks;
  const start = periods.periodOf[swap];
  const evidence = new Evidence(blocks);
  let period = start;
  do {
    evidence.addProducer(period);
    period = following?.[period] ?? start;
  } while (period !== start);
  evidence.addProofOfEffect(start);
  return evidence.verdict(
    `calls of ${steps.swapName} depend on each other's values in a cycle, ${evidence.show(start)} among them`,
  );
}

/**
 * A call in the period `later` of a chain returned before the invocation of a call in the period `earlier`. If both
 * are the same period, it returned before the invocation of the period's producer.
 */
export function explainEarlyReturn(
  blocks: Blocks,
  chain: readonly number[],
  earlier: number,
  later: number,
): MonitorVerdict {
  const { periods } = blocks;
  const from = chain[earlier];
  const to = chain[later];
  const evidence = new Evidence(blocks);
  evidence.addChain(chain, from, to);
  evidence.addReturn(periods.firstReturn[to]);
  if (from === to) {
    const value = evidence.showPeriod(to);
    return evidence.verdict(`the value ${value} was read before the operation that wrote it began`);
  }
  evidence.addInvocation(periods.lastInvocation[from]);
  return evidence.verdict(
    `the value ${evidence.showPeriod(from)} reappeared after ${evidence.showPeriod(to)}, which had replaced it`,
  );
}

/** Each of the two blocks must precede the other. */
export function explainOverlappingBlocks(blocks: Blocks, blockA: number, blockB: number): MonitorVerdict {
  const { firstReturn, lastInvocation } = blocks;
  // The outer block's values are seen before and after a value of the inner block.
  const outer = firstReturn[blockA] < firstReturn[blockB] ? blockA : blockB;
  const inner = outer === blockA ? blockB : blockA;
  const evidence = new Evidence(blocks);
  const outerSpan = findShortestSpan(blocks, outer, lastInvocation[inner], firstReturn[inner]);
  const innerSpan = findShortestSpan(blocks, inner, outerSpan.invoked, outerSpan.returned);
  for (const span of [outerSpan, innerSpan]) {
    evidence.addReturn(span.returned);
    evidence.addInvocation(span.invoked);
    evidence.addChain(span.chain, span.from, span.to);
  }
  const from = evidence.showPeriod(outerSpan.first);
  const seen = evidence.showPeriod(outerSpan.last);
  const overwriting = evidence.showPeriod(innerSpan.first);
  return evidence.verdict(
    outerSpan.first === outerSpan.last
      ? `the value ${seen} was seen both before and after ${overwriting}, though it was written only once`
      : `the value ${seen} directly replaced ${from}, but ${overwriting} was the value in between`,
  );
}

/** A compare-and-set did not match, although the register held the expected value all the time. */
export function explainWrongMiss(blocks: Blocks, miss: number): MonitorVerdict {
  const { steps, periods, following } = blocks;
  const value = steps.value[miss];
  const evidence = new Evidence(blocks);
  evidence.add(miss);
  evidence.addReturn(periods.firstReturn[value]);
  // The value was still there after the miss if a later call found it: a read, or else the swap that replaced it.
  const lastFound = periods.lastInvocation[value];
  const next = following?.[value] ?? NONE;
  if (lastFound > steps.calls.columns.returned[miss]) {
    evidence.addInvocation(lastFound);
    evidence.addChain(chainUpTo(blocks, value), value, value);
  } else {
    evidence.addChain(chainUpTo(blocks, next), value, next);
  }
  return evidence.verdict(
    `${steps.swapName} did not find the value ${evidence.show(value)} while that was the current value`,
  );
}

class Evidence {
  readonly #blocks: Blocks;
  readonly #calls = new Set<number>();

  constructor(blocks: Blocks) {
    this.#blocks = blocks;
  }

  add(call: number): void {
    this.#calls.add(call);
  }

  addProducer(period: number): void {
    const producer = this.#blocks.periods.producer[period];
    if (producer >= 0) this.#calls.add(producer);
  }

  addReturn(position: number): void {
    const call = this.#blocks.steps.calls.columns.returned.indexOf(position);
    if (call !== -1) this.#calls.add(call);
  }

  addInvocation(position: number): void {
    const call = this.#blocks.steps.calls.columns.invoked.indexOf(position);
    if (call !== -1) this.#calls.add(call);
  }

  /**
   * Adds the producers of the periods `from` to `to` of the chain, and a proof that they took effect. Adds the earlier
   * producers too, if there are at most EARLIER_SWAPS_MAX.
   */
  addChain(chain: readonly number[], from: number, to: number): void {
    const start = chain.indexOf(from);
    const end = chain.indexOf(to, start);
    const firstShown = start <= EARLIER_SWAPS_MAX ? 0 : start;
    for (let at = firstShown; at <= end; at++) this.addProducer(chain[at]);
    this.addProofOfEffect(to);
  }

  /**
   * Adds a proof that the period occurred. If its producer crashed, the proof is a call that found the value, or the
   * shortest path over crashed swaps to a period with a proof. The search is breadth first, because in a contradiction
   * a period can have several successors, or succeed itself.
   */
  addProofOfEffect(period: number): void {
    const { steps, periods } = this.#blocks;
    const cameFrom = new Map([[period, NONE]]);
    // Iterating over a Map also visits the keys that are added meanwhile, so `cameFrom` is the queue too.
    for (const reached of cameFrom.keys()) {
      const reader = this.#findReader(reached);
      const isUncertain = this.#needsProof(periods.producer[reached]);
      if (!isUncertain || reader !== NONE) {
        for (let step = reached; step !== period; step = cameFrom.get(step) ?? period) this.addProducer(step);
        if (isUncertain) this.#calls.add(reader);
        return;
      }
      periods.periodOf.forEach((next, call) => {
        if (next === NONE || steps.role[call] !== SWAP || steps.value[call] !== reached) return;
        if (!cameFrom.has(next)) cameFrom.set(next, reached);
      });
    }
  }

  /** A completed call that found the period's value; one that is already chosen, if possible. */
  #findReader(period: number): number {
    const { steps, periods } = this.#blocks;
    const observes = (call: number): boolean =>
      steps.role[call] === OBSERVE && periods.periodOf[call] === period;
    return [...this.#calls].find(observes) ?? findReader(this.#blocks, period);
  }

  /** A crashed call may have had no effect. An append is a swap only because a read shows which text it found. */
  #needsProof(producer: number): boolean {
    const { role, calls, readsShowSwaps } = this.#blocks.steps;
    if (producer < 0) return false;
    return calls.columns.returned[producer] === NEVER || (readsShowSwaps && role[producer] === SWAP);
  }

  show(value: number): string {
    return show(this.#blocks.steps.valueAt(value));
  }

  showPeriod(period: number): string {
    return this.show(this.#blocks.periods.valueOf(period));
  }

  verdict(reason: string): MonitorVerdict {
    return invalid(this.#calls, reason);
  }
}

/** A completed call that found the period's value; NONE if there is none. */
function findReader({ steps, periods }: Blocks, period: number): number {
  return periods.periodOf.findIndex(
    (callPeriod, call) => callPeriod === period && steps.role[call] === OBSERVE,
  );
}

/**
 * The periods of a block from the first up to this one. If the swaps form a ring there is no first period, and the
 * chain stops after one round.
 */
function chainUpTo({ steps, periods }: Blocks, last: number): readonly number[] {
  const chain: number[] = [];
  const seen = new Set<number>();
  let period = last;
  do {
    chain.push(period);
    seen.add(period);
    const producer = periods.producer[period];
    if (producer < 0 || steps.role[producer] !== SWAP) break;
    period = steps.value[producer];
  } while (!seen.has(period));
  return chain.reverse();
}

interface Span {
  readonly chain: readonly number[];
  /** The outermost periods, in order of the chain. */
  readonly from: number;
  readonly to: number;
  /** The period `first` has the early return, at `returned`, and `last` has the late invocation, at `invoked`. */
  readonly first: number;
  readonly returned: number;
  readonly last: number;
  readonly invoked: number;
}

/**
 * The shortest part of a block that contains both a call that returned before `before` and a call that was invoked
 * after `after`. The block as a whole contains both.
 */
function findShortestSpan(
  { periods, following }: Blocks,
  block: number,
  before: number,
  after: number,
): Span {
  const chain: number[] = [];
  // The latest places in the chain with such a return, and with such an invocation.
  let early = NONE;
  let late = NONE;
  let best: { readonly early: number; readonly late: number } | undefined;
  for (let period = block; period !== NONE; period = following?.[period] ?? NONE) {
    const place = chain.push(period) - 1;
    if (periods.firstReturn[period] < before) early = place;
    if (periods.lastInvocation[period] > after) late = place;
    if (early === NONE || late === NONE) continue;
    if (best === undefined || Math.abs(early - late) < Math.abs(best.early - best.late))
      best = { early, late };
  }
  assert(best !== undefined, 'the block has a call that returned before, and one that was invoked after');
  const first = chain[best.early];
  const last = chain[best.late];
  return {
    chain,
    from: chain[Math.min(best.early, best.late)],
    to: chain[Math.max(best.early, best.late)],
    first,
    last,
    returned: periods.firstReturn[first],
    invoked: periods.lastInvocation[last],
  };
}
