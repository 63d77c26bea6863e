/**
 * Chooses the node for each client that a thread opens (worker.ts). A thread begins at its *home* node, and moves on to
 * the next node after an error. It returns home later, or no client would use a node again after a single fault.
 */
import { isDeepStrictEqual } from 'node:util';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { NodeId } from '../node/program.ts';
import type { Invocation } from './client.ts';

const AWAY_MS_MIN = 1000;
/**
 * A node that is cut off for long would get no more requests, and its stale reads would go unseen. So a thread that has
 * been away for `awayMs`, which is longer than most faults, *visits* its home even if it avoids that node. It stays
 * through some timeouts, because its writes hang there, and its first read is of a new key that has no stale value.
 */
const VISIT = { awayMs: 5000, timeouts: 2 };
/** One thread in this number stays away from a crowded node, because some bugs show only from another node. */
const UNCROWDED_EVERY = 4;

export interface NodeChoiceOptions {
  readonly cluster: Cluster;
  readonly routing?: { readonly staysWithNode?: boolean };
  /** Whether two nodes reach each other. Present if each thread is located beside one node for the whole run. */
  readonly reaches?: ((beside: NodeId, node: NodeId) => boolean) | undefined;
  /** The current members of the cluster. Default: the nodes that it started with. */
  readonly nodes?: () => readonly NodeId[];
  readonly crowded?: NodeId | undefined;
  /** Whether a thread may stay at its home again, and not only visit it. Without it, threads never return. */
  readonly mayReturn?: (() => boolean) | undefined;
}

export class NodeChooser {
  /** The node that the caller has named for the latest operation. */
  requested: NodeId | undefined;
  /** The node of all operations that name none. */
  pinned: NodeId | undefined;
  /** How often the thread has left a node. The moves since it was last at home decide its next node. */
  moveCount = 0;
  readonly #thread: number;
  readonly #options: NodeChoiceOptions;
  #moveCountAtHome = 0;
  #movedNs = 0;
  /** Present during a visit, with the number of unknown outcomes that do not yet end it. */
  #visit: { readonly timeoutsLeft: number } | undefined;
  /** Whether the thread has skipped the node whose turn it was, because it avoids that node. */
  #wasDiverted = false;
  #avoided: readonly NodeId[] = [];

  constructor(thread: number, options: NodeChoiceOptions) {
    this.#thread = thread;
    this.#options = options;
  }

  /** The node beside which the thread is located for the whole run, whichever nodes join or leave. */
  get location(): NodeId | undefined {
    const { cluster, reaches } = this.#options;
    return reaches === undefined ? undefined : cluster.nodes[this.#thread % cluster.nodes.length];
  }

  get visitTimeoutsLeft(): number {
    return this.#visit?.timeoutsLeft ?? 0;
  }

  listMembers(): readonly NodeId[] {
    const { cluster, nodes } = this.#options;
    return cluster.system?.entries ?? nodes?.() ?? cluster.nodes;
  }

  listReachable(): readonly NodeId[] {
    const { location } = this;
    const reachable = this.listMembers().filter(
      (node) =>
        !this.avoids(node) && (location === undefined || this.#options.reaches?.(location, node) !== false),
    );
    return reachable.length === 0 ? this.listMembers() : reachable;
  }

  /** Replaces the list of avoided nodes. A thread cannot avoid all nodes, so such a list counts as empty. */
  avoid(nodes: readonly NodeId[]): void {
    const { cluster } = this.#options;
    const coversAll = (cluster.system?.entries ?? cluster.nodes).every((node) => nodes.includes(node));
    this.#avoided = coversAll ? [] : nodes;
    this.#visit = undefined;
  }

  avoids(node: NodeId): boolean {
    return this.#visit === undefined && this.#avoided.includes(node);
  }

  pickNode(): NodeId {
    const node = this.#pickAmong(this.listReachable());
    this.#wasDiverted = this.avoids(this.#pickAmong(this.listMembers()));
    return node;
  }

  moveOn(): void {
    this.moveCount++;
    this.#visit = undefined;
    this.#movedNs = this.#options.cluster.time.now();
  }

  /**
   * Whether the thread should go home before an operation on this key, and for how long. It moves only between two
   * keys, because a lock or a delivery may last as long as its connection.
   */
  planReturn(key: Invocation['key'], previousKey: Invocation['key']): 'stay' | 'visit' | undefined {
    const { cluster, mayReturn } = this.#options;
    if (mayReturn === undefined) return undefined;
    const isAway = this.moveCount > this.#moveCountAtHome || this.#wasDiverted;
    if (!isAway) return undefined;
    const awayNs = cluster.time.now() - this.#movedNs;
    if (awayNs < AWAY_MS_MIN * NANOS_PER_MS || isDeepStrictEqual(key, previousKey)) return undefined;
    if (mayReturn()) return 'stay';
    return awayNs >= VISIT.awayMs * NANOS_PER_MS ? 'visit' : undefined;
  }

  stayHome(): void {
    this.#moveCountAtHome = this.moveCount;
  }

  visitHome(timeoutsLeft = VISIT.timeouts): void {
    this.#moveCountAtHome = this.moveCount;
    this.#visit = { timeoutsLeft };
  }

  /** Each move goes to the next of the allowed members, beginning at the thread's home. */
  #pickAmong(allowed: readonly NodeId[]): NodeId {
    const fixed = this.requested ?? this.pinned;
    if (fixed !== undefined) return fixed;
    const { routing, crowded } = this.#options;
    const members = this.listMembers();
    if (routing?.staysWithNode) return members[this.#thread % members.length];
    const crowdedIndex = members.findIndex((node) => node === crowded);
    const joinsCrowd = crowdedIndex >= 0 && (this.#thread + 1) % UNCROWDED_EVERY > 0;
    const homeIndex = joinsCrowd ? crowdedIndex : this.#thread % members.length;
    const fromHome = [...members.slice(homeIndex), ...members.slice(0, homeIndex)];
    const candidates = fromHome.filter((node) => allowed.includes(node));
    return candidates[(this.moveCount - this.#moveCountAtHome) % candidates.length];
  }
}
