/**
 * Options of a node. All have defaults that suit a local cluster. An unknown or impossible option is an error
 * that names it, because a node that ignored half of its options would test something else.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../../harness/base/json.ts';

/** The type of an option: a test, and its description for error messages. */
export interface Setting {
  readonly expected: string;
  readonly accepts: (value: Json) => boolean;
}

const isPositive = (value: Json): boolean => typeof value === 'number' && value > 0;

/** A duration in milliseconds, or another quantity above zero. */
export const positive: Setting = { expected: 'a positive number', accepts: isPositive };

export const count: Setting = {
  expected: 'a positive whole number',
  accepts: (value) => isPositive(value) && Number.isSafeInteger(value),
};

export const natural: Setting = {
  expected: 'a whole number from 0',
  accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
};

export const flag: Setting = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };

/** Two durations, the shorter one first. */
export const range: Setting = {
  expected: '[low, high] in milliseconds',
  accepts(value) {
    const [low = 0, high = 0, ...rest] = Array.isArray(value) ? (value as Json[]) : [];
    return rest.length === 0 && isPositive(low) && isPositive(high) && Number(low) <= Number(high);
  },
};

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

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function optionsOf<T extends object>(
  target: string,
  defaults: T,
  settings: Readonly<Record<keyof T, Setting>>,
  given: JsonObject,
): T {
  const known = new Map(Object.entries<Setting>(settings));
  for (const [name, value] of Object.entries(given)) {
    const setting = known.get(name);
    if (setting === undefined) {
      throw new UsageError(`${target} has no option "${name}"; it has ${[...known.keys()].join(', ')}`);
    }
    if (!setting.accepts(value)) {
      throw new UsageError(
        `${target} option "${name}" is ${JSON.stringify(value)}; expected ${setting.expected}`,
      );
    }
  }
  const options: T = { ...defaults, ...given };
  const { heartbeatMs = 0, electionTimeoutMs = [Infinity, Infinity] }: Partial<LogOptions> = options;
  if (heartbeatMs >= electionTimeoutMs[0]) {
    throw new UsageError(`${target} option "heartbeatMs" must be below the shortest election time-out`);
  }
  return options;
}
