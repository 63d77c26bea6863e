/**
 * Queues under many keys. Clients enqueue more than they dequeue, so old queues keep messages that must
 * survive later faults. In the end, all queues are drained.
 */
import { delivery } from '../../../checkers/messages/delivery.ts';
import { fromFunction, onKey } from '../../../harness/generator/index.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/define-workload.ts';
import { numbered, retried } from '../keys.ts';
import { acking, drain } from './consumers.ts';
import { FINAL_MS, RATE, type SettleOptions, onTwoKeys, requireOptions, settleMsOf } from './common.ts';

export interface QueueOptions extends SettleOptions {
  /** `exactly-once` (default): no message is taken twice. `at-least-once`: that may happen. */
  readonly delivery?: 'exactly-once' | 'at-least-once';
  /**
   * For a queue with acks: the milliseconds after which a message comes again if no client has acked it. Then
   * `dequeue` returns `{ message, receipt }`, and the client also has `ack`, which gets that answer as its value.
   */
  readonly redeliveryMs?: number;
}

const enqueue = { does: '{ key, value } puts the value into the queue', value: is.number };
const DELIVERED = is.object({ message: is.number, receipt: is.json });
const PLAIN = {
  enqueue,
  dequeue: {
    does: '{ key } takes a message and returns it, null if none is ready',
    returns: is.either(is.number, is.null),
  },
};
const ACKED = {
  enqueue,
  dequeue: {
    does: '{ key } returns { message, receipt } without an ack, null if no message is ready',
    returns: is.either(DELIVERED, is.null),
  },
  ack: { does: '{ key, value: { message, receipt } } takes the message for good', value: DELIVERED },
};

type Queues<Declared> = TypedWorkload<'queue', Declared, 'delivery'>;

export type QueueWorkload = Queues<typeof PLAIN> & {
  /**
   * The same workload with other options. Throws a UsageError for a wrong one.
   *
   * @example queue.with({ delivery: 'at-least-once', redeliveryMs: 2000 })
   */
  with(options: QueueOptions & { readonly redeliveryMs: number }): Queues<typeof ACKED>;
  with(options: Omit<QueueOptions, 'redeliveryMs'>): Queues<typeof PLAIN>;
};

const ENQUEUE_SHARE = 0.6;
/**
 * Each queue begins with so many enqueues. A crash leaves each client of a queue with an unknown outcome, and these
 * would excuse the loss of a short queue.
 */
const FILLED = 20;
/** The share of deliveries whose client never acks, as if it had died. */
const DROPPED_SHARE = 0.1;
/** The drain has time to begin its wait this often. */
const WAITS_MAX = 5;

const operations = fromFunction((index, { random }) =>
  index < FILLED || random.chance(ENQUEUE_SHARE)
    ? { f: 'enqueue', value: index }
    : { f: 'dequeue', value: null },
);

function workloadOf(options: QueueOptions): Queues<typeof PLAIN | typeof ACKED> {
  requireOptions('queue', options, {
    delivery: ['exactly-once', 'at-least-once'],
    redeliveryMs: 'ms',
    settleMs: 'ms',
  });
  const { delivery: promise = 'exactly-once', redeliveryMs } = options;
  const acks = redeliveryMs !== undefined;
  // Twice, because a dequeue that has timed out may still arrive, and hide a message once more.
  const quietMs = settleMsOf(options) + 2 * (redeliveryMs ?? 0);
  return defineWorkload({
    name: 'queue',
    summary: `enqueue and dequeue messages; each must be delivered ${promise.replaceAll('-', ' ')}`,
    operations: acks ? ACKED : PLAIN,
    rate: RATE,
    generator(clients) {
      const work = onTwoKeys(clients, operations);
      return acks ? acking(DROPPED_SHARE, work) : work;
    },
    progressGenerator: () => onKey('progress', retried(numbered('enqueue'))),
    finalGenerator: ({ keys }) => (acks ? acking(0, drain(keys, quietMs)) : drain(keys, quietMs)),
    finalLimitMs: FINAL_MS + WAITS_MAX * quietMs,
    checkers: [delivery({ atLeastOnce: promise === 'at-least-once', acks })],
  });
}

/** Queues that deliver each message exactly once, or at least once. The client has `enqueue` and `dequeue`. */
export const queue = { ...workloadOf({}), with: workloadOf } as QueueWorkload;
