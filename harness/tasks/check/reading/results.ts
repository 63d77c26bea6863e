/**
 * The checks take an update's value from its request, and learn from its response only that it succeeded. Some programs
 * put more into the response: that the call was refused, or the value that the client chose after the invocation.
 */
import { Refusals } from '../../../../checkers/common/refusals.ts';
import { equal, isJsonObject, type Json } from '../../../base/json.ts';
import { isUpdate, UPDATING } from '../../../history/formats/fields/vocabulary.ts';
import { hasSteps } from '../../../history/formats/independent.ts';
import { isClient, pairCalls, type Operation } from '../../../history/operation.ts';
import { show } from '../../../history/words.ts';
import type { Batches, Transform } from './transforms.ts';

/** Turns calls that returned false into failures. */
export class RefusedCalls implements Transform {
  readonly #refusals = new Refusals();
  #first: Operation | undefined;

  get hints(): readonly string[] {
    if (this.#first === undefined) return [];
    const { f, index } = this.#first;
    const remedy = isUpdate(f) ? `; if false means something else, add --ignore-results ${f}` : '';
    return [
      `the ${f} that ended at operation ${index} returned false, and such calls count as failed${remedy}`,
    ];
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) yield this.#mark(batch);
  }

  /** Copies the batch only if an entry changes. */
  #mark(batch: readonly Operation[]): readonly Operation[] {
    let copy: Operation[] | undefined;
    for (let at = 0; at < batch.length; at++) {
      const marked = this.#refusals.mark(batch[at]);
      if (marked === batch[at]) continue;
      (copy ??= [...batch])[at] = marked;
      if (marked.type === 'fail') this.#first ??= marked;
    }
    return copy ?? batch;
  }
}

/** A `delete` has no value, and an `increment` has a default. */
const needsValue = (f: string): boolean => UPDATING.has(f) && !WITHOUT_VALUE.has(f);
const WITHOUT_VALUE: ReadonlySet<string> = new Set(['delete', 'increment', 'decrement', 'send']);
const ACKNOWLEDGEMENTS: readonly Json[] = [true, '', 'ok', 'OK'];

function containsNil(value: Json): boolean {
  return value === null || (typeof value === 'object' && Object.values(value).some(containsNil));
}

/** Whether `returned` equals `requested`, except that it may have values in place of nils. */
function fillsNils(requested: Json, returned: Json): boolean {
  if (requested === null) return true;
  if (typeof requested !== 'object' || typeof returned !== 'object' || returned === null)
    return requested === returned;
  const parts = new Map<string, Json>(Object.entries(returned));
  return (
    isJsonObject(requested) === isJsonObject(returned) &&
    parts.size === Object.keys(requested).length &&
    Object.entries<Json>(requested).every(
      ([name, part]) => parts.has(name) && fillsNils(part, parts.get(name) ?? null),
    )
  );
}

/**
 * Copies an update's value from its completion if its invocation lacks it, as Knossos does. That needs lookahead, so
 * all entries are buffered from the first such invocation on.
 */
export class CompletedValues implements Transform {
  whyUnsureOfViolation: string | undefined;
  hints: readonly string[] = [];

  async *apply(batches: Batches): Batches {
    const buffered: Operation[] = [];
    for await (const batch of batches) {
      if (buffered.length === 0 && !batch.some(lacksValue)) yield batch;
      else for (const entry of batch) buffered.push(entry);
    }
    if (buffered.length > 0) yield this.#complete(buffered);
  }

  #complete(entries: readonly Operation[]): readonly Operation[] {
    const calls = pairCalls(entries).filter(({ invoke }) => lacksValue(invoke));
    const changed = new Map<Operation, Operation>();
    for (const { invoke, completion } of calls) {
      // Other completions often have an error in place of the value.
      if (completion?.type !== 'ok') continue;
      const { value } = completion;
      if (ACKNOWLEDGEMENTS.includes(value) || equal(invoke.value, value) || !fillsNils(invoke.value, value))
        continue;
      changed.set(invoke, { ...invoke, value });
      if (changed.size === 1) this.hints = [describeCompleted(invoke, value)];
      this.whyUnsureOfViolation ??= describeVersionedCas(invoke, value);
    }
    const completed = new Set([...changed.keys()].map(({ f }) => f));
    // The value of a crashed update is unknown, so the update is dropped. A pass without it is still valid, because it
    // may not have happened. A violation is uncertain, because the update might explain it.
    const dropped = new Set<Operation | undefined>();
    for (const { invoke, completion } of calls) {
      if (!completed.has(invoke.f) || (completion?.type ?? 'info') !== 'info') continue;
      dropped.add(invoke).add(completion);
      this.whyUnsureOfViolation ??=
        `The history fails, but the ${invoke.f} at operation ${invoke.index} may explain that: its outcome is ` +
        'unknown, and only completions have the values. Record the value of each update in its invocation.';
    }
    return entries.filter((entry) => !dropped.has(entry)).map((entry) => changed.get(entry) ?? entry);
  }
}

function lacksValue(entry: Operation): boolean {
  const { type, f, value } = entry;
  if (type !== 'invoke' || (value !== null && typeof value !== 'object') || !needsValue(f)) return false;
  // A cas that expects nil is common and complete, and must not cause a large file to be buffered.
  const isPlainCas = f === 'cas' && Array.isArray(value) && !Array.isArray(value[1]);
  return !isPlainCas && containsNil(value) && !hasSteps(value) && isClient(entry);
}

function describeCompleted({ f, index }: Operation, value: Json): string {
  return (
    `the ${f} at operation ${index} got its value ${show(value)} from its completion; if that is a result, add ` +
    `--ignore-results ${f}`
  );
}

/** Jepsen's tests of versioned registers invoke a cas with `[nil [expected next]]`, and learn the version later. */
function describeVersionedCas(
  { f, index, key, value: requested }: Operation,
  returned: Json,
): string | undefined {
  if (f !== 'cas' || requested === null) return undefined;
  const fields = key === undefined ? 'value=value.1' : 'key=value.0,value=value.1.1, and no --key';
  return (
    `The history fails, but its values may be [version, value]: the cas at operation ${index} was invoked with ` +
    `${show(requested)} and completed with ${show(returned)}. To check the values alone, use --field ${fields}.`
  );
}
