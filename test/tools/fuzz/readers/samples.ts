/** Small files for the fuzzer of readers: histories of every workload, in every form that `check` reads. */
import { UsageError } from '../../../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import type { Random } from '../../../../harness/base/random.ts';
import type { CheckOptions } from '../../../../harness/tasks/check/property.ts';
import { writeEdn } from '../../../unit/harness/history/edn-writer.ts';
import { formats } from '../../../../harness/history/formats/read.ts';
import { formatHistory } from '../../../unit/harness/history/writers.ts';
import { pairCalls, type History, type Operation } from '../../../../harness/history/operation.ts';

type Request = readonly [f: string, argument: Json, result: Json, key?: Json];

interface Workload {
  /** The questions that fit. */
  readonly questions: readonly Partial<CheckOptions>[];
  /** The choices for an operation, given a new number and an earlier one. */
  readonly requests: (fresh: number, old: number) => readonly Request[];
}

const echo = (f: string, value: Json): Request => [f, value, value];

// prettier-ignore
export const WORKLOADS: readonly Workload[] = [
  {
    questions: [{ model: 'cas-register' }, { model: 'cas-register', consistency: 'sequential' }],
    requests: (fresh, old) => [echo('write', fresh), echo('cas', [old, fresh]), ['read', null, old]],
  },
  {
    questions: [{ consistency: 'sessions' }, { consistency: '2-atomic' }, { consistency: 'staleness' },
      { checker: 'durability' }, { model: 'register', witness: true }],
    requests: (fresh, old) => [echo('write', [old % 2, fresh]), ['read', [old % 2, null], [old % 2, old]]],
  },
  {
    questions: [{ model: 'kv' }, { model: 'kv', onlyKey: 'k' }],
    requests: (fresh, old) => [['put', `${fresh}`, null, 'k'], ['append', 'ä', null, 'l'],
      ['get', null, `${old}`, 'k']],
  },
  {
    questions: [{}, { levels: ['snapshot-isolation'] }, { model: 'multi-list' }],
    requests: (fresh, old) => [echo('txn', [['append', 1, fresh]]), ['txn', [['r', 1, null]], [['r', 1, [old]]]]],
  },
  {
    questions: [{}, { levels: ['read-committed'] }, { checker: 'long-fork' }, { model: 'multi-register' }],
    requests: (fresh, old) => [echo('txn', [['w', fresh, 1]]),
      ['txn', [['r', old, null], ['r', 0, null]], [['r', old, 1], ['r', 0, null]]]],
  },
  {
    questions: [{ checker: 'set' }, { checker: 'set-full' }, { model: 'set' }],
    requests: (fresh, old) => [echo('add', fresh), ['read', null, { $set: [1, old] }]],
  },
  {
    questions: [{ checker: 'causal-reverse' }],
    requests: (fresh, old) => [echo('write', fresh), ['read', null, [old]]],
  },
  {
    questions: [{ checker: 'counter' }, { model: 'counter' }],
    requests: (_, old) => [echo('add', 1), ['read', null, old]],
  },
  {
    questions: [{ checker: 'total-queue' }, { model: 'fifo-queue' }],
    requests: (fresh, old) => [echo('enqueue', fresh), ['dequeue', null, old], ['drain', null, [old]]],
  },
  { questions: [{ checker: 'unique-ids' }], requests: (fresh) => [['generate', null, fresh]] },
  {
    questions: [{ checker: 'bank' }, { checker: 'bank', total: 10 }],
    requests: (_, old) => [echo('transfer', { from: 0, to: 1, amount: old }), ['read', null, { 0: old, 1: 10 - old }]],
  },
];

// prettier-ignore
const ATOMS: readonly Json[] = [
  null, true, false, 0, -1, 7, 0.5, -2.5e-7, 2 ** 31, 2 ** 53, 1e300, '', 'r', 'ok', 'nemesis', ':a', '12',
  'constructor', '__proto__', 'a"b\\', '}\u00a0{', 'größer 𝄞', 'x'.repeat(50), '2024-05-01T10:00:00Z',
  // These end alike, so they meet in the scanner's cache.
  'same end', 'a same end', 'b same end',
];

export function anyValue(random: Random, depth = 2): Json {
  if (depth === 0 || random.chance(0.6)) return random.pick(ATOMS);
  const items = Array.from({ length: random.int(5) }, () => anyValue(random, depth - 1));
  const names = ['a', '1', 'type', 'toString', '__proto__', '$set'];
  return random.pick([
    items,
    { $set: items },
    Object.fromEntries(items.map((item) => [random.pick(names), item])),
  ]);
}

/** The value with one of its parts replaced. */
function spoiled(random: Random, value: Json): Json {
  if (typeof value !== 'object' || value === null || random.chance(0.3)) return anyValue(random);
  const parts = Object.entries(value);
  const chosen = random.int(parts.length);
  const changed = parts.map(
    ([name, part], at) => [name, at === chosen ? spoiled(random, part) : part] as const,
  );
  return Array.isArray(value) ? changed.map(([, part]) => part) : Object.fromEntries(changed);
}

/** A history that follows the rules for processes. Some have values that their workload does not expect. */
export function sampleHistory(random: Random, workload: Workload): History {
  const history: Operation[] = [];
  const open = new Map<number, Request>();
  const oddness = random.pick([0, 0, 0.1, 0.3]);
  const perhapsOdd = (value: Json): Json => (random.chance(oddness) ? spoiled(random, value) : value);
  const calls = 1 + random.int(7);
  for (let fresh = 0; fresh < calls || open.size > 0;) {
    const process = fresh < calls ? random.int(3) : random.pick([...open.keys()]);
    const request = open.get(process) ?? random.pick(workload.requests(++fresh, 1 + random.int(fresh)));
    const [f, argument, result, key] = request;
    const type = !open.delete(process)
      ? 'invoke'
      : random.chance(0.85)
        ? 'ok'
        : random.pick(['fail', 'info'] as const);
    if (type === 'invoke') open.set(process, request);
    const index = history.length;
    const entry = {
      index,
      time: index * 1e6,
      process,
      type,
      f,
      value: perhapsOdd(type === 'ok' ? result : argument),
    } as const;
    history.push({ ...entry, ...(key !== undefined && { key: perhapsOdd(key) }) });
  }
  return history;
}

/** Entries as other programs write them: with fields missing, added, renamed, or in another order. */
export function foreignEntries(random: Random, history: History): readonly JsonObject[] {
  const optional = ['index', 'time', 'node', 'error', 'extra'].filter(() => random.chance(0.5));
  const names = random.shuffle(['process', 'type', 'f', 'value', 'key', ...optional]);
  const client = random.pick(['process', 'process', 'process', 'client', 'session']);
  return history.map((operation) => {
    const all: Partial<JsonObject> = { ...operation, node: 'n1', error: null, extra: anyValue(random) };
    const fields = names.flatMap((name) => {
      const value = random.chance(0.005) ? anyValue(random) : all[name];
      return value === undefined ? [] : [[name === 'process' ? client : name, value] as const];
    });
    return Object.fromEntries(fields);
  });
}

/** One record for each call, with its start and its end. */
function callRecords(history: History, isNested: boolean): readonly JsonObject[] {
  return pairCalls(history).map(({ invoke, completion = invoke }): JsonObject => {
    const { process, f, key = 'k', time } = invoke;
    const { value, time: end } = completion;
    if (!isNested)
      return { client: process, op: f, key, value: invoke.value ?? value, start_ns: time, end_ns: end };
    const input = {
      Op: Math.max(0, ['get', 'put', 'append'].indexOf(f)),
      Key: key,
      Value: invoke.value ?? '',
    };
    return { ClientId: process, Input: input, Call: time, Output: { Value: value }, Return: end };
  });
}

function table(random: Random, records: readonly JsonObject[]): string {
  const separator = random.pick([',', ';', '\t', '|']);
  const cell = (value: Json): string => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return /^\w*$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
  };
  const rows = [Object.keys(records[0]), ...records.map((record) => Object.values(record))];
  return rows.map((row) => `${row.map(cell).join(separator)}\n`).join('');
}

/** A function that writes values in one of the styles of this notation. */
export function anyWriter(random: Random, notation: 'json' | 'edn'): (value: Json) => string {
  const indented = (value: Json): string => JSON.stringify(value, null, 1);
  const keywords = (value: Json): string => writeEdn(value).replaceAll(/(?<=[ [])"([a-z]+)"/g, ':$1');
  const styles: Record<typeof notation, ((value: Json) => string)[]> = {
    json: [(value) => JSON.stringify(value), indented, (value) => indented(value).replaceAll(/\n */g, ' ')],
    edn: [writeEdn, keywords, (value) => `#jepsen.history.Op${keywords(value).replaceAll(', ', '\n ')}`],
  };
  return random.pick(styles[notation]);
}

export function sampleText(random: Random, history: History): string {
  // Few histories fit the first two formats, so those get a second chance.
  for (const name of ['plume', 'porcupine-kv', random.pick(formats).name] as const) {
    try {
      if (random.chance(0.5)) return formatHistory(history, name);
    } catch (error) {
      // The format cannot express this history.
      if (!(error instanceof UsageError)) throw error;
    }
  }
  const records = random.chance(0.7)
    ? foreignEntries(random, history)
    : callRecords(history, random.chance(0.3));
  if (random.chance(0.2)) return table(random, records);
  const write = anyWriter(random, random.pick(['json', 'edn']));
  const wrapped = { name: anyValue(random), history: records, seed: anyValue(random) };
  return random.pick([`${records.map(write).join('\n')}\n`, write(records), write(wrapped)]);
}
