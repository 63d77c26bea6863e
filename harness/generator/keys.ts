/**
 * Independent keys: many small tests at the same time, each on its own object. Each history is short enough to check,
 * while the system stays busy. The idea is Jepsen's (jepsen.independent/concurrent-generator).
 */
import type { Operation } from '../history/operation.ts';
import { canonical, equal, type Json } from '../base/json.ts';
import { requireCount } from './arguments.ts';
import { defer } from './defer.ts';
import type { Generator, GeneratorContext, PlannedOperation, Step, Thread } from './generator.ts';
import { onGroups, type Refill } from './groups.ts';
import { isOperation } from './step.ts';
import { stream } from './stream.ts';
import { Wrapper } from './wrapper.ts';

class OnKey extends Wrapper {
  readonly #key: Json;

  constructor(inner: Generator, key: Json) {
    super(inner);
    this.#key = key;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    const { f, value, time, thread } = step.operation;
    const operation: PlannedOperation = { f, value, key: this.#key, time, thread };
    return { operation, next: this.around(step.next) };
  }

  /** Ignores events for the previous key, whose operations may still be running. */
  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    if (event.key === undefined || !equal(event.key, this.#key)) return this;
    return super.update(context, event, thread);
  }

  protected around(inner: Generator): Generator {
    return new OnKey(inner, this.#key);
  }
}

/**
 * Sets the key of the generator's operations. Their random values do not depend on other keys.
 *
 * @example onKey('x', repeat(op('read')))
 */
export function onKey(key: Json, generator: Generator): Generator {
  return stream(canonical(key), new OnKey(generator, key));
}

/** A list of keys, or a function that returns the key at an index, and undefined if there are no more keys. */
export type KeySource = readonly Json[] | ((index: number) => Json | undefined);

/**
 * Works on several keys at once, with a group of `threadsPerKey` threads for each key. Each group uses the generator
 * that `generatorFor` returns for its key, and moves on to the next key when that generator has no more operations. If
 * the threads do not divide evenly, the last group is smaller. The nemesis counts as a thread, so use this within
 * `clients`.
 *
 * @throws UsageError if `threadsPerKey` is not an integer of at least 1.
 * @example clients(concurrentKeys(2, (index) => index, (key) => limit(100, repeat(op('write', key)))))
 */
export function concurrentKeys(
  threadsPerKey: number,
  keys: KeySource,
  generatorFor: (key: Json) => Generator,
): Generator {
  requireCount('The number of threads per key', threadsPerKey, 1);
  const keyAt = typeof keys === 'function' ? keys : (index: number): Json | undefined => keys[index];
  const refillFrom =
    (index: number): Refill =>
    () => {
      const key = keyAt(index);
      return key === undefined
        ? undefined
        : { generator: onKey(key, generatorFor(key)), rest: refillFrom(index + 1) };
    };
  return defer(({ threads }) => {
    const members = [];
    let refill = refillFrom(0);
    for (let start = 0; start < threads.length; start += threadsPerKey) {
      const first = refill();
      members.push({ threads: threads.slice(start, start + threadsPerKey), generator: first?.generator });
      refill = first?.rest ?? refill;
    }
    return onGroups(members, refill);
  });
}
