/** The options that all replicated logs share. Their defaults suit a local cluster. */
import type { OptionRange } from '../../../harness/run/target/search-options.ts';
import {
  count,
  natural,
  positive,
  range,
  defaultValues,
  option,
  between,
  type OptionValues,
} from '../options.ts';

/** With up to six bytes for each character, a chunk of this length still fits into a message. */
const CHUNK_MAX = 2 ** 20;
const chunkLength = { ...between(1, CHUNK_MAX), expected: `${count.expected} up to ${CHUNK_MAX}` };

export const STORE_BYTES_DEFAULT = 32 * 2 ** 20;

export const LOG_OPTIONS = {
  /** Election timeouts are drawn from [low, high], in milliseconds. */
  electionTimeoutMs: option<readonly [number, number]>(range, [300, 600]),
  /** Interval between a leader's heartbeats; must be well below the shortest election timeout. */
  heartbeatMs: option(positive, 75),
  /** A replica takes a snapshot after applying this many entries since the last one, or fewer large ones. */
  snapshotThreshold: option(count, 4096),
  /** Entries before the snapshot that stay in the log, so that a replica slightly behind needs no snapshot. */
  snapshotTrailing: option(natural, 1024),
  /** Characters of a snapshot in one message. */
  snapshotChunk: option(chunkLength, 65_536),
  /** Maximum number of entries in one message. flow.ts limits their bytes. */
  maxBatch: option(count, 512),
  /** Maximum number of unanswered batches: per follower in Raft, in total in Paxos. */
  maxInflight: option(count, 2),
  /** How long an incomplete batch can wait for more entries while another batch is unanswered. */
  gatherMs: option(positive, 5),
  /** Number of client sessions kept. Beyond it, the least recently used session in log order expires. */
  maxSessions: option(count, 1024),
  /** The capacity of the store, as JSON. A node holds it in memory, and several copies while it takes a snapshot. */
  maxStoreBytes: option(count, STORE_BYTES_DEFAULT),
};

export type LogOptions = OptionValues<typeof LOG_OPTIONS>;

export const LOG_DEFAULTS = defaultValues(LOG_OPTIONS);

export const LOG_RANGES = {
  snapshotThreshold: { least: 4, most: 64 },
  snapshotTrailing: { least: 0, most: 16 },
  // Each chunk takes a round trip, so much shorter ones would keep a follower behind for seconds.
  snapshotChunk: { least: 512, most: 8192 },
  maxBatch: { least: 1, most: 16 },
  gatherMs: { least: 1, most: 20 },
} satisfies Partial<Record<keyof LogOptions, OptionRange>>;
