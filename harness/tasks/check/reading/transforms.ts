/**
 * Other programs record some operations in a form that the models do not expect. A `Transform` converts one such form,
 * batch by batch, while the history is read.
 */
import { itemsIn } from '../../../../checkers/common/elements.ts';
import { UsageError } from '../../../base/errors.ts';
import type { LeftOut } from '../../../history/checker.ts';
import { isTransaction } from '../../../history/formats/fields/entry-fields.ts';
import { hasSteps } from '../../../history/formats/independent.ts';
import { isClient, type Operation } from '../../../history/operation.ts';
import type { FormatName } from '../../../history/formats/read.ts';
import { show } from '../../../history/words.ts';
import type { Json } from '../../../base/json.ts';

/** Entries in batches, as they are read. */
export type Batches = AsyncIterable<readonly Operation[]>;

/** A stream of entries whose beginning can be inspected without consuming it. */
export class Preview implements Batches {
  readonly #rest: AsyncGenerator<readonly Operation[], undefined>;
  readonly #peeked: (readonly Operation[])[] = [];

  constructor(batches: Batches) {
    this.#rest = iterate(batches);
  }

  /** Whether the first operation of a client is a transaction, or the `init` before transactions. */
  async beginsWithTransaction(): Promise<boolean> {
    for (let place = 0; ; place++) {
      if (place === this.#peeked.length) {
        const { value: batch } = await this.#rest.next();
        if (batch === undefined) return false;
        this.#peeked.push(batch);
      }
      const first = this.#peeked[place].find(isClient);
      if (first !== undefined) return first.f === 'init' || isTransaction(first.value);
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<readonly Operation[], void> {
    yield* this.#peeked.splice(0);
    yield* this.#rest;
  }
}

async function* iterate(batches: Batches): AsyncGenerator<readonly Operation[], undefined> {
  yield* batches;
}

export interface Transform {
  apply(batches: Batches): Batches;
  /** What the user should know about the conversion, one sentence each. Complete after the last entry. */
  readonly notes?: readonly string[];
  /** The operations that the check does not get. Complete after the last entry. */
  readonly leftOut?: readonly LeftOut[];
  /** Why the history cannot pass without a further option. Complete after the last entry. */
  readonly doubt?: string | undefined;
  /** Why a violation is not certain. Complete after the last entry. */
  readonly excuse?: string | undefined;
  /** Notes that matter only if the history fails, because they may explain that. Complete after the last entry. */
  readonly hints?: readonly string[];
}

export const JEPSEN_FORMATS: readonly FormatName[] = ['jepsen-json', 'jepsen-edn', 'etcd-log'];

/** What a history is checked against. */
export interface Subject {
  /** Undefined if the check needs no model. It then assumes registers, unless there is a `checker`. */
  readonly model: string | undefined;
  readonly checker: string | undefined;
  /** Undefined if neither the user nor the format gives a first state. */
  readonly init: Json | undefined;
}

/** The transforms that a model or checker needs. */
export function chooseTransforms({ model, checker }: Subject): Transform[] {
  if (TRANSACTIONAL.includes(model)) return [nameTransactions(isTransaction)];
  // This checker also takes plain reads and writes, whose values may be any lists.
  if (checker === 'durability') return [nameTransactions(hasSteps)];
  return model === 'fifo-queue' ? [new Drains()] : [];
}

/** Models whose only operations are transactions. */
export const TRANSACTIONAL: readonly (string | undefined)[] = ['multi-register', 'multi-list'];

/** Some of Jepsen's tests call a transaction `read` if it only reads, and `write` if it only writes. */
function nameTransactions(fits: (value: Json) => boolean): Transform {
  return {
    async *apply(batches) {
      for await (const batch of batches) {
        yield batch.map((entry) => (entry.f !== 'txn' && fits(entry.value) ? { ...entry, f: 'txn' } : entry));
      }
    },
  };
}

/** Higher than any process number in a file (see harness/history/formats/process-numbers.ts). */
const PROCESSES_FROM = 2 ** 30 + 2 ** 29;

interface Drain {
  readonly invoked: Operation;
  /** Another client invoked or completed an operation during the drain. */
  isShared: boolean;
}

/**
 * Jepsen's tests of queues end with a `drain`: a client dequeues until the queue is empty, and returns the elements as
 * a list. The model of a queue knows only dequeues, so a drain is read as one dequeue for each element. The file has
 * no times for them: if other clients used the queue during the drain, each dequeue may have happened at any time of
 * it. So may those of a drain that returns a set, which has no order.
 */
class Drains implements Transform {
  readonly #open = new Map<Operation['process'], Drain>();
  /** The entries that are held back while a drain is open. */
  #held: Operation[] = [];
  /** Maps each drain's invocation and completion to the dequeue entries that replace it. */
  readonly #dequeues = new Map<Operation, readonly Operation[]>();
  #drains = 0;
  /** How many entries the conversion has added to the history. */
  #added = 0;
  #process = PROCESSES_FROM;
  doubt: string | undefined;

  get hints(): readonly string[] {
    if (this.#drains === 0) return [];
    return [`Queue drains (${this.#drains}) were read as dequeues, each with its own index.`];
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      const isUntouched = this.#open.size === 0 && this.#added === 0 && batch.every(({ f }) => f !== 'drain');
      yield isUntouched ? batch : batch.flatMap((entry) => this.#take(entry));
    }
    for (const { invoked } of this.#open.values()) throw crashedDrainError(invoked);
  }

  /** Takes an entry, and returns the entries that are ready to be passed on. */
  #take(entry: Operation): readonly Operation[] {
    const { process, type, f } = entry;
    if (process !== 'nemesis') {
      for (const [drainer, drain] of this.#open) if (drainer !== process) drain.isShared = true;
      if (f === 'drain' && type === 'invoke') this.#open.set(process, { invoked: entry, isShared: false });
      else if (f === 'drain') this.#finish(entry);
    }
    this.#held.push(entry);
    if (this.#open.size > 0) return [];
    const entries = this.#held.flatMap((held) => this.#numbered(held));
    this.#held = [];
    this.#dequeues.clear();
    return entries;
  }

  #finish(completion: Operation): void {
    const drain = this.#open.get(completion.process);
    if (drain === undefined) return;
    const { invoked } = drain;
    this.#open.delete(completion.process);
    this.#drains += 1;
    if (completion.type === 'info') throw crashedDrainError(invoked);
    // The last dequeue found nothing.
    const found = completion.type === 'fail' ? [] : [...getDrainedElements(completion), null];
    const first = this.#process;
    const isList = Array.isArray(completion.value);
    const isShared = drain.isShared || (!isList && found.length > 2);
    if (isShared) this.#process += found.length;
    if (isShared && isList && found.length > 2) {
      this.doubt ??=
        `Other clients used the queue during the drain at operation ${invoked.index}, so the order of its elements ` +
        'could not be checked. Drain with one client after all others have stopped, record each dequeue, or use ' +
        '--checker total-queue, which needs no order.';
    }
    const parts = found.map((value, place) => {
      const part = { f: 'dequeue', ...(isShared && { process: first + place }) };
      return [
        { ...invoked, ...part, value: null },
        { ...completion, ...part, value },
      ] as const;
    });
    this.#dequeues.set(invoked, isShared ? parts.map(([invocation]) => invocation) : []);
    this.#dequeues.set(completion, isShared ? parts.map(([, answer]) => answer) : parts.flat());
  }

  #numbered(entry: Operation): readonly Operation[] {
    const dequeues = this.#dequeues.get(entry);
    const start = entry.index + this.#added;
    if (dequeues === undefined) return [this.#added === 0 ? entry : { ...entry, index: start }];
    this.#added += dequeues.length - 1;
    return dequeues.map((dequeue, place) => ({ ...dequeue, index: start + place }));
  }
}

function getDrainedElements({ index, value }: Operation): readonly Json[] {
  const elements = itemsIn(value);
  if (elements !== undefined) return elements;
  throw new UsageError(`operation ${index}: expected a drain to return a list or a set, got ${show(value)}`);
}

function crashedDrainError({ index }: Operation): UsageError {
  return new UsageError(
    `operation ${index} is a drain without a result: the elements it removed are unknown, so the queue cannot be ` +
      'checked; remove the drain and all operations after it',
  );
}
