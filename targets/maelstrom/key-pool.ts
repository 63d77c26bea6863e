/**
 * The keys of logs and transactions, picked as Maelstrom picks them. The pool has a fixed number of slots with one key
 * each. Each slot is picked half as often as the one before it, so that clients contend on a few keys. A key that has
 * had its last write is replaced by a new one, so that logs and lists stay short.
 */
import { fromSteps } from '../../harness/generator/wrapper.ts';
import { z } from 'zod';
import type { Random } from '../../harness/base/random.ts';
import type { Invocation } from '../../harness/client/client.ts';
import { type Generator, fromFunction, isOperation } from '../../harness/generator/index.ts';

export const COUNT = z.int().positive();

export interface PoolOptions {
  readonly keyCount: number;
  readonly maxWritesPerKey: number;
}

interface Draws {
  readonly random: Random;
  readonly index: number;
  readonly read: () => number;
  /** Draws a key to write. `nth` counts the writes of that key from 1. */
  readonly write: () => { readonly key: number; readonly nth: number };
}

interface Pool {
  readonly index: number;
  readonly nextKey: number;
  /** The slots that have had a write. Any other slot still holds its first key, which is its own number. */
  readonly slots: ReadonlyMap<number, ReturnType<Draws['write']>>;
}

export function onKeyPool(
  { keyCount, maxWritesPerKey }: PoolOptions,
  make: (draws: Draws) => Invocation,
): Generator {
  function continueFrom(pool: Pool): Generator {
    return fromSteps((context) => {
      const { random } = context;
      const slots = new Map(pool.slots);
      let { nextKey } = pool;
      const draw = (): { slot: number; key: number; nth: number } => {
        // This geometric distribution gives 0 with a probability of 1/2, 1 with 1/4, and so on.
        const slot = Math.floor(-Math.log2(1 - random.next())) % keyCount;
        return { slot, key: slot, nth: 0, ...slots.get(slot) };
      };
      const write: Draws['write'] = () => {
        const { slot, key, nth } = draw();
        const written = nth < maxWritesPerKey ? { key, nth: nth + 1 } : { key: nextKey++, nth: 1 };
        slots.set(slot, written);
        return written;
      };
      const draws = { random, index: pool.index, read: () => draw().key, write };
      const step = fromFunction(() => make(draws)).next(context);
      return isOperation(step)
        ? { ...step, next: continueFrom({ index: pool.index + 1, nextKey, slots }) }
        : step;
    });
  }
  return continueFrom({ index: 0, nextKey: keyCount, slots: new Map() });
}
