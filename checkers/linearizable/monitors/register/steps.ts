/**
 * The calls on a register as steps that observe, set or swap values. This is the input of the algorithm in decide.ts.
 * Text that is appended to and read whole translates to the same steps (texts.ts).
 */
import type { Json } from '../../../../harness/base/json.ts';
import type { Calls } from '../../calls.ts';

/** Has no effect: a crashed read, or a crashed swap of a value for itself. */
export const NOTHING = 0;
/** Found `value`. */
export const OBSERVE = 1;
/** Wrote `value`, whatever the register held. */
export const SET = 2;
/** Found `value` and wrote `next`, a different value. */
export const SWAP = 3;
/** Found a value other than `value`. */
export const MISS = 4;

/** The steps, as columns. Values have small numbers, and the initial value has number 0. */
export interface Steps {
  readonly calls: Calls;
  /** NOTHING, OBSERVE, SET, SWAP or MISS for each call. */
  readonly role: Uint8Array;
  readonly value: Int32Array;
  /** For swaps only. Empty if there are none. */
  readonly next: Int32Array;
  readonly valueCount: number;
  readonly hasSwaps: boolean;
  /** The misses in order of invocation. */
  readonly misses: readonly number[];
  /** Name of a swap in messages: `compare-and-set`. */
  readonly swapName: string;
  /** Whether only reads reveal the value that a swap found. An append, for example, does not return it. */
  readonly readsShowSwaps: boolean;
  valueAt(value: number): Json;
}
