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
    for (let position = 0; ; position++) {
      if (position === this.#peeked.length) {
        const { value: batch } = await this.#rest.next();
        if (batch === undefined) return false;
        this.#peeked.push(batch);
      }
      const first = this.#peeked[position].find(isClient);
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

/** The fields are complete once the last entry has passed through `apply`. */
export interface Transform {
  apply(batches: Batches): Batches;
  /** What the user should know about the conversion, one sentence each. */
  readonly notes?: readonly string[];
  /** The operations that the check does not get. */
  readonly leftOut?: readonly LeftOut[];
  /** Turns a pass into an unknown verdict, with this reason. */
  readonly whyUnsureOfPass?: string | undefined;
  /** Turns a violation into an unknown verdict, with this reason. */
  readonly whyUnsureOfViolation?: string | undefined;
  /** Notes that matter only if the history fails, because they may explain that. */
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

export function chooseTransforms({ model, checker }: Subject): Transform[] {
  if (TRANSACTIONAL.includes(model)) return [nameTransactions(isTransaction)];
  // This checker also takes plain reads and writes, whose values may be any lists.
  if (checker === 'durability') return [nameTransactions(hasSteps)];
  return model === 'fifo-queue' ? [new Drains()] : [];
}

/** Models whose only operations are transactions. */
export const TRANSACTIONAL: readonly (string | undefined)[] = ['multi-register', 'multi-list'];

/** Some of Jepsen's tests call a transaction `read` if it only reads, and `write` if it only writes. */
function nameTransactions(isSteps: (value: Json) => boolean): Transform {
  return {
    async *apply(batches) {
      for await (const batch of batches) {
        yield batch.map((entry) =>
          entry.f !== 'txn' && isSteps(entry.value) ? { ...entry, f: 'txn' } : entry,
        );
      }
    },
  };
}

/** Higher than any process number in a file (see harness/history/formats/process-numbers.ts). */
const FIRST_SYNTHETIC_PROCESS = 2 ** 30 + 2 ** 29;

interface Drain {
  readonly invoked: Operation;
  /** Another client invoked or completed an operation during the drain. */
  isShared: boolean;
}

/**
 * Jepsen's tests of queues end with a `drain`: a client dequeues until the queue is empty, and returns all elements.
 * The model knows only dequeues, so a drain becomes one dequeue for each element. They are sequential, unless other
 * clients were active or the elements are a set. In those cases they are concurrent, each in a process of its own.
 */
class Drains implements Transform {
  readonly #open = new Map<Operation['process'], Drain>();
  /** The entries that are held back while a drain is open. */
  #held: Operation[] = [];
  /** Maps each drain's invocation and completion to the dequeue entries that replace it. */
  readonly #dequeues = new Map<Operation, readonly Operation[]>();
  #drainCount = 0;
  #addedEntries = 0;
  #nextProcess = FIRST_SYNTHETIC_PROCESS;
  whyUnsureOfPass: string | undefined;

  get hints(): readonly string[] {
    if (this.#drainCount === 0) return [];
    return [`Queue drains (${this.#drainCount}) were read as dequeues, each with its own index.`];
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      const isUntouched =
        this.#open.size === 0 && this.#addedEntries === 0 && batch.every(({ f }) => f !== 'drain');
      yield isUntouched ? batch : batch.flatMap((entry) => this.#convert(entry));
    }
    for (const { invoked } of this.#open.values()) throw crashedDrainError(invoked);
  }

  #convert(entry: Operation): readonly Operation[] {
    const { process, type, f } = entry;
    if (process !== 'nemesis') {
      for (const [drainer, drain] of this.#open) if (drainer !== process) drain.isShared = true;
      if (f === 'drain' && type === 'invoke') this.#open.set(process, { invoked: entry, isShared: false });
      else if (f === 'drain') this.#finish(entry);
    }
    this.#held.push(entry);
    if (this.#open.size > 0) return [];
    const entries = this.#held.flatMap((held) => this.#expandAndRenumber(held));
    this.#held = [];
    this.#dequeues.clear();
    return entries;
  }

  #finish(completion: Operation): void {
    const drain = this.#open.get(completion.process);
    if (drain === undefined) return;
    const { invoked } = drain;
    this.#open.delete(completion.process);
    this.#drainCount += 1;
    if (completion.type === 'info') throw crashedDrainError(invoked);
    const drained = completion.type === 'fail' ? undefined : getDrainedElements(completion);
    // A successful drain ends with a dequeue that finds the queue empty.
    const elements = drained === undefined ? [] : [...drained, null];
    const hasSeveral = drained !== undefined && drained.length > 1;
    const isList = Array.isArray(completion.value);
    const isConcurrent = drain.isShared || (!isList && hasSeveral);
    const firstProcess = this.#nextProcess;
    if (isConcurrent) this.#nextProcess += elements.length;
    if (isConcurrent && isList && hasSeveral) {
      this.whyUnsureOfPass ??=
        `Other clients used the queue during the drain at operation ${invoked.index}, so the order of its elements ` +
        'could not be checked. Drain with one client after all others have stopped, record each dequeue, or use ' +
        '--checker total-queue, which needs no order.';
    }
    const dequeues = elements.map((value, position) => {
      const fields = { f: 'dequeue', ...(isConcurrent && { process: firstProcess + position }) };
      return { call: { ...invoked, ...fields, value: null }, response: { ...completion, ...fields, value } };
    });
    // Concurrent dequeues each span the whole drain. Sequential ones follow each other at the drain's end.
    const atStart = isConcurrent ? dequeues.map(({ call }) => call) : [];
    const atEnd = dequeues.flatMap(({ call, response }) => (isConcurrent ? [response] : [call, response]));
    this.#dequeues.set(invoked, atStart).set(completion, atEnd);
  }

  #expandAndRenumber(entry: Operation): readonly Operation[] {
    const dequeues = this.#dequeues.get(entry);
    const start = entry.index + this.#addedEntries;
    if (dequeues === undefined) return [this.#addedEntries === 0 ? entry : { ...entry, index: start }];
    this.#addedEntries += dequeues.length - 1;
    return dequeues.map((dequeue, position) => ({ ...dequeue, index: start + position }));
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
