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

/** The updates that need a value. A `delete` has none, and an `increment` has a default. */
const needsValue = (f: string): boolean => UPDATING.has(f) && !WITHOUT_VALUE.has(f);
const WITHOUT_VALUE: ReadonlySet<string> = new Set(['delete', 'increment', 'decrement', 'send']);
const ACKNOWLEDGEMENTS: readonly Json[] = [true, '', 'ok', 'OK'];

function hasGap(value: Json): boolean {
  return value === null || (typeof value === 'object' && Object.values(value).some(hasGap));
}

/** Whether `got` is `asked` with values in place of some nils. */
function fills(asked: Json, got: Json): boolean {
  if (asked === null) return true;
  if (typeof asked !== 'object' || typeof got !== 'object' || got === null) return asked === got;
  const parts = new Map<string, Json>(Object.entries(got));
  return (
    isJsonObject(asked) === isJsonObject(got) &&
    parts.size === Object.keys(asked).length &&
    Object.entries<Json>(asked).every(
      ([name, part]) => parts.has(name) && fills(part, parts.get(name) ?? null),
    )
  );
}

/**
 * Gives an update the value that only its completion has, as Knossos does. An invocation must then wait for its
 * completion, so the entries are held from the first update on that lacks a value or a part of it.
 */
export class CompletedValues implements Transform {
  excuse: string | undefined;
  hints: readonly string[] = [];

  async *apply(batches: Batches): Batches {
    const held: Operation[] = [];
    for await (const batch of batches) {
      if (held.length === 0 && !batch.some(lacksValue)) yield batch;
      else for (const entry of batch) held.push(entry);
    }
    if (held.length > 0) yield this.#complete(held);
  }

  #complete(entries: readonly Operation[]): readonly Operation[] {
    const calls = pairCalls(entries).filter(({ invoke }) => lacksValue(invoke));
    const changed = new Map<Operation, Operation>();
    for (const { invoke, completion } of calls) {
      // Other completions often have an error in place of the value.
      if (completion?.type !== 'ok') continue;
      const { value } = completion;
      if (ACKNOWLEDGEMENTS.includes(value) || equal(invoke.value, value) || !fills(invoke.value, value))
        continue;
      changed.set(invoke, { ...invoke, value });
      if (changed.size === 1) this.hints = [describeCompleted(invoke, value)];
      this.excuse ??= describeVersionedCas(invoke, value);
    }
    const completed = new Set([...changed.keys()].map(({ f }) => f));
    // A crashed update has a value that nobody knows. An order without it is valid, but a violation may be none.
    const dropped = new Set<Operation | undefined>();
    for (const { invoke, completion } of calls) {
      if (!completed.has(invoke.f) || (completion?.type ?? 'info') !== 'info') continue;
      dropped.add(invoke).add(completion);
      this.excuse ??=
        `The history fails, but the ${invoke.f} at operation ${invoke.index} may explain that: its outcome is ` +
        'unknown, and only completions have the values. Record the value of each update in its invocation.';
    }
    return entries.filter((entry) => !dropped.has(entry)).map((entry) => changed.get(entry) ?? entry);
  }
}

function lacksValue(entry: Operation): boolean {
  const { type, f, value } = entry;
  if (type !== 'invoke' || (value !== null && typeof value !== 'object') || !needsValue(f)) return false;
  // A cas that expects nil is common, and must not make a large file wait.
  const isPlainCas = f === 'cas' && Array.isArray(value) && !Array.isArray(value[1]);
  return !isPlainCas && hasGap(value) && !hasSteps(value) && isClient(entry);
}

function describeCompleted({ f, index }: Operation, value: Json): string {
  return (
    `the ${f} at operation ${index} got its value ${show(value)} from its completion; if that is a result, add ` +
    `--ignore-results ${f}`
  );
}

/** Jepsen's tests of versioned registers invoke a cas with `[nil [expected next]]`, and learn the version later. */
function describeVersionedCas({ f, index, key, value: asked }: Operation, got: Json): string | undefined {
  if (f !== 'cas' || asked === null) return undefined;
  const fields = key === undefined ? 'value=value.1' : 'key=value.0,value=value.1.1, and no --key';
  return (
    `The history fails, but its values may be [version, value]: the cas at operation ${index} was invoked with ` +
    `${show(asked)} and completed with ${show(got)}. To check the values alone, use --field ${fields}.`
  );
}
