/**
 * Banks and counters with timeouts, for benchmarks and tests. Half of the operations are reads.
 *
 * Timed-out updates can explain many wrong reads, so a lie is one that they cannot explain: a bank has lost money, and
 * a counter is below all that was ever subtracted.
 */
import type { Json } from '../../../../harness/base/json.ts';
import type { Load } from './check-load.ts';
import type { Request, Subject, Timeouts } from './histories.ts';
import { makeLoad, type HistoryPlace, type Kind } from './loads.ts';

const READ = { f: 'read', argument: null };
const AMOUNT_MAX = 5;

function bankSubject(init: readonly number[]): Subject {
  const balances = [...init];
  return {
    request(random) {
      if (random.chance(0.5)) return READ;
      const from = random.int(init.length);
      const to = (from + 1 + random.int(init.length - 1)) % init.length;
      return { f: 'transfer', argument: { from, to, amount: 1 + random.int(AMOUNT_MAX) } };
    },
    apply({ f, argument }) {
      if (f === 'read') return [...balances];
      const { from, to, amount } = argument as Record<string, number>;
      if (balances[from] < amount) return false;
      balances[from] -= amount;
      balances[to] += amount;
      return argument;
    },
    isFailure: (_, result) => result === false,
    lie: ({ f }, result) =>
      f === 'read' ? (result as number[]).with(0, (result as number[])[0] - 1) : undefined,
  };
}

function counterSubject(amounts: readonly number[]): Subject {
  let sum = 0;
  let subtracted = 0;
  return {
    request(random) {
      if (random.chance(0.5)) return READ;
      const amount = random.pick(amounts);
      subtracted += Math.min(0, amount);
      return { f: 'add', argument: amount };
    },
    apply({ f, argument }): Json {
      if (f === 'read') return sum;
      sum += argument as number;
      return argument;
    },
    lie: ({ f }) => (f === 'read' ? subtracted - 1 : undefined),
  };
}

function bankKind(name: string, init: number[]): Kind {
  return { name, model: 'bank', init, subject: () => bankSubject(init) };
}

function counterKind(name: string, amounts: readonly number[]): Kind {
  return { name, model: 'counter', subject: () => counterSubject(amounts) };
}

export const sumKinds: readonly Kind[] = [
  bankKind('bank', [1000, 1000, 1000, 1000, 1000]),
  // As in Jepsen's test, accounts often run dry.
  bankKind('poor bank', [13, 13, 13, 13, 12, 12, 12, 12]),
  counterKind('counter +1..5', [1, 2, 3, 4, 5]),
  counterKind('counter ±1..5', [1, 2, 3, 4, 5, -1, -2, -3, -4, -5]),
];

export interface TimeoutShape {
  readonly operations: number;
  readonly clients: number;
  /** The share of all operations that time out. Only updates do. */
  readonly percent: number;
  readonly place: HistoryPlace;
  /** Default: all three. */
  readonly fates?: Timeouts['fates'];
  readonly seed: string;
}

export function makeTimeoutLoad(kind: Kind, { percent, fates, seed, ...shape }: TimeoutShape): Load {
  const timeouts = { chance: (2 * percent) / 100, fates: fates ?? (['at once', 'late', 'never'] as const) };
  const crashes = ({ f }: Request): boolean => f !== 'read';
  return makeLoad(
    { ...kind, name: `${kind.name}, ${percent}%, seed ${seed}` },
    { ...shape, timeouts, crashes },
  );
}
