/**
 * Tells a queue's batches from its elements. Both may be lists, so the other end of the queue decides: a list is a
 * batch if what it holds, and not the list itself, appears there.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Call } from '../../harness/history/operation.ts';
import { answered, callsOf, elementsIn, itemsIn, type Answered } from '../common/elements.ts';

const isCollection = (value: Json): boolean => itemsIn(value) !== undefined;

export class Batches {
  /** Whether some dequeue returned a batch. */
  readonly areDequeued: boolean;
  /** Whether lists count as elements, though all of them could be batches. */
  readonly areAmbiguous: boolean;
  readonly #areEnqueued: boolean;
  /** The enqueued lists that may be elements. */
  readonly #lists: ReadonlySet<string>;

  /** @param areAll whether every list is a batch */
  constructor(calls: readonly Call[], areAll = false) {
    const added = callsOf(calls, 'enqueue').map(({ invoke }) => invoke.value);
    this.#lists = new Set(areAll ? [] : added.filter(isCollection).map(canonical));
    const dequeues = answered(calls, 'dequeue');
    this.areDequeued = dequeues.some(({ completion }) => this.#isBatch(completion.value));
    const taken = [...dequeues, ...answered(calls, 'drain')].flatMap((call) => this.listTaken(call));
    this.#areEnqueued = areAll || (taken.length > 0 && !taken.some(isCollection));
    this.areAmbiguous = this.#lists.size > 0 && !this.#areEnqueued && taken.length > 0;
  }

  listAdded({ invoke: { value } }: Call): readonly Json[] {
    return (this.#areEnqueued ? itemsIn(value) : undefined) ?? [value];
  }

  listTaken(call: Answered): readonly Json[] {
    const { value } = call.completion;
    return call.invoke.f === 'drain' || this.#isBatch(value) ? elementsIn(call) : [value];
  }

  #isBatch(taken: Json): boolean {
    const items = itemsIn(taken);
    if (items === undefined || this.#lists.size === 0) return items !== undefined;
    return !this.#lists.has(canonical(taken)) && items.every((item) => this.#lists.has(canonical(item)));
  }
}
