/**
 * The operations of the replicated store. As in Riak, where a bucket has a type, the key tells which kind of
 * object is stored under it: `["counter", name]` a number, `["set", name]` a set, every other key a value,
 * which can be a list. So an operation on the wrong kind of object is refused before it enters the log.
 */
import { isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { fits, KEY_BYTES_MAX } from '../sizes.ts';
import { count } from '../options.ts';

export type Update = { readonly f: UpdateName; readonly key: Json; readonly value: Json };

/**
 * `write` sets a value, `delete` forgets a key of any kind, `cas` takes `[expected, next]`, and `append` adds one
 * element to a list. `add` adds a number to a counter or an element to a set, and `remove` takes an element out of a
 * set. `txn` takes a list of `["r", key, null]` and `["append", key, element]`, which take effect atomically; its own
 * key is null.
 */
export type UpdateName = 'write' | 'delete' | 'cas' | 'append' | 'add' | 'remove' | 'txn';

export type Kind = 'value' | 'counter' | 'set';

export type MicroOperation = readonly ['r', Json, null] | readonly ['append', Json, Json];

/** Each append copies its list, so a longer transaction could hold up the node for seconds. */
const STEPS_MAX = 256;

export const TAKES: Readonly<Record<UpdateName, string>> = {
  write: '{key, value}',
  delete: '{key}',
  cas: '{key, value}, where the value is [expected, next]',
  append: '{key, value}',
  add: '{key, value}, where the key is ["counter", name] and the value a whole number, or the key is ["set", name]',
  remove: '{key, value}, where the key is ["set", name]',
  txn: `{value}, a list of up to ${STEPS_MAX} steps ["r", key, null] and ["append", key, element]`,
};

export function kindOf(key: Json): Kind {
  if (!Array.isArray(key) || key.length !== 2) return 'value';
  const [kind] = key as readonly Json[];
  return kind === 'counter' || kind === 'set' ? kind : 'value';
}

function isMicroOperation(item: Json): item is MicroOperation {
  if (!Array.isArray(item) || item.length !== 3) return false;
  const [f, key, value] = item as readonly Json[];
  if (kindOf(key) !== 'value' || !fits(key, KEY_BYTES_MAX)) return false;
  return f === 'append' || (f === 'r' && value === null);
}

export function isTransaction(value: Json | undefined): value is readonly MicroOperation[] {
  return (
    Array.isArray(value) && value.length > 0 && value.length <= STEPS_MAX && value.every(isMicroOperation)
  );
}

const CHECKS: Readonly<Record<UpdateName, (key: Json, value: Json) => boolean>> = {
  write: (key) => kindOf(key) === 'value',
  delete: () => true,
  cas: (key, value) => kindOf(key) === 'value' && Array.isArray(value) && value.length === 2,
  append: (key) => kindOf(key) === 'value',
  add: (key, value) => kindOf(key) === 'set' || (kindOf(key) === 'counter' && Number.isSafeInteger(value)),
  remove: (key) => kindOf(key) === 'set',
  txn: (_key, value) => isTransaction(value),
};

function isUpdateName(f: Json | undefined): f is UpdateName {
  return typeof f === 'string' && Object.hasOwn(CHECKS, f);
}

export function isUpdate(given: JsonObject): given is Update & JsonObject {
  if (!isUpdateName(given.f)) return false;
  return 'key' in given && 'value' in given && CHECKS[given.f](given.key, given.value);
}

/** True for an operation that changes nothing. It needs no log entry and can be retried freely. */
export function isReadOnly(f: string, value: Json): boolean {
  if (f === 'read' || f === 'contains') return true;
  return f === 'txn' && isTransaction(value) && value.every(([step]) => step === 'r');
}

/** Makes a command take effect at most once: the client's session, and the command's number in it, from 1. */
export type Once = { readonly session: number; readonly sequence: number };

export type StoreCommand =
  /** Opens a session. The session's number is the index of this entry. */
  { readonly f: 'open-session' } | (Update & { readonly once: Once | null });

export type StoreQuery = {
  readonly f: 'read' | 'contains' | 'txn';
  readonly key: Json;
  readonly value: Json;
};

export function isOnce(value: Json | undefined): value is Once {
  return (
    isJsonObject(value) && [value.session, value.sequence].every((number) => count.accepts(number ?? null))
  );
}

export function isStoreCommand(value: Json | undefined): value is StoreCommand {
  if (!isJsonObject(value)) return false;
  if (value.f === 'open-session') return true;
  return isUpdate(value) && (value.once === null || isOnce(value.once));
}
