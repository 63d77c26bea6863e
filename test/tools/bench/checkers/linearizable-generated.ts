/** The linearizability checker on generated histories: registers, crashed operations, collections, key-value stores. */
import type { Benchmark } from '../benchmark.ts';
import { measureCheck, type Load } from './check-load.ts';
import {
  casKinds,
  collectionKinds,
  crashKinds,
  type Kind,
  kvKind,
  makeLoad,
  PLACES,
  registerKind,
} from './loads.ts';

const BUSY = [5, 10, 20, 50].map((clients) => ({ operations: 10_000, clients }));
const LARGE = [{ operations: 100_000, clients: 50 }];
const LONG_SIZES = [10_000, 100_000];
const CRASHED = [5, 10, 20, 40, 80, 160];
const CRASH_CLIENTS = 5;

const MONITOR_GOAL_MS = 50;
const SEARCH_GOAL_MS = 2000;
const COLLECTION_GOAL_MS = 1000;
/** Porcupine's time on the same machine with two cores. */
const KV_GOAL_MS = 100;

function* loadsOf(kinds: readonly Kind[], shapes: typeof BUSY): Iterable<Load> {
  for (const kind of kinds) {
    for (const shape of shapes) for (const place of PLACES) yield makeLoad(kind, { ...shape, place });
  }
}

function* crashLoads(sizes: readonly number[]): Iterable<Load> {
  for (const { crashes: which, ...kind } of crashKinds) {
    for (const operations of sizes) {
      for (const crashed of CRASHED) {
        for (const place of PLACES.filter(({ name }) => name !== 'bad in the middle')) {
          yield makeLoad(kind, { operations, clients: CRASH_CLIENTS, crashed, crashes: which, place });
        }
      }
    }
  }
}

/** All histories of this file that have 10,000 operations or more. */
export function* longLoads(): Iterable<Load> {
  yield* loadsOf([registerKind, ...casKinds], BUSY);
  yield* crashLoads(LONG_SIZES);
  yield* loadsOf([...collectionKinds, kvKind(1000)], LARGE);
}

function benchmarkOf(name: string, goalMs: number, loads: () => Iterable<Load>): Benchmark {
  return {
    name,
    async *run() {
      for (const load of loads()) yield await measureCheck({ ...load, goalMs });
    },
  };
}

/** A register with unique values, checked by its monitor and by the search alone. */
export const registers: Benchmark = {
  name: 'linearizable-register',
  async *run() {
    for (const load of loadsOf([registerKind], BUSY)) {
      yield await measureCheck({ ...load, algorithm: 'monitor', goalMs: MONITOR_GOAL_MS });
      yield await measureCheck({ ...load, algorithm: 'frontier', goalMs: SEARCH_GOAL_MS });
    }
  },
};

/** A register with compare-and-set. */
export const casRegisters = benchmarkOf('linearizable-cas', SEARCH_GOAL_MS, () => loadsOf(casKinds, BUSY));

/** Histories with crashed operations. Each may take effect at any later time, or never. */
export const crashes = benchmarkOf('linearizable-crashes', SEARCH_GOAL_MS, () =>
  crashLoads([1000, ...LONG_SIZES]),
);

/** Objects with their own monitors. */
export const collections = benchmarkOf('linearizable-collections', COLLECTION_GOAL_MS, () =>
  loadsOf(collectionKinds, LARGE),
);

/** Many keys, each with few operations. */
export const stores = benchmarkOf('linearizable-kv', KV_GOAL_MS, () => loadsOf([kvKind(1000)], LARGE));
