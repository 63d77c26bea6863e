/** The roles and sizes on which all nodes agree. Each node derives them from the names of the nodes and the options. */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import type { OptionRange } from '../../harness/run/search-options.ts';
import { inOrder } from '../lib/node-order.ts';
import { count, natural, optionsOf, positive, type Setting } from '../lib/options.ts';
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

type Options = Readonly<{
  /** Number of nodes that hold a replica of the master. A cluster with fewer nodes has a lone master. */
  masterReplicas: number;
  /** Number of replicas that a chunk should have. */
  replicas: number;
  /** Size of the chunks into which a write is cut. */
  chunkBytes: number;
  /** A chunk of this size takes no further records. */
  fullBytes: number;
  /** After this time, the master gives up a new chunk that is in no file, and an upload that has not grown. */
  abandonedMs: number;
  /** A replica has a checksum for each block of this size. It must not change while the disks hold data. */
  blockBytes: number;
  /** A lease ends when its primary has not used it for this time. */
  leaseMs: number;
  /** Number of removed replicas whose versions a chunk server remembers. */
  tombstonesKept: number;
  /** The most chunks in one list of a heartbeat or of its answer. The others follow with the next. */
  reportMax: number;
  /** A transfer waits while all operations of its node together have this many bytes under way. */
  transferBytes: number;
  /** A journal that has doubled is compacted after this many bytes. Short-lived files fill it with dead entries. */
  journalSlackBytes: number;
}>;

/** These suit a service that builds on the file system and has a single master itself. */
export const DEFAULTS: Options = {
  masterReplicas: 1,
  replicas: 3,
  chunkBytes: MIB,
  fullBytes: MIB,
  abandonedMs: 5 * 60_000,
  blockBytes: 64 * 1024,
  leaseMs: 5000,
  tombstonesKept: 32,
  reportMax: 50_000,
  transferBytes: 8 * MIB,
  journalSlackBytes: 16 * 1024,
};

/**
 * The values that a search draws, also for the services on top. Tiny chunks are left out, because a run would spend its
 * time on a few large files.
 */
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

/** A chunk travels in one message. The lower bound keeps the list of a write's chunks short. */
const size: Setting = {
  expected: `a whole number from 1024 to ${PIECE_BYTES_MAX}`,
  accepts: (value) => count.accepts(value) && Number(value) >= 1024 && Number(value) <= PIECE_BYTES_MAX,
};
const RULES = {
  masterReplicas: count,
  replicas: count,
  chunkBytes: size,
  fullBytes: size,
  abandonedMs: positive,
  blockBytes: count,
  leaseMs: positive,
  tombstonesKept: natural,
  reportMax: count,
  transferBytes: count,
  journalSlackBytes: count,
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
  const given = (isOwn: boolean): JsonObject =>
    Object.fromEntries(Object.entries(options).filter(([name]) => name in RULES === isOwn));
  const own = optionsOf('dfs', DEFAULTS, RULES, given(true));
  const nodes = [id, ...peers].sort(inOrder);
  const masters = nodes.slice(0, nodes.length < own.masterReplicas ? 1 : own.masterReplicas);
  const servers = masters.length === 1 ? nodes.slice(1) : nodes;
  const replicasMin = Math.min(2, own.replicas, servers.length);
  return { ...own, masters, servers, replicasMin, others: given(false) };
}
