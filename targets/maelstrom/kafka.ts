/**
 * Logs as in Kafka: clients send messages, poll them, commit what they have polled, and now and then start again at the
 * committed offsets. After the faults, the nodes get time to converge, and then each client polls each log from its
 * beginning to its end.
 *
 * The generator keeps the consumers' offsets, and the clients keep nothing. So each invocation names its offsets, and
 * the checker knows them even if the answer is lost.
 */
import { z } from 'zod';
import { FINAL_POLL, kafka as logsAgree, kafkaKept } from '../../checkers/workloads/kafka.ts';
import {
  type Generator,
  type GeneratorContext,
  type Step,
  type Thread,
  Wrapper,
  isOperation,
  nothing,
  op,
  phases,
  reserve,
  sequence,
  sleep,
} from '../../harness/generator/index.ts';
import type { Operation } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { SETTLING } from './eventual.ts';
import { COUNT, type PoolOptions, onKeyPool } from './key-pool.ts';
import { type Requests, VALUE, adjustable, listOf, workloadOf } from './workload.ts';

const OPTIONS = SETTLING.extend({
  /** The number of logs in use at a time. Default: 4. */
  keyCount: COUNT.default(4),
  /** The number of messages that clients send to a log before they switch to a new log. Default: 50. */
  maxWritesPerKey: COUNT.default(50),
});
/** A test at a high rate leaves hundreds of logs, and many programs return only a few messages for each poll. */
const DRAIN_MS = 30_000;
const LOGS_PER_POLL = 4;
const SEND_SHARE = 0.5;
const LIST_SHARE = 0.08;

type Offsets = Readonly<Record<string, number>>;

function lastOffsets(polled: Json): Map<string, number> {
  const logs = Object.entries(polled as Record<string, [number, Json][]>);
  return new Map(logs.flatMap(([log, pairs]) => pairs.slice(-1).map(([offset]) => [log, offset])));
}

/** Operations in which a poll names only its logs. `Consumers` fills in the offsets. */
function draftOperations(pool: PoolOptions): Generator {
  return onKeyPool(pool, ({ index, random, read, write }) => {
    const draw = random.next();
    if (draw < SEND_SHARE) return { f: 'send', key: String(write().key), value: index };
    const logs = new Set(Array.from({ length: LOGS_PER_POLL }, () => String(read())));
    return { f: draw < SEND_SHARE + LIST_SHARE ? 'list-committed' : 'poll', value: [...logs] };
  });
}

interface Consumer {
  /** For each log, where the next poll begins. Default: 0. */
  readonly from: Partial<Offsets>;
  /** The offsets that the last poll reached. Absent once the consumer has tried to commit them. */
  readonly polled?: Offsets;
}

function advanceConsumer(consumer: Consumer, { type, f, value }: Operation): Consumer {
  if (f === 'commit') return { from: consumer.from };
  if (type !== 'ok') return consumer;
  if (f === 'list-committed') return { ...consumer, from: value as Offsets };
  if (f !== 'poll') return consumer;
  const last = [...lastOffsets(value)];
  if (last.length === 0) return consumer;
  const next = Object.fromEntries(last.map(([log, offset]) => [log, offset + 1]));
  return { from: { ...consumer.from, ...next }, polled: Object.fromEntries(last) };
}

/** Gives each poll the offsets of its thread, or replaces it by the commit that is due. */
class Consumers extends Wrapper {
  readonly #consumers: ReadonlyMap<Thread, Consumer>;

  constructor(inner: Generator, consumers: ReadonlyMap<Thread, Consumer>) {
    super(inner);
    this.#consumers = consumers;
  }

  next(context: GeneratorContext): Step {
    const step = this.rewrap(this.inner.next(context));
    if (!isOperation(step) || step.operation.f !== 'poll') return step;
    const { operation, next } = step;
    const { from, polled } = this.#consumerOf(operation.thread);
    if (polled !== undefined) return { operation: { ...operation, f: 'commit', value: polled }, next };
    // Some programs list -1 for a log without a commit.
    const value = Object.fromEntries(
      (operation.value as string[]).map((log) => [log, Math.max(0, from[log] ?? 0)]),
    );
    return { operation: { ...operation, value }, next };
  }

  override update(_context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const consumer = advanceConsumer(this.#consumerOf(thread), event);
    return new Consumers(this.inner, new Map(this.#consumers).set(thread, consumer));
  }

  protected around(inner: Generator): Generator {
    return new Consumers(inner, this.#consumers);
  }

  #consumerOf(thread: Thread): Consumer {
    return this.#consumers.get(thread) ?? { from: {} };
  }
}

/** Polls a log on one thread, until a poll brings nothing new. */
function drain(log: string, from: number): Generator {
  const polling: Generator = {
    next(context) {
      const step = op(FINAL_POLL, { [log]: from }).next(context);
      return isOperation(step) ? { ...step, next: polling } : step;
    },
    update(_context, { type, value }) {
      if (type !== 'ok') return polling;
      const last = lastOffsets(value).get(log);
      return last === undefined || last < from ? nothing : drain(log, last + 1);
    },
  };
  return polling;
}

/**
 * Every thread polls every log, because one node that returns a message is enough. The threads begin at different logs,
 * so each log is reached early even if the nodes are slow.
 */
function drainAll(logs: readonly Json[], concurrency: number): Generator {
  const threads = Array.from({ length: concurrency }, (_, thread): [number, Generator] => {
    const first = Math.floor((thread * logs.length) / concurrency);
    const rotated = [...logs.slice(first), ...logs.slice(0, first)];
    return [1, sequence(...rotated.map((log) => drain(log as string, 0)))];
  });
  return reserve(threads, nothing);
}

/** Go writes an empty map as null. */
function byLog(part: z.ZodType<Json>): z.ZodType<Json> {
  return z
    .record(z.string(), part)
    .nullable()
    .transform((parts) => parts ?? {});
}

const POLLED = byLog(listOf(z.tuple([z.int(), VALUE])));
const COMMITTED = byLog(z.int());

const poll: Requests[string] = ({ value }) => ({
  type: 'poll',
  body: { offsets: value },
  result: ['msgs', POLLED],
});

export const kafka = adjustable(OPTIONS, ({ settleMs, ...pool }) =>
  workloadOf({
    name: 'kafka',
    summary: 'append to logs, poll them, and commit offsets; no message may be lost, moved or skipped',
    operations: {
      send: '{ key: log, value } appends the value to the log; returns [offset, value]',
      poll: '{ value: { log: offset } } reads each log from its offset; returns { log: [[offset, message], …] }',
      [FINAL_POLL]: 'polls the logs at the end of the test, after the nodes have had time to converge',
      commit: '{ value: { log: offset } } marks the messages up to these offsets as processed',
      'list-committed': '{ value: [log, …] } returns the committed offset of each log: { log: offset }',
    },
    generator: () => new Consumers(draftOperations(pool), new Map()),
    finalLimitMs: settleMs + DRAIN_MS,
    finalGenerator: ({ keys, concurrency }) => phases(sleep(settleMs), drainAll(keys, concurrency)),
    requests: {
      send: ({ key, value }) => ({
        type: 'send',
        body: { key, msg: value },
        result: ['offset', z.int().transform((offset) => [offset, value])],
      }),
      poll,
      [FINAL_POLL]: poll,
      commit: ({ value }) => ({ type: 'commit_offsets', body: { offsets: value } }),
      'list-committed': ({ value }) => ({
        type: 'list_committed_offsets',
        body: { keys: value },
        result: ['offsets', COMMITTED],
      }),
    },
    checkers: [logsAgree, kafkaKept],
  }),
);
