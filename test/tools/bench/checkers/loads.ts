/** The generated histories of the linearizability benchmarks. They have names, so other checkers can use the same. */
import type { Json } from '../../../../harness/base/json.ts';
import type { Load } from './check-load.ts';
import {
  counterSubject,
  growingSetSubject,
  mutexSubject,
  priorityQueueSubject,
  queueSubject,
  setSubject,
  stackSubject,
} from './collections.ts';
import { makeHistory, type HistoryShape, type Request, type Subject } from './histories.ts';
import { kvSubject, registerSubject, type RegisterShape } from './registers.ts';

export interface Kind {
  readonly name: string;
  readonly model: string;
  readonly init?: Json;
  readonly subject: (clients: number) => Subject;
}

export const PLACES = [
  { name: 'valid', wrongAt: undefined },
  { name: 'bad in the middle', wrongAt: 0.5 },
  { name: 'bad at the end', wrongAt: 0.95 },
] as const;

/** Place of the wrong answer as a share of the history. */
export type HistoryPlace = (typeof PLACES)[number];

const ofRegister = (name: string, model: string, shape: RegisterShape = {}): Kind => ({
  name,
  model,
  init: 0,
  subject: () => registerSubject(shape),
});

/** A register, each value written once. */
export const registerKind = ofRegister('register', 'register');

/** Registers with compare-and-set. If a mismatch is recorded as a failure, it tells the checker nothing. */
export const casKinds = [
  ofRegister('cas register, unique', 'cas-register', { cas: 0.5 }),
  ofRegister('cas register, 5 values', 'cas-register', { cas: 0.5, values: 5 }),
  ofRegister('cas register, unique, misses fail', 'cas-register', { cas: 0.5, misses: 'fail' }),
  ofRegister('cas register, 5 values, misses fail', 'cas-register', { cas: 0.5, values: 5, misses: 'fail' }),
];

/** All other objects. */
export const collectionKinds: readonly Kind[] = [
  { name: 'FIFO queue', model: 'fifo-queue', subject: queueSubject },
  { name: 'stack', model: 'stack', subject: stackSubject },
  { name: 'priority queue', model: 'priority-queue', subject: priorityQueueSubject },
  { name: 'set of 10,000', model: 'set', subject: () => setSubject(10_000) },
  { name: 'growing set, read whole', model: 'set', subject: () => growingSetSubject(0.0005) },
  { name: 'mutex', model: 'mutex', subject: mutexSubject },
  { name: 'counter', model: 'counter', subject: counterSubject },
];

/** A store with this many registers. */
export const kvKind = (keys: number): Kind => ({
  name: `kv, ${keys.toLocaleString('en')} keys`,
  model: 'kv',
  subject: () => kvSubject(keys),
});

export const crashKinds = [
  { ...registerKind, name: 'register, crashed writes', crashes: ({ f }: Request) => f === 'write' },
  { ...registerKind, name: 'register, crashed reads', crashes: ({ f }: Request) => f === 'read' },
  ...casKinds.slice(2).map((kind, place) => ({
    ...kind,
    name: `cas register, ${['unique', '5 values'][place]}, crashed cas`,
    crashes: ({ f }: Request) => f === 'cas',
  })),
];

export type LoadShape = Omit<HistoryShape, 'seed' | 'wrongAt'> & { readonly place: HistoryPlace };

/** Clients of a lock rest, so that holds have a length. */
const LOCK_IDLE = 0.5;

/** The name of a history is also its seed. */
export function makeLoad({ name, model, init, subject }: Kind, { place, ...shape }: LoadShape): Load {
  const crashed = shape.crashed === undefined ? '' : `, ${shape.crashed} crashed`;
  const size = `${shape.operations.toLocaleString('en')} x ${shape.clients}${crashed}`;
  const full = `${name}, ${size}, ${place.name}`;
  const idle = model === 'mutex' ? LOCK_IDLE : 0;
  const { wrongAt } = place;
  const history = makeHistory(subject(shape.clients), {
    idle,
    ...shape,
    seed: full,
    ...(wrongAt === undefined ? {} : { wrongAt }),
  });
  return {
    name: full,
    model,
    ...(init === undefined ? {} : { init }),
    history,
    valid: wrongAt === undefined,
  };
}

const BUSY = [5, 10, 20, 50].map((clients) => ({ operations: 10_000, clients }));
const LARGE = [{ operations: 100_000, clients: 50 }];
const LONG_SIZES = [10_000, 100_000];
const CRASHED = [5, 10, 20, 40, 80, 160];
const CRASH_CLIENTS = 5;

function* loadsOf(kinds: readonly Kind[], shapes: typeof BUSY): Iterable<Load> {
  for (const kind of kinds) {
    for (const shape of shapes) for (const place of PLACES) yield makeLoad(kind, { ...shape, place });
  }
}

function* crashLoads(): Iterable<Load> {
  for (const { crashes: which, ...kind } of crashKinds) {
    for (const operations of LONG_SIZES) {
      for (const crashed of CRASHED) {
        for (const place of PLACES.filter(({ name }) => name !== 'bad in the middle')) {
          yield makeLoad(kind, { operations, clients: CRASH_CLIENTS, crashed, crashes: which, place });
        }
      }
    }
  }
}

/** Histories of every kind, with 10,000 operations or more. */
export function* longLoads(): Iterable<Load> {
  yield* loadsOf([registerKind, ...casKinds], BUSY);
  yield* crashLoads();
  yield* loadsOf([...collectionKinds, kvKind(1000)], LARGE);
}
