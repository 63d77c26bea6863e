/** The roles and sizes on which all nodes agree. Each node derives them from the names of the nodes and the options. */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import type { OptionRange } from '../../harness/run/target/search-options.ts';
import { inOrder } from '../lib/node-order.ts';
import {
  count,
  natural,
  positive,
  defaultValues,
  parseOptions,
  splitOptions,
  option,
  between,
  type OptionValues,
} from '../lib/options.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';

export const MIB = 1024 * 1024;
export const RECORD_BYTES_MAX = MIB / 4;
export const HEARTBEAT_MS = 500;

/** Removes and returns as many of the chunks as one heartbeat can name. */
export function takeReport(waiting: Set<number>, reportMax: number): number[] {
  const taken = [...waiting].slice(0, reportMax);
  for (const id of taken) waiting.delete(id);
  return taken;
}

/** A chunk travels in one message. The lower bound keeps the list of a write's chunks short. */
const size = between(1024, PIECE_BYTES_MAX);

const OPTIONS = {
  /** Number of nodes that hold a replica of the master. A cluster with fewer nodes has a lone master. */
  masterReplicas: option(count, 1),
  replicas: option(count, 3),
  /** Size of the chunks into which a write is cut. */
  chunkBytes: option(size, MIB),
  /** A chunk of this size takes no further records. */
  fullBytes: option(size, MIB),
  /** After this time, the master gives up a new chunk that is in no file, and an upload that has not grown. */
  abandonedMs: option(positive, 5 * 60_000),
  /** A replica has a checksum for each block of this size. It must not change while the disks hold data. */
  blockBytes: option(count, 64 * 1024),
  /** A lease ends when its primary has not used it for this time. */
  leaseMs: option(positive, 5000),
  /** Number of removed replicas whose versions a chunk server remembers. */
  tombstonesKept: option(natural, 32),
  /** The most chunks in one list of a heartbeat or of its answer. The others follow with the next. */
  reportMax: option(count, 50_000),
  /** A transfer waits while all operations of its node together have this many bytes under way. */
  transferBytes: option(count, 8 * MIB),
  /** A journal that has doubled is compacted after this many bytes. Short-lived files fill it with dead entries. */
  journalSlackBytes: option(count, 16 * 1024),
};

type Options = OptionValues<typeof OPTIONS>;

/** These suit a service that builds on the file system and has a single master itself. */
export const DEFAULTS = defaultValues(OPTIONS);

/** The ranges that a search picks from. Tiny chunks are left out, because large files would take the whole run. */
export const SEARCHED: Readonly<Record<string, OptionRange>> = {
  replicas: { oneOf: [2, 3, 4] },
  chunkBytes: { oneOf: [4000, 10_000, 20_000] },
  fullBytes: { least: 1024, most: 16_384 },
  abandonedMs: { oneOf: [1000, 2000, 5000] },
  blockBytes: { oneOf: [100, 256, 1000, 4096] },
  leaseMs: { oneOf: [300, 1000, 2000] },
  tombstonesKept: { least: 0, most: 8 },
  reportMax: { least: 1, most: 32 },
  transferBytes: { oneOf: [2000, 10_000, 30_000] },
  journalSlackBytes: { least: 1, most: 4096 },
};

export interface Settings extends Options {
  readonly masters: readonly NodeId[];
  /** The chunk servers. A lone master has its node to itself. */
  readonly servers: readonly NodeId[];
  /** A write is acknowledged only with at least this many replicas. */
  readonly replicasMin: number;
  /** The options that the file system does not know. They are for the masters' Raft. */
  readonly others: JsonObject;
}

export function settingsOf({ id, peers, options }: NodeContext): Settings {
  const [given, others] = splitOptions(OPTIONS, options);
  const parsed = parseOptions('dfs', OPTIONS, given);
  const nodes = [id, ...peers].sort(inOrder);
  const masters = nodes.slice(0, nodes.length < parsed.masterReplicas ? 1 : parsed.masterReplicas);
  const servers = masters.length === 1 ? nodes.slice(1) : nodes;
  const replicasMin = Math.min(2, parsed.replicas, servers.length);
  return { ...parsed, masters, servers, replicasMin, others };
}
