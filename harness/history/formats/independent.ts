/**
 * Jepsen's independent tuples. In some of its histories, a client's value `[k, v]` means the value v of the key k. No
 * field of the file says so. Either the user says it, or the reads show it: a read that is invoked with `[k, nil]`
 * names its key, because a read of a single object is invoked without a value. So does a transaction `[k, steps]`.
 *
 * Splitting a single object into several would hide violations. So a value stays whole if it may be something else,
 * such as the argument of a compare-and-set, or a value with the name of the client that read or wrote it.
 */
import { canonical, equal, type Json } from '../../base/json.ts';
import type { Draft, Operation, ProcessId } from '../operation.ts';

export interface FormatOptions {
  /**
   * Whether clients' values are Jepsen's independent tuples. If so, reading splits each `[k, v]` into key and value.
   * By default, tuples stay values, and keys have a field of their own.
   */
  readonly independent?: boolean | undefined;
}

/**
 * Splits the operation's value into key and value. A completion may lack the key; it then has the key of its
 * invocation. Returns false if the value cannot be split: a success with a pair must repeat the key of its
 * invocation.
 */
export function splitTuple(operation: Draft, invocation: Operation | undefined): boolean {
  const { value, type } = operation;
  const key = invocation?.key;
  if (isPair(value) && (key === undefined || equal(value[0], key))) {
    [operation.key, operation.value] = value;
    return true;
  }
  if (key === undefined || (type === 'ok' && isPair(value))) return false;
  operation.key = key;
  return true;
}

/** Splits the values of operations that were first read as plain values. Returns the first one that cannot be split. */
export function splitTuples(operations: readonly Draft[]): Operation | undefined {
  const invocations = new Map<ProcessId, Operation>();
  for (const operation of operations) {
    if (operation.process === 'nemesis') continue;
    const invocation = operation.type === 'invoke' ? undefined : invocations.get(operation.process);
    if (!splitTuple(operation, invocation)) return operation;
    if (operation.type === 'invoke') invocations.set(operation.process, operation);
  }
  return undefined;
}

function isPair(value: Json): value is [Json, Json] {
  return Array.isArray(value) && value.length === 2;
}

/** Whether the value is surely a transaction, and not a list that a plain read or write happens to have. */
export function hasSteps(value: Json): boolean {
  return Array.isArray(value) && value.length > 0 && value.every(isStep);
}

const isStep = (step: Json): boolean =>
  Array.isArray(step) && step.length === 3 && ['r', 'w', 'append'].includes(step[0] as string);

/** Functions without an argument. If their invocation has a value, that value names a key. */
export const ASKING: ReadonlySet<string> = new Set([
  'read',
  'get',
  'dequeue',
  'pop',
  'poll',
  'peek',
  'drain',
]);

export class TupleSearch {
  readonly #keyOf = new Map<ProcessId, string>();
  readonly #processOf = new Map<string, ProcessId>();
  /** Whether a read or a transaction has shown that the first element is a key. */
  #isKeyNamed = false;
  /** Whether first elements and processes fail to pair up one to one, so that the element is not a client's name. */
  #isKeyShared = false;

  /** Takes the next client invocation. Returns whether values are tuples, as soon as that is certain. */
  take({ process, f, value, key }: Operation): boolean | undefined {
    if (key !== undefined || !isPair(value) || value[0] === null) return false;
    const name = canonical(value[0]);
    const isTransaction = !Array.isArray(value[0]) && hasSteps(value[1]);
    if (f === 'txn' && !isTransaction) return false;
    if (f === 'cas' && !isPair(value[1])) return false;
    // The id of a transaction would not recur.
    if (isTransaction) this.#isKeyNamed ||= this.#processOf.has(name);
    else if (ASKING.has(f)) {
      if (value[1] !== null) return false;
      this.#isKeyNamed = true;
    }
    const isOneToOne =
      (this.#keyOf.get(process) ?? name) === name && (this.#processOf.get(name) ?? process) === process;
    this.#isKeyShared ||= !isOneToOne;
    this.#keyOf.set(process, name);
    this.#processOf.set(name, process);
    return this.#isKeyNamed && this.#isKeyShared ? true : undefined;
  }

  /**
   * Decides after the last invocation, if `take` has not. Several clients that each keep to a first element of their
   * own do not prove tuples, because that element may be the client's name.
   */
  end(): boolean {
    return this.#isKeyNamed && this.#keyOf.size === 1;
  }
}
