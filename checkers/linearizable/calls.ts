/**
 * The calls of a history, or of one part of it, with one typed array for each field instead of an object for each call.
 * Threads can then share the calls without a copy, and an algorithm reads only the columns that it needs.
 */
import { lowerBound } from '../../harness/base/searching.ts';
import type { ModelOperation } from '../models/operation.ts';
import type { Values } from '../common/values.ts';

/** `returned` of a crashed call. It is later than everything else, so the call overlaps all that follow. */
export const NEVER = 0x7fffffff;
/** `result` of a call that crashed or is optional, and `key` of a call without a key. */
export const ABSENT = -1;

/** Positions are indices in the history. Values and keys are ids in `values`. */
export interface CallColumns {
  /** Position of the invocation. Ascending. */
  readonly invoked: Int32Array;
  /** Position of the return, or NEVER. */
  readonly returned: Int32Array;
  /** Index in `functions`. */
  readonly f: Uint16Array;
  readonly argument: Int32Array;
  /** ABSENT for a crashed call and for an optional one. */
  readonly result: Int32Array;
  /** ABSENT if the history names no key. */
  readonly key: Int32Array;
  readonly process: Int32Array;
  /** Nanoseconds since the start of the test. `returnedAt` has no meaning for a crashed call. */
  readonly invokedAt: Float64Array;
  readonly returnedAt: Float64Array;
}

/** The operations of one key, in the order of their invocations. */
export class Calls {
  readonly columns: CallColumns;
  readonly functions: readonly string[];
  readonly values: Values;
  readonly length: number;

  constructor(columns: CallColumns, functions: readonly string[], values: Values) {
    this.columns = columns;
    this.functions = functions;
    this.values = values;
    this.length = columns.invoked.length;
  }

  /** The name of the call's function, such as `dequeue`. */
  nameOf(call: number): string {
    return this.functions[this.columns.f[call]];
  }

  hasCrashed(call: number): boolean {
    return this.columns.returned[call] === NEVER;
  }

  /** Whether the call is optional: it may take effect before its return or not at all, and its answer is ignored. */
  isOptional(call: number): boolean {
    return this.columns.result[call] === ABSENT && !this.hasCrashed(call);
  }

  get completed(): number {
    return this.length - this.crashed().length;
  }

  crashed(): number[] {
    const { returned } = this.columns;
    const calls: number[] = [];
    for (let call = returned.indexOf(NEVER); call !== -1; call = returned.indexOf(NEVER, call + 1))
      calls.push(call);
    return calls;
  }

  operation(call: number): ModelOperation {
    const { f, argument, result, key } = this.columns;
    const resultId = result[call];
    const keyId = key[call];
    const name = this.functions[f[call]];
    const argumentValue = this.values.at(argument[call]);
    const resultValue = resultId === ABSENT ? undefined : this.values.at(resultId);
    if (keyId === ABSENT) return { f: name, argument: argumentValue, result: resultValue };
    return { f: name, argument: argumentValue, result: resultValue, key: this.values.at(keyId) };
  }

  operations(): ModelOperation[] {
    return Array.from({ length: this.length }, (_, call) => this.operation(call));
  }

  /** The calls in `[start, end)`, as a view that shares memory with this one. */
  range(start: number, end: number): Calls {
    const { columns } = this;
    const part: CallColumns = {
      invoked: columns.invoked.subarray(start, end),
      returned: columns.returned.subarray(start, end),
      f: columns.f.subarray(start, end),
      argument: columns.argument.subarray(start, end),
      result: columns.result.subarray(start, end),
      key: columns.key.subarray(start, end),
      process: columns.process.subarray(start, end),
      invokedAt: columns.invokedAt.subarray(start, end),
      returnedAt: columns.returnedAt.subarray(start, end),
    };
    return new Calls(part, this.functions, this.values);
  }

  /** The calls in the history before position `end`. A call that has not returned by then counts as crashed. */
  before(end: number): Calls {
    const count = lowerBound(this.columns.invoked, end);
    const prefix = new Calls(resized(this.columns, count), this.functions, this.values);
    const { returned, result } = prefix.columns;
    for (let call = 0; call < count; call++) {
      if (returned[call] < end) continue;
      returned[call] = NEVER;
      result[call] = ABSENT;
    }
    return prefix;
  }

  /** Like `pick`, but calls that are not `required` become optional. */
  pickWithOptional(calls: ArrayLike<number>, required: ReadonlySet<number>): Calls {
    const picked = this.pick(calls);
    const { result } = picked.columns;
    for (let place = 0; place < calls.length; place++) {
      if (!required.has(calls[place])) result[place] = ABSENT;
    }
    return picked;
  }

  /** Removes these calls, given in ascending order. Works in place, so the caller must use only the result. */
  drop(calls: readonly number[]): Calls {
    if (calls.length === 0) return this;
    const first = calls[0];
    // The calls that stay and come after the first dropped one. They move up to close the gaps.
    const moved = new Int32Array(this.length - first - calls.length);
    for (let call = first, dropped = 0; call < this.length; call++) {
      if (dropped < calls.length && calls[dropped] === call) dropped++;
      else moved[call - first - dropped] = call;
    }
    for (const name of COLUMNS) gather(this.columns[name], moved, this.columns[name].subarray(first));
    return this.range(0, this.length - calls.length);
  }

  reorder(order: Int32Array): this {
    const spare = new Float64Array(this.length);
    for (const name of COLUMNS) {
      gather(this.columns[name], order, spare);
      this.columns[name].set(spare);
    }
    return this;
  }

  pick(calls: ArrayLike<number>): Calls {
    const picked = newColumns(calls.length);
    const places = calls instanceof Int32Array ? calls : new Int32Array(calls);
    for (const name of COLUMNS) gather(this.columns[name], places, picked[name]);
    return new Calls(picked, this.functions, this.values);
  }
}

/** Columns of at least this many calls use shared memory. For fewer, copying is cheaper than allocating it. */
const SHARED_CALLS_MIN = 1 << 12;

/** One call takes two floats, six integers, and two bytes for the function. Wider columns come first, for alignment. */
const FLOAT_BYTES = 2 * 8;
const INTEGER_BYTES = 6 * 4;
const BYTES_PER_CALL = FLOAT_BYTES + INTEGER_BYTES + 2;

/** Columns for `length` calls, in one piece of memory. */
export function newColumns(length: number): CallColumns {
  const bytes = length * BYTES_PER_CALL;
  const buffer = length < SHARED_CALLS_MIN ? new ArrayBuffer(bytes) : new SharedArrayBuffer(bytes);
  const float64 = (place: number): Float64Array => new Float64Array(buffer, 8 * length * place, length);
  const int32 = (place: number): Int32Array =>
    new Int32Array(buffer, (FLOAT_BYTES + 4 * place) * length, length);
  // The fields have the same order as in `range`. With two orders, V8 would compile every algorithm twice.
  return {
    invoked: int32(0),
    returned: int32(1),
    f: new Uint16Array(buffer, (FLOAT_BYTES + INTEGER_BYTES) * length, length),
    argument: int32(2),
    result: int32(3),
    key: int32(4),
    process: int32(5),
    invokedAt: float64(0),
    returnedAt: float64(1),
  };
}

const COLUMNS = Object.keys(newColumns(0)) as readonly (keyof CallColumns)[];

/** A copy of the columns, cut or extended to this length. */
export function resized(columns: CallColumns, length: number): CallColumns {
  const copy = newColumns(length);
  for (const name of COLUMNS) copy[name].set(columns[name].subarray(0, length));
  return copy;
}

type Column = CallColumns[keyof CallColumns];

/** Copies one column at a time, because all columns together do not fit into the processor's cache. */
function gather(from: Column, places: Int32Array, to: Column): void {
  for (let at = 0; at < places.length; at++) to[at] = from[places[at]];
}
