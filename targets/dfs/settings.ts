/** The roles and sizes on which all nodes agree. Each node derives them from the names of the nodes and the options. */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { inOrder } from '../lib/node-order.ts';
import { count, optionsOf, positive, type Setting } from '../lib/options.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';

export const MIB = 1024 * 1024;
export const RECORD_BYTES_MAX = MIB / 4;
export const HEARTBEAT_MS = 500;
/** A journal that has doubled is compacted after so few bytes, because short-lived files fill it with dead entries. */
export const JOURNAL_SLACK_BYTES = 16 * 1024;
/** The most chunks in one list of a heartbeat or of its answer. The others follow with the next. */
const REPORT_MAX = 50_000;

/** Removes and returns as many of the chunks as one heartbeat can name. */
export function takeReport(waiting: Set<number>): number[] {
  const taken = [...waiting].slice(0, REPORT_MAX);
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
}>;

/** These suit a service that builds on the file system and has a single master itself. */
export const DEFAULTS: Options = {
  masterReplicas: 1,
  replicas: 3,
  chunkBytes: MIB,
  fullBytes: MIB,
  abandonedMs: 5 * 60_000,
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
