/**
 * A key-value store. An operation's `key` names the key. Keys are independent, so a history is split by key, and
 * the model of one key (`perKey`) has the value itself as its state. The model of the whole store is for histories
 * that are not split.
 *
 * The names of etcd and Porcupine (get, put) and those of Jepsen (read, write) mean the same here.
 */
import { canonical, equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { textMonitor } from '../linearizable/monitors/register/texts.ts';
import { registerMonitor } from '../linearizable/monitors/register/monitor.ts';
import { casAccess, changesNothing, missed, readAccess } from './register.ts';
import { foreseeGrowth } from './growing.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, pairOf, type Foresight, type Model } from './model.ts';
import type { ModelOperation } from './operation.ts';

interface Store {
  /** The value of a key that was never put, or was deleted. */
  readonly absent: Json;
  /** The values by canonical key. None equals `absent`, so equal stores are equal JSON. */
  readonly values: JsonObject;
}

const nameOf = ({ key = null }: ModelOperation): string => canonical(key);
const reads = (f: string): boolean => f === 'get' || f === 'read';
const overwrites = (f: string): boolean => f === 'put' || f === 'write' || f === 'delete';

function storeFrom(init: Json = null): Store {
  if (!isJsonObject(init)) return { absent: init, values: {} };
  const entries = Object.entries(init).filter(([, held]) => held !== null);
  return { absent: null, values: Object.fromEntries(entries.map(([key, held]) => [canonical(key), held])) };
}

/** The value of a key. `??` would be wrong here: a key may hold nil while absent keys hold another value. */
function heldIn({ absent, values }: Store, name: string): Json {
  const held = Object.hasOwn(values, name) ? values[name] : undefined;
  return held === undefined ? absent : held;
}

function withValue(store: Store, name: string, value: Json): Store {
  const { [name]: _replaced, ...others } = store.values;
  return { ...store, values: equal(value, store.absent) ? others : { ...others, [name]: value } };
}

/** Appends one element to a list, or a string to a string or to nil. */
function append(value: Json, addition: Json): Json | undefined {
  if (Array.isArray(value)) return [...(value as readonly Json[]), addition];
  if (typeof addition === 'string' && (typeof value === 'string' || value === null))
    return (value ?? '') + addition;
  return value === null ? [addition] : undefined;
}

function stepKey(current: Json, operation: ModelOperation, absent: Json): Json | undefined {
  const { f, argument, result } = operation;
  if (reads(f)) return result === undefined || equal(result, current) ? current : undefined;
  if (f === 'append') return append(current, argument);
  if (f === 'delete') return absent;
  if (f !== 'cas') return argument;
  const [expected, next] = pairOf(operation);
  const matched = equal(expected, current);
  if (missed(operation)) return matched ? undefined : current;
  return matched ? next : undefined;
}

/** The `Foresight` for one key, from the values that were read and the values that compare-and-sets expected. */
function foreseeKey(operations: readonly ModelOperation[]): Foresight<Json> {
  const found = operations.flatMap((operation) => {
    if (operation.f === 'cas') return [pairOf(operation)[0]];
    return reads(operation.f) && operation.result !== undefined ? [operation.result] : [];
  });
  const onlyGrows = operations.every(({ f }) => f === 'append' || reads(f));
  return foreseeGrowth(found, onlyGrows);
}

const shared = {
  name: 'kv',
  summary: 'values under keys: get, put, append, compare-and-set, delete',
  operations: {
    get: "returns the key's value",
    read: 'alias of get',
    put: "sets the key's value",
    write: 'alias of put',
    append: 'appends to a string or a list',
    cas: 'takes [expected, next]',
    delete: 'deletes the key',
  },
  pure: (operation: ModelOperation) => reads(operation.f) || changesNothing(operation),
  describe(operation: ModelOperation) {
    const { f, argument, result, key } = operation;
    const asked = key === undefined ? f : `${f} ${show(key)}`;
    if (reads(f)) return `${asked} → ${show(result)}`;
    return `${asked}${f === 'delete' ? '' : ` ${show(argument)}`}${missed(operation) ? ' (did not match)' : ''}`;
  },
} as const;

/** The first monitor handles a key without appends and deletes. The second handles a key that holds a string. */
const MONITORS = [
  registerMonitor({ read: ['get', 'read'], write: ['put', 'write'], cas: ['cas'] }),
  textMonitor,
];

const isBlind = ({ f }: ModelOperation): boolean => overwrites(f);

function oneKey(key: Json, init: Json | undefined): Model {
  const store = storeFrom(init);
  const held = heldIn(store, canonical(key));
  return defineModel<Json>({
    init: () => held,
    step: (value, operation) => stepKey(value, operation, store.absent),
    blind: isBlind,
    cell(operation) {
      const { f, argument } = operation;
      if (reads(f)) return readAccess(operation);
      if (overwrites(f)) return { leaves: f === 'delete' ? store.absent : argument };
      return f === 'cas' ? casAccess(operation) : undefined;
    },
    monitors: MONITORS,
    foresee: foreseeKey,
    // With the spread first, V8 would give the model of each key a shape of its own.
    ...shared,
  });
}

/**
 * The model of a key-value store. `init` is an object from key to value, and other keys hold nil. Any other `init`
 * is the value of every absent key (`""` in Porcupine's histories).
 */
export const kv = defineModel<Store>({
  ...shared,
  init: storeFrom,
  step(store, operation) {
    const name = nameOf(operation);
    const current = heldIn(store, name);
    const next = stepKey(current, operation, store.absent);
    if (next === undefined) return undefined;
    return next === current ? store : withValue(store, name, next);
  },
  commutes: (a, b) => nameOf(a) !== nameOf(b),
  perKey: oneKey,
  key: ({ values }) => canonical(values),
  describeState({ absent, values }) {
    const entries = Object.entries(values);
    if (entries.length === 0) return `empty (every key holds ${show(absent)})`;
    return entries.map(([name, value]) => `${name} = ${show(value)}`).join(', ');
  },
});
