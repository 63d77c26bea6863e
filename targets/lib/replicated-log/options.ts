/** The options that all replicated logs share. Their defaults suit a local cluster. */
import type { OptionRange } from '../../../harness/run/search-options.ts';
import { count, natural, positive, range, type Setting } from '../options.ts';

/** With up to six bytes for each character, a chunk of this length still fits into a message. */
const CHUNK_MAX = 2 ** 20;

/** Options that all logs with a leader share. */
export interface LogOptions {
  /** Election timeouts are drawn from [low, high], in milliseconds. */
  readonly electionTimeoutMs: readonly [number, number];
  /** Interval between a leader's heartbeats; must be well below the shortest election timeout. */
  readonly heartbeatMs: number;
  /** A replica takes a snapshot after applying this many entries since the last one, or fewer large ones. */
  readonly snapshotThreshold: number;
  /** Entries before the snapshot that stay in the log, so that a replica slightly behind needs no snapshot. */
  readonly snapshotTrailing: number;
  /** Characters of a snapshot in one message. */
  readonly snapshotChunk: number;
  /** Maximum number of entries in one message. flow.ts limits their bytes. */
  readonly maxBatch: number;
  /** Maximum number of unanswered batches: per follower in Raft, in total in Paxos. */
  readonly maxInflight: number;
  /** How long an incomplete batch can wait for more entries while another batch is unanswered. */
  readonly gatherMs: number;
  /** Number of client sessions kept. Beyond it, the least recently used session in log order expires. */
  readonly maxSessions: number;
  /** The capacity of the store, as JSON. A node holds it in memory, and several copies while it takes a snapshot. */
  readonly maxStoreBytes: number;
}

export const STORE_BYTES_DEFAULT = 32 * 2 ** 20;

export const LOG_DEFAULTS: LogOptions = {
  electionTimeoutMs: [300, 600],
  heartbeatMs: 75,
  snapshotThreshold: 4096,
  snapshotTrailing: 1024,
  snapshotChunk: 65_536,
  maxBatch: 512,
  maxInflight: 2,
  gatherMs: 5,
  maxSessions: 1024,
  maxStoreBytes: STORE_BYTES_DEFAULT,
};

/** What a search draws for any log. */
export const LOG_RANGES = {
  snapshotThreshold: { least: 4, most: 64 },
  snapshotTrailing: { least: 0, most: 16 },
  // Each chunk takes a round trip, so much shorter ones would keep a follower behind for seconds.
  snapshotChunk: { least: 512, most: 8192 },
  maxBatch: { least: 1, most: 16 },
  gatherMs: { least: 1, most: 20 },
} satisfies Partial<Record<keyof LogOptions, OptionRange>>;

export const LOG_SETTINGS: Readonly<Record<keyof LogOptions, Setting>> = {
  electionTimeoutMs: range,
  heartbeatMs: positive,
  snapshotThreshold: count,
  snapshotTrailing: natural,
  snapshotChunk: {
    expected: `${count.expected} up to ${CHUNK_MAX}`,
    accepts: (value) => count.accepts(value) && Number(value) <= CHUNK_MAX,
  },
  maxBatch: count,
  maxInflight: count,
  gatherMs: positive,
  maxSessions: count,
  maxStoreBytes: count,
};
