/**
 * The keys of logs and transactions, chosen as Maelstrom chooses them. A fixed number of keys is in use, and each is
 * drawn half as often as the one before it, so that clients meet on a few. A key that has had its last write makes room
 * for a new one, so that logs and lists stay short.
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
  /** The number of the operation, from 0. */
  readonly index: number;
  /** Draws a key to read. */
  readonly read: () => number;
  /** Draws a key to write. `nth` counts the writes of that key from 1. */
  readonly write: () => { readonly key: number; readonly nth: number };
}

interface Pool {
  readonly index: number;
  readonly nextKey: number;
  /** The places of the pool that have had a write. Any other place holds the key of its own number. */
  readonly places: ReadonlyMap<number, ReturnType<Draws['write']>>;
}

/** Endless operations, each of which `make` builds from keys of the pool. */
export function onKeyPool(
  { keyCount, maxWritesPerKey }: PoolOptions,
  make: (draws: Draws) => Invocation,
): Generator {
  function from(pool: Pool): Generator {
    return fromSteps((context) => {
      const { random } = context;
      const places = new Map(pool.places);
      let { nextKey } = pool;
      const draw = (): { place: number; key: number; nth: number } => {
        const place = Math.floor(-Math.log2(1 - random.next())) % keyCount;
        return { place, key: place, nth: 0, ...places.get(place) };
      };
      const write: Draws['write'] = () => {
        const { place, key, nth } = draw();
        const written = nth < maxWritesPerKey ? { key, nth: nth + 1 } : { key: nextKey++, nth: 1 };
        places.set(place, written);
        return written;
      };
      const draws = { random, index: pool.index, read: () => draw().key, write };
      const step = fromFunction(() => make(draws)).next(context);
      return isOperation(step) ? { ...step, next: from({ index: pool.index + 1, nextKey, places }) } : step;
    });
  }
  return from({ index: 0, nextKey: keyCount, places: new Map() });
}
