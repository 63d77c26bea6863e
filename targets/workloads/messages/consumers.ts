/** Generators that react to what a queue delivers: one sends the acks, and one drains the queues in the end. */
import { FINAL, resultOf } from '../../../checkers/messages/verdict.ts';
import type { Json } from '../../../harness/base/json.ts';
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import {
  type Generator,
  type GeneratorContext,
  type PlannedOperation,
  type Step,
  type Thread,
  Wrapper,
  op,
} from '../../../harness/generator/index.ts';
import type { Operation } from '../../../harness/history/operation.ts';
import { RETRY_MS } from './common.ts';

/** The number of times that an empty queue is asked again before it counts as drained. */
const POLLS = 4;

function isDelivery(event: Operation): boolean {
  return event.type === 'ok' && event.f === 'dequeue' && resultOf(event) !== null;
}

/** Undefined unless the operation has delivered a message. */
export function ackDelivery(event: Operation): Generator | undefined {
  return isDelivery(event) ? op('ack', event.value) : undefined;
}

class Acking extends Wrapper {
  readonly #droppedShare: number;
  readonly #pendingAcks: readonly PlannedOperation[];

  constructor(inner: Generator, droppedShare: number, pendingAcks: readonly PlannedOperation[]) {
    super(inner);
    this.#droppedShare = droppedShare;
    this.#pendingAcks = pendingAcks;
  }

  next(context: GeneratorContext): Step {
    const operation = this.#pendingAcks.at(0);
    if (operation === undefined) return this.rewrap(this.inner.next(context));
    return { operation, next: new Acking(this.inner, this.#droppedShare, this.#pendingAcks.slice(1)) };
  }

  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const inner = this.inner.update(context, event, thread);
    const { key = null, value, time } = event;
    if (!isDelivery(event) || context.random.chance(this.#droppedShare)) return this.replaceInner(inner);
    return new Acking(inner, this.#droppedShare, [
      ...this.#pendingAcks,
      { f: 'ack', key, value, time, thread },
    ]);
  }

  protected around(inner: Generator): Generator {
    return new Acking(inner, this.#droppedShare, this.#pendingAcks);
  }
}

/**
 * Follows each delivery with its `ack`, except for a share of them. The ack is the next operation of the same client,
 * because a receipt may be valid only on its connection.
 */
export function acking(droppedShare: number, generator: Generator): Generator {
  return new Acking(generator, droppedShare, []);
}

interface Undrained {
  readonly key: Json;
  readonly dueNs: number;
  /** Since when every dequeue has returned null. */
  readonly emptySinceNs?: number;
  /** The dequeue in progress, if any. If the last one returns null, the queue is drained. */
  readonly request?: { readonly thread: Thread; readonly isLast: boolean };
}

class Drain implements Generator {
  readonly #quietNs: number;
  readonly #queues: readonly Undrained[];

  constructor(quietNs: number, queues: readonly Undrained[]) {
    this.#quietNs = quietNs;
    this.#queues = queues;
  }

  next({ time: now, free, random }: GeneratorContext): Step {
    if (this.#queues.length === 0) return undefined;
    const idle = this.#queues.filter(({ request }) => request === undefined);
    if (idle.length === 0 || free.length === 0) return 'pending';
    const queue = idle.reduce((first, other) => (other.dueNs < first.dueNs ? other : first));
    const { key, dueNs, emptySinceNs } = queue;
    const time = Math.max(now, dueNs);
    const thread = random.pick(free);
    const isLast = emptySinceNs !== undefined && time - emptySinceNs >= this.#quietNs;
    const next = this.#replacing(queue, { ...queue, request: { thread, isLast } });
    return { operation: { f: 'dequeue', key, value: isLast ? FINAL : null, time, thread }, next };
  }

  update(_: GeneratorContext, event: Operation, thread: Thread): Generator {
    const queue = this.#queues.find(({ request }) => request?.thread === thread);
    if (queue === undefined || event.type === 'invoke') return this;
    const { type, time } = event;
    const { key, emptySinceNs = time } = queue;
    if (type !== 'ok') return this.#replacing(queue, { key, dueNs: time + RETRY_MS * NANOS_PER_MS });
    if (resultOf(event) !== null) return this.#replacing(queue, { key, dueNs: time });
    if (queue.request?.isLast === true) return this.#replacing(queue);
    return this.#replacing(queue, { key, dueNs: time + Math.ceil(this.#quietNs / POLLS), emptySinceNs });
  }

  #replacing(old: Undrained, ...queues: readonly Undrained[]): Generator {
    return new Drain(this.#quietNs, [...this.#queues.filter((queue) => queue !== old), ...queues]);
  }
}

/**
 * Dequeues until each queue has returned only null for `quietMs`, and marks the last dequeue as final. Any other
 * outcome starts that time again, because the call may have hidden a message. All queues wait at the same time.
 */
export function drain(keys: readonly Json[], quietMs: number): Generator {
  const queues = keys.map((key) => ({ key, dueNs: 0 }));
  return new Drain(quietMs * NANOS_PER_MS, queues);
}
