/**
 * The reads of a list, combined. Two reads disagree if neither is a prefix of the other. Read uncommitted allows that
 * as far as the elements may have been undone. So the read with the most committed elements gives the order, and those
 * that disagree with it are strays.
 */
import { equal, type Json } from '../../../harness/base/json.ts';
import type { Values } from '../../common/values.ts';
import { ABORTED, NEVER, WRITE, type Transactions } from './transactions.ts';

export type List = readonly Json[];

/** All reads of a key, combined. */
export interface ReadList {
  /** The longest read that all others agreed with so far. */
  longest: Json[];
  /** The strays: reads that disagree with the longest read, by step. */
  readonly strays: Map<number, List>;
}

/** The lists of a history (lists.ts). */
export interface ReadLists {
  readonly elements: Values;
  /** By key. */
  readonly states: readonly ReadList[];
  valueOf(step: number): Json;
  /** Makes another read the longest one. `steps` are the reads that are stored only as prefixes of the old one. */
  replaceLongest(key: number, longest: List, steps: Iterable<number>): void;
}

/** Leaves out the elements that may have been aborted. */
export type KeepCommitted = (list: List) => List;

/** `ofKey` has all steps on one key. */
export function filterCommitted(
  { steps, returned }: Transactions,
  { elements }: ReadLists,
  ofKey: Int32Array,
): KeepCommitted {
  const isCommitted = new Map<number, boolean>();
  for (const step of ofKey.filter((keyStep) => steps.f.at(keyStep) === WRITE)) {
    const end = returned.at(steps.transaction.at(step));
    const element = steps.argument.at(step);
    // A read does not tell which append of a repeated element it shows.
    isCommitted.set(element, !isCommitted.has(element) && end !== ABORTED && end !== NEVER);
  }
  return (list) => list.filter((element) => isCommitted.get(elements.idOf(element)) === true);
}

/** Chooses the key's longest read. The `reads` that disagree with it become strays. */
export function settleLongest(
  lists: ReadLists,
  key: number,
  reads: Int32Array,
  keepCommitted: KeepCommitted,
): void {
  const { longest, strays } = lists.states[key];
  const [{ list: best }] = [longest, ...strays.values()]
    .map((list) => ({ list, committed: keepCommitted(list).length }))
    .sort((a, b) => b.committed - a.committed || b.list.length - a.list.length);
  if (best === longest) return;
  lists.replaceLongest(key, best, reads);
  for (const step of reads) {
    const list = lists.valueOf(step) as List;
    if (sharedLength(list, best) < list.length) strays.set(step, list);
  }
}

export function sharedLength(list: List, other: List): number {
  const length = Math.min(list.length, other.length);
  for (let place = 0; place < length; place++) if (!equal(list[place], other[place])) return place;
  return length;
}
