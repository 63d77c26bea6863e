/** Histories of correct systems whose clock ticks less often than their clients act, in several layouts. */
import type { Random } from '../../../../../harness/base/random.ts';

export interface TimedCall {
  client: number;
  op: string;
  key?: string;
  input: unknown;
  output: unknown;
  start: number;
  end: number;
}

/** Performs the next call. The last one begins after all others, and reads. */
type System = (
  writes: boolean,
  id: number,
  isLast: boolean,
  client: number,
) => readonly [op: string, input: unknown, output: unknown, key?: string];

const register = (): System => {
  let held = null;
  return (writes, id) => (writes ? ['write', id, (held = id)] : ['read', null, held]);
};
const collection = (add: string) => (): System => {
  const held = [];
  return (writes, id) => (writes && held.push(id) ? [add, id, id] : ['read', null, [...held]]);
};
const counter = (): System => {
  let sum = 0;
  return (writes) => (writes && ++sum ? ['add', 1, 1] : ['read', null, sum]);
};
const queue = (): System => {
  const held = [];
  return (writes, id, isLast) => {
    if (isLast) return ['drain', null, held];
    return writes && held.push(id) ? ['enqueue', id, id] : ['dequeue', null, held.shift() ?? null];
  };
};
const siblings = (): System => {
  let held = [];
  const seen = [];
  return (writes, id, _, client) => {
    if (!writes) return ['read', null, (seen[client] = held)];
    held = [...held.filter((value) => !seen[client]?.includes(value)), id];
    seen[client] = [id];
    return ['write', id, id];
  };
};
const log = (): System => {
  const held = [];
  let committed = {};
  return (writes, id, isLast) => {
    if (id % 2 === 0 && !isLast && held.length > 0)
      return writes
        ? ['commit', (committed = { a: held.length - 1 }), null]
        : ['list-committed', ['a'], committed];
    return writes && held.push([held.length, id])
      ? ['send', id, held.at(-1), 'a']
      : ['poll', { a: 0 }, { a: [...held] }];
  };
};
const transactions = (f: string) => (): System => {
  const held = [null, null];
  return (writes, id) => {
    const key = id % 2;
    if (writes) held[key] = f === 'w' ? id : [...(held[key] ?? []), id];
    const steps = [['r', 1 - key, held[1 - key]], writes ? [f, key, id] : ['r', key, held[key]]];
    return ['txn', steps.map((step) => (step[0] === 'r' ? step.with(2, null) : step)), steps];
  };
};

export const SUBJECTS: readonly (readonly [make: () => System, options: object])[] = [
  ...['linearizable', 'sequential', 'sessions', '2-atomic', 'staleness'].map((consistency) => [
    register,
    { model: 'register', consistency },
  ]),
  [register, { checker: 'durability' }],
  [siblings, { checker: 'durability', siblings: true }],
  [collection('add'), { checker: 'set' }],
  [collection('add'), { checker: 'set-full', maxStalenessNs: 0 }],
  [collection('write'), { checker: 'causal-reverse' }],
  [counter, { checker: 'counter' }],
  [counter, { model: 'counter' }],
  [queue, { checker: 'total-queue' }],
  [queue, { model: 'fifo-queue' }],
  [log, { checker: 'kafka' }],
  [transactions('w'), { assume: { linearizableKeys: true } }],
  [transactions('append'), { model: 'multi-list' }],
  ...['w', 'append'].flatMap((f) =>
    [{}, { levels: ['strong-snapshot-isolation'] }, { checker: 'durability' }].map((options) => [
      transactions(f),
      options,
    ]),
  ),
];

/** Calls in the order in which they took effect, with fractions of milliseconds. */
export function simulate(system: System, random: Random, count: number): TimedCall[] {
  const clocks = Array<number>(2 + random.int(3)).fill(0);
  const pace = random.pick([0.3, 1, 2]);
  const plans = Array.from({ length: count }, (_, place) => {
    const client = random.int(clocks.length);
    const start = place === count - 1 ? Math.max(...clocks) + 2 : clocks[client] + 0.01;
    const effect = start + pace * random.next();
    clocks[client] = effect + pace * random.next();
    return { client, start, effect, end: clocks[client] };
  }).sort((a, b) => a.effect - b.effect);
  return plans.map(({ client, start, end }, place) => {
    const isLast = place === count - 1;
    const [op, input, output, key] = system(
      place < 2 || (!isLast && random.chance(0.5)),
      place + 1,
      isLast,
      client,
    );
    return { client, op, key, input, output, start, end };
  });
}

const tick = (time: number): number => 1_790_000_000_000 + Math.floor(time);
const lines = (entries: readonly object[]): string =>
  entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');
const cell = (value: unknown): string =>
  value === undefined ? '' : `"${JSON.stringify(value).replaceAll('"', '""')}"`;
const date = (time: number): string => new Date(tick(time)).toISOString();

function events(calls: readonly TimedCall[], order: (a, b) => number): string {
  const all = calls.flatMap(({ client: process, op: f, key, input, output, start, end }) => [
    { process, type: 'invoke', f, key, value: input, time: start },
    { process, type: 'ok', f, key, value: output, time: end },
  ]);
  return lines(all.sort(order).map((event) => ({ ...event, time: tick(event.time) })));
}

export const LAYOUTS: Record<string, (calls: readonly TimedCall[]) => string> = {
  calls: (calls) =>
    lines(
      calls
        .toSorted((a, b) => a.end - b.end)
        .map((call) => ({ ...call, start: tick(call.start), end: tick(call.end) })),
    ),
  table: (calls) =>
    `client,op,key,input,output,start,end\n${calls
      .toSorted((a, b) => a.client - b.client)
      .map(
        ({ client, op, key, input, output, start, end }) =>
          `${[client, op, key, cell(input), cell(output), date(start), date(end)].join()}\n`,
      )
      .join('')}`,
  events: (calls) => events(calls, (a, b) => a.time - b.time),
  joined: (calls) => events(calls, (a, b) => a.process - b.process),
  sorted: (calls) => events(calls, (a, b) => tick(a.time) - tick(b.time) || a.process - b.process),
};
