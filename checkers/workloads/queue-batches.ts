/**
 * Tells a queue's batches from elements that are lists, by comparing both ends of the queue. An enqueued list is a
 * batch if only single items come out. A dequeued list is a batch if it was not enqueued itself, but its items were.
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

  constructor(calls: readonly Call[], { allListsAreBatches = false } = {}) {
    const added = callsOf(calls, 'enqueue').map(({ invoke }) => invoke.value);
    this.#lists = new Set(allListsAreBatches ? [] : added.filter(isCollection).map(canonical));
    const dequeues = answered(calls, 'dequeue');
    this.areDequeued = dequeues.some(({ completion }) => this.#isBatch(completion.value));
    const taken = [...dequeues, ...answered(calls, 'drain')].flatMap((call) => this.listTaken(call));
    this.#areEnqueued = allListsAreBatches || (taken.length > 0 && !taken.some(isCollection));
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
    if (items === undefined) return false;
    if (this.#lists.size === 0) return true;
    const wasEnqueued = (list: Json): boolean => this.#lists.has(canonical(list));
    return !wasEnqueued(taken) && items.every(wasEnqueued);
  }
}
