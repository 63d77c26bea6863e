/**
 * Splits the calls of a history into independent parts, and leaves out calls that carry no information.
 *
 * Splitting is exact if the parts do not influence each other (locality: Herlihy and Wing; P-compositionality: Horn
 * and Kroening). An operation's `key` and a model's `partition` declare such parts.
 */
import type { Json } from '../../harness/base/json.ts';
import { guarded, refuseUnknown } from '../models/guard.ts';
import { defineModel, type Model } from '../models/model.ts';
import { productModel } from './product-model.ts';
import { ABSENT, NEVER, type Calls } from './calls.ts';

/** The calls on one independent part, in order of invocation. */
export interface Part {
  /** Undefined if the history does not name parts. */
  readonly key: Json | undefined;
  readonly calls: Calls;
}

/** Marks a key that is not split further, because some operation on it concerns several of the model's parts. */
const WHOLE = -1;

/** Throws a UsageError at the first call that the model does not know. */
export function requireKnown(calls: Calls, model: Model): void {
  const unknown = calls.functions.map((f) => !Object.hasOwn(model.operations, f));
  if (!unknown.includes(true)) return;
  const call = calls.columns.f.findIndex((f) => unknown[f]);
  if (call !== -1) refuseUnknown(model, { f: calls.operation(call).f, invoked: calls.columns.invoked[call] });
}

/** Leaves out crashed pure calls, which neither change the state nor show it. Changes `calls` in place. */
export function withoutSilent(calls: Calls, model: Model): Calls {
  const isSilent = (call: number): boolean => {
    const operation = calls.operation(call);
    return guarded(model, 'pure', operation, () => model.pure?.(operation) === true);
  };
  return calls.drop(calls.crashed().filter(isSilent));
}

/** Splits by key, and within a key by `Model.partition` if each operation has a part. Reorders `calls` in place. */
export function splitCalls(calls: Calls, model: Model): Part[] {
  const isOnePart = model.partition === undefined && calls.columns.key.every((key) => key === ABSENT);
  if (isOnePart && calls.length > 0) return [{ key: undefined, calls }];
  const parts = new PartNumbers(calls, partitionCalls(calls, model));
  const starts = parts.starts();
  const sorted = sortByPart(calls, parts.ofCall, starts);
  return parts.keys.map((key, part) => new PartView(key, sorted, starts[part], starts[part + 1]));
}

/** Creates its `Calls` on each use, because thousands of long-lived views would slow down garbage collection. */
class PartView implements Part {
  readonly key: Json | undefined;
  readonly length: number;
  readonly #all: Calls;
  readonly #start: number;

  constructor(key: Json | undefined, all: Calls, start: number, end: number) {
    this.key = key;
    this.length = end - start;
    this.#all = all;
    this.#start = start;
  }

  get calls(): Calls {
    return this.#all.range(this.#start, this.#start + this.length);
  }

  get completed(): number {
    const { returned } = this.#all.columns;
    let count = 0;
    for (let call = this.#start; call < this.#start + this.length; call++)
      if (returned[call] !== NEVER) count++;
    return count;
  }
}

/** Counts the calls of a part without creating its `Calls`. */
export function sizeOf(part: Part): Pick<Calls, 'length' | 'completed'> {
  return part instanceof PartView ? part : part.calls;
}

/** For each call, the id of its part within its key, or WHOLE. Undefined if the model has no `partition`. */
function partitionCalls(calls: Calls, model: Model): Int32Array | undefined {
  if (model.partition === undefined) return undefined;
  const { key } = calls.columns;
  const parts = new Int32Array(calls.length);
  const unsplitKeys = new Set<number>();
  for (let call = 0; call < calls.length; call++) {
    const operation = calls.operation(call);
    const part = guarded(model, 'partition', operation, () => model.partition?.(operation));
    if (part === undefined) unsplitKeys.add(key[call]);
    else parts[call] = calls.values.idOf(part);
  }
  if (unsplitKeys.size === 0) return parts;
  return parts.map((part, call) => (unsplitKeys.has(key[call]) ? WHOLE : part));
}

/** Numbers the parts in order of their first calls. */
class PartNumbers {
  readonly keys: (Json | undefined)[] = [];
  readonly ofCall: Int32Array;
  readonly #sizes: number[] = [];

  constructor(calls: Calls, partitions: Int32Array | undefined) {
    const { key } = calls.columns;
    const width = partitions === undefined ? 1 : calls.values.size + 1;
    const numbers = new Map<number, number>();
    this.ofCall = new Int32Array(calls.length);
    for (let call = 0; call < calls.length; call++) {
      const keyId = key[call];
      const partitionId = partitions?.[call] ?? WHOLE;
      // Packs both ids into one map key. WHOLE and ABSENT are -1, so each id is shifted by one.
      const packedIds = (keyId + 1) * width + (partitionId + 1);
      let part = numbers.get(packedIds);
      if (part === undefined) {
        part = this.keys.push(keyOf(calls, keyId, partitionId)) - 1;
        numbers.set(packedIds, part);
        this.#sizes.push(0);
      }
      this.ofCall[call] = part;
      this.#sizes[part]++;
    }
  }

  /** The start of each part when all calls are sorted by part. The last entry is the end of the last part. */
  starts(): Int32Array {
    const starts = new Int32Array(this.#sizes.length + 1);
    this.#sizes.forEach((size, part) => (starts[part + 1] = starts[part] + size));
    return starts;
  }
}

function keyOf({ values }: Calls, key: number, part: number): Json | undefined {
  if (part === WHOLE) return key === ABSENT ? undefined : values.at(key);
  return key === ABSENT ? values.at(part) : [values.at(key), values.at(part)];
}

/** Puts the calls of each part together, in order of invocation. */
function sortByPart(calls: Calls, partOfCall: Int32Array, starts: Int32Array): Calls {
  const partCount = starts.length - 1;
  if (partCount <= 1) return calls;
  const nextPlace = starts.slice();
  const order = new Int32Array(calls.length);
  for (let call = 0; call < calls.length; call++) order[nextPlace[partOfCall[call]]++] = call;
  return calls.reorder(order);
}

export interface StartedModel {
  readonly model: Model;
  readonly init: Json | undefined;
}

/** The model for one part: the model of its key if there is one, otherwise the model of the whole object. */
export function modelOfPart(started: StartedModel, { key, calls }: Part): StartedModel {
  const { model, init } = started;
  if (model.partition !== undefined || model.perKey === undefined) return started;
  if (key !== undefined) return modelOfKey(started, key);
  const keys = new Set(calls.columns.key);
  if (keys.size === 0 || keys.has(ABSENT)) return started;
  // The history has keys but was not split, so the state must combine the states of all keys.
  const names = [...keys].map((keyId) => calls.values.at(keyId));
  return { model: defineModel(productModel(model, init, names)), init: undefined };
}

export function modelOfKey({ model, init }: StartedModel, key: Json | undefined): StartedModel {
  if (key === undefined || model.partition !== undefined || model.perKey === undefined)
    return { model, init };
  const keyModel = guarded(model, 'perKey', undefined, () => model.perKey?.(key, init));
  return { model: keyModel ?? model, init: undefined };
}
