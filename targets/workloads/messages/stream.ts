/**
 * Streams under many keys: clients publish messages, and read a stream from its beginning. A stream is used for a short
 * time only, so reads stay cheap. All streams are read again in the end, so old ones must survive later faults.
 *
 * The read is called `scan`, so that one client can also serve a workload whose `read` returns something else.
 */
import { streamOrder } from '../../../checkers/messages/stream.ts';
import { fromFunction, op, repeat, steppable } from '../../../harness/generator/index.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import { numbered, updateAndRead } from '../keys.ts';
import { RATE, type SettleOptions, finalReads, onTwoKeys, requireOptions } from './common.ts';

const OPERATIONS = {
  publish: { does: '{ key, value } appends the value to the stream', value: is.number },
  scan: {
    does: '{ key } returns all messages of the stream, in order',
    returns: is.either(is.list(is.number), is.null),
  },
};

type Streams = TypedWorkload<'stream', typeof OPERATIONS, 'stream-order'>;

export type StreamWorkload = Streams & {
  /**
   * Returns a copy of this workload with the given options. Throws a UsageError if an option is invalid.
   *
   * @example stream.with({ settleMs: 5000 })
   */
  with(options: SettleOptions): Streams;
};

const READ_SHARE = 0.1;
const FINAL_READERS_MAX = 5;

const operations = fromFunction((index, { random }) =>
  random.chance(READ_SHARE) ? { f: 'scan', value: null } : { f: 'publish', value: index },
);

function createWorkload(options: SettleOptions): Streams {
  requireOptions('stream', options, { settleMs: 'ms' });
  return defineWorkload({
    name: 'stream',
    summary:
      'publish messages to streams, and read the streams; acknowledged messages must be kept, in order',
    operations: OPERATIONS,
    rate: RATE,
    generator: (clients) =>
      steppable(onTwoKeys(clients, operations), (key) => ({
        key,
        updates: operations,
        reads: repeat(op('scan')),
      })),
    progressGenerator: () => updateAndRead(numbered('publish'), repeat(op('scan'))),
    repeatable: ['publish'],
    ...finalReads('scan', FINAL_READERS_MAX, options),
    checkers: [streamOrder],
  });
}

/** Checks that streams keep acknowledged messages in order. The client must implement `publish` and `scan`. */
export const stream: StreamWorkload = { ...createWorkload({}), with: createWorkload };
