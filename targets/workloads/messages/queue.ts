/**
 * Queues under many keys. Clients enqueue more than they dequeue, so old queues keep messages that must
 * survive later faults. In the end, all queues are drained.
 */
import { delivery } from '../../../checkers/messages/delivery.ts';
import { fromFunction, onKey, op, repeat, steppable } from '../../../harness/generator/index.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import { numbered, retried } from '../keys.ts';
import { ackDelivery, acking, drain } from './consumers.ts';
import { FINAL_MS, RATE, type SettleOptions, onTwoKeys, requireOptions, settleMsOf } from './common.ts';

/** The options of `queue.with()`. */
export interface QueueOptions extends SettleOptions {
  /** With `exactly-once` (default), no message may be lost or consumed twice. `at-least-once` allows duplicates. */
  readonly delivery?: 'exactly-once' | 'at-least-once';
  /**
   * Set this option if consumers acknowledge messages. It is the time in milliseconds after which the queue redelivers
   * an unacknowledged message. `dequeue` must then return `{ message, receipt }`. The client also needs an `ack`
   * function, which gets that object as its value. Default: no acknowledgements.
   */
  readonly redeliveryMs?: number;
}

const enqueue = { does: '{ key, value } puts the value into the queue', value: is.number };
const DELIVERED = is.object({ message: is.number, receipt: is.json });
const PLAIN_OPERATIONS = {
  enqueue,
  dequeue: {
    does: '{ key } removes a message from the queue and returns it; returns null if no message is available',
    returns: is.either(is.number, is.null),
  },
};
const ACKED_OPERATIONS = {
  enqueue,
  dequeue: {
    does: '{ key } returns { message, receipt } without acknowledging the message, or null if none is available',
    returns: is.either(DELIVERED, is.null),
  },
  ack: {
    does: '{ key, value: { message, receipt } } acknowledges the message, which removes it from the queue permanently',
    value: DELIVERED,
  },
};

type Queues<Declared> = TypedWorkload<'queue', Declared, 'delivery'>;

export type QueueWorkload = Queues<typeof PLAIN_OPERATIONS> & {
  /**
   * Returns a copy of this workload with the given options. Throws a UsageError if an option is invalid.
   *
   * @example queue.with({ delivery: 'at-least-once', redeliveryMs: 2000 })
   */
  with(options: QueueOptions & { readonly redeliveryMs: number }): Queues<typeof ACKED_OPERATIONS>;
  with(options: Omit<QueueOptions, 'redeliveryMs'>): Queues<typeof PLAIN_OPERATIONS>;
};

const ENQUEUE_SHARE = 0.6;
/** Each queue is filled first. In a short queue, dequeues with unknown outcomes could explain any loss. */
const INITIAL_ENQUEUES = 20;
/** The share of deliveries whose client never acks, as if it had died. */
const DROPPED_SHARE = 0.1;
/** The final time limit lets the drain restart its wait this often. */
const WAITS_MAX = 5;

const operations = fromFunction((index, { random }) =>
  index < INITIAL_ENQUEUES || random.chance(ENQUEUE_SHARE)
    ? { f: 'enqueue', value: index }
    : { f: 'dequeue', value: null },
);

function createWorkload(options: QueueOptions): Queues<typeof PLAIN_OPERATIONS | typeof ACKED_OPERATIONS> {
  requireOptions('queue', options, {
    delivery: ['exactly-once', 'at-least-once'],
    redeliveryMs: 'ms',
    settleMs: 'ms',
  });
  const { delivery: guarantee = 'exactly-once', redeliveryMs } = options;
  const acks = redeliveryMs !== undefined;
  // The time counts twice, because a dequeue that has timed out may still arrive, and hide a message once more.
  const quietMs = settleMsOf(options) + 2 * (redeliveryMs ?? 0);
  return defineWorkload({
    name: 'queue',
    summary: `enqueue and dequeue messages; each message must be delivered ${guarantee.replaceAll('-', ' ')}`,
    operations: acks ? ACKED_OPERATIONS : PLAIN_OPERATIONS,
    rate: RATE,
    generator(clients) {
      const work = onTwoKeys(clients, operations);
      return steppable(acks ? acking(DROPPED_SHARE, work) : work, (key) => ({
        key,
        updates: numbered('enqueue'),
        reads: repeat(op('dequeue')),
        after: acks ? ackDelivery : undefined,
      }));
    },
    progressGenerator: () => onKey('progress', retried(numbered('enqueue'))),
    repeatable: ['enqueue', 'dequeue'],
    finalGenerator: ({ keys }) => (acks ? acking(0, drain(keys, quietMs)) : drain(keys, quietMs)),
    finalLimitMs: FINAL_MS + WAITS_MAX * quietMs,
    checkers: [delivery({ atLeastOnce: guarantee === 'at-least-once', acks })],
  });
}

/**
 * A workload that checks that queues deliver each message exactly once, or at least once. The client must implement
 * `enqueue` and `dequeue`.
 * @example
 * const client = {
 *   enqueue: async ({ post, key, value }: Call) => void (await post('8080', `/queues/${key}`, value)),
 *   dequeue: ({ post, key }: Call) => post<number | null>('8080', `/queues/${key}/take`), // null if empty
 * };
 * export default defineTarget({ name: 'mail', system: compose('compose.yaml'), client, workloads: [queue] });
 */
export const queue = { ...createWorkload({}), with: createWorkload } as QueueWorkload;
