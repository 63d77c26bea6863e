/**
 * The fault ledger records which active faults affect which nodes, links and disks, in one tracker for each subject.
 * Faults overlap, so a link heals, and a node counts as healthy, only when the last fault that affects it ends.
 */
import type { NodeId } from '../node/program.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import { createClientCuts, type ClientCuts } from './links/client-cuts.ts';
import { linkName, type Cluster, type Link } from './cluster.ts';
import { applyConditions, isSlowed, type Condition } from './condition.ts';
import { withEveryPart, type FullCluster } from './full-cluster.ts';
import { mergeViews, type Membership, type MembershipView } from './membership.ts';
import { probeRole } from './probe.ts';
import { oneAtATime, settleAll } from '../base/settle.ts';

const STATUS_TIMEOUT_MS = 500;
const MEMBER_POLL_MS = 100;

export interface FaultLedger
  extends NodeTracker, CutTracker, ConditionTracker, DiskTracker, ClientCuts, MemberTracker {
  readonly cluster: FullCluster;
  /** The healthy node that says it leads, with the highest epoch if there are several. */
  readonly findLeader: () => Promise<Leader | undefined>;
  leader(): Promise<NodeId | undefined>;
}

export interface Leader {
  readonly node: NodeId;
  readonly epoch: number;
}

/**
 * @param membership present if the members of the target can change
 * @param followLeader present if the run tracks its leader, which is more reliable than asking the nodes once
 */
export function createLedger(
  cluster: Cluster,
  membership?: Membership,
  followLeader?: FaultLedger['findLeader'],
): FaultLedger {
  const full = withEveryPart(cluster);
  // Faults change links concurrently. Serialising the changes keeps the ledger in step with the cluster.
  const enqueue = oneAtATime();
  const members = trackMembers(full, membership);
  const nodes = trackNodes(members);
  const cuts = trackCuts(full, enqueue);
  const conditions = trackConditions(full, enqueue);
  const disks = trackDisks(full, nodes, conditions);
  const findLeader = followLeader ?? (() => askForLeader(full, nodes.healthy()));
  return {
    cluster: full,
    ...nodes,
    findLeader,
    leader: async () => (await findLeader())?.node,
    ...cuts,
    ...conditions,
    ...disks,
    ...createClientCuts(full, () => cuts.cutLinks()),
    ...members,
    async settleMembers(limitMs) {
      // The harness must restart a member that a disk fault has crashed. If that fails, the node stays down.
      await disks.revive(members.members()).catch(() => undefined);
      return members.settleMembers(limitMs);
    },
  };
}

type Enqueue = ReturnType<typeof oneAtATime>;

/** Nodes that faults have killed, paused or otherwise taken out of service. */
interface NodeTracker {
  /** Members that should answer, because no active fault affects them. */
  healthy(): readonly NodeId[];
  /** Marks a node as affected by a fault. `release` removes the mark. */
  strike(node: NodeId): void;
  release(node: NodeId): void;
  /** Counts that a fault has stopped or restarted a node, which invalidates the probes that are in progress. */
  noteUpheaval(): void;
  upheavals(): number;
}

function trackNodes(tracker: MemberTracker): NodeTracker {
  const affected = new NodeCounter();
  let upheavals = 0;
  return {
    healthy: () => tracker.members().filter((node) => !affected.has(node)),
    noteUpheaval() {
      upheavals++;
    },
    upheavals: () => upheavals,
    strike: (node) => affected.add(node),
    release: (node) => affected.remove(node),
  };
}

/** A set in which a node stays until it has been removed as often as it was added. */
class NodeCounter {
  readonly #marks: NodeId[] = [];

  has(node: NodeId): boolean {
    return this.#marks.includes(node);
  }

  add(node: NodeId): void {
    this.#marks.push(node);
  }

  remove(node: NodeId): void {
    const place = this.#marks.indexOf(node);
    if (place !== -1) this.#marks.splice(place, 1);
  }
}

async function askForLeader(cluster: Cluster, nodes: readonly NodeId[]): Promise<Leader | undefined> {
  const claims = await Promise.all(
    nodes.map(async (node) => {
      const role = await probeRole(cluster, node, STATUS_TIMEOUT_MS);
      return role?.leads === true ? { node, epoch: role.epoch } : undefined;
    }),
  );
  const leaders = claims.filter((claim) => claim !== undefined).sort((a, b) => b.epoch - a.epoch);
  return leaders.at(0);
}

/** Tracks cut links. A cut is identified by the array object that was passed to `cut`. */
interface CutTracker {
  /** Cuts links. A link that several faults cut heals with the last of them. */
  cut(links: readonly Link[]): Promise<void>;
  /** Ends the cut that was made with this same array object. A second call does not heal the links of other faults. */
  uncut(links: readonly Link[]): Promise<void>;
  cutLinks(): readonly Link[];
}

function trackCuts(cluster: FullCluster, enqueue: Enqueue): CutTracker {
  const cuts = new Map<string, { readonly link: Link; readonly holders: Set<readonly Link[]> }>();
  return {
    cut: (links) =>
      enqueue(async () => {
        // Recorded first, so that a cut that fails half-way is healed as well.
        const fresh = links.filter((link) => !cuts.has(linkName(link)));
        for (const link of fresh) cuts.set(linkName(link), { link, holders: new Set() });
        for (const link of links) cuts.get(linkName(link))?.holders.add(links);
        await cluster.links.cut(fresh);
      }),
    uncut: (links) =>
      enqueue(async () => {
        const held = [...cuts.values()].filter(({ holders }) => holders.has(links));
        await cluster.links.heal(held.filter(({ holders }) => holders.size === 1).map(({ link }) => link));
        // Removed last, so that a failed heal can be retried.
        for (const { link, holders } of held) {
          holders.delete(links);
          if (holders.size === 0) cuts.delete(linkName(link));
        }
      }),
    cutLinks: () => [...cuts.values()].map(({ link }) => link),
  };
}

/** Lasting disturbances of links, clocks, disks and nodes, which add up (condition.ts). */
interface ConditionTracker {
  impose(condition: Condition): Promise<void>;
  conditions(): readonly Condition[];
  /** Ends this condition object and leaves the others in force. Calling it twice is safe. */
  lift(condition: Condition): Promise<void>;
}

function trackConditions(cluster: FullCluster, enqueue: Enqueue): ConditionTracker {
  const conditions: Condition[] = [];
  return {
    impose: (condition) =>
      enqueue(async () => {
        conditions.push(condition);
        await applyConditions(cluster, condition, conditions);
      }),
    conditions: () => [...conditions],
    lift: (condition) =>
      enqueue(async () => {
        const place = conditions.indexOf(condition);
        if (place === -1) return;
        await applyConditions(cluster, condition, conditions.toSpliced(place, 1));
        conditions.splice(conditions.indexOf(condition), 1);
      }),
  };
}

/** Broken disks. A node with a broken disk may die, or fail to start. */
interface DiskTracker {
  /** Marks the node's disk as broken. `trust` removes the mark. */
  distrust(node: NodeId): void;
  trust(node: NodeId): void;
  /** Notes damage that outlasts its fault. `repair` is called if the node ever fails to start, or dies by itself. */
  leaveDamage(node: NodeId, repair: () => Promise<void>): void;
  /**
   * Starts a node that is down, as `Cluster.restart` does. Does not reject if a fault explains why the start failed:
   * the node's disk is broken, or the node is slowed and still starting.
   */
  restart(node: NodeId, version?: string): Promise<void>;
  /**
   * Restarts the given nodes that crashed because of a disk fault: they are down, and no active fault affects them. A
   * node may crash long after its disk was repaired, if it was paused or slow until then. Returns the restarted nodes.
   */
  revive(nodes: readonly NodeId[]): Promise<readonly NodeId[]>;
  /** Whether the node's disk was broken at some time since the node last started. */
  isShaken(node: NodeId): boolean;
}

function trackDisks(cluster: Cluster, tracker: NodeTracker, imposed: ConditionTracker): DiskTracker {
  const brokenDisks = new NodeCounter();
  const brokenSinceStart = new Set<NodeId>();
  /** Nodes whose disk has had no fault since their last restart began. */
  const healthySinceRestart = new Set<NodeId>();
  /** The repairs of each node's lasting damage, the latest first. */
  const repairs = new Map<NodeId, (() => Promise<void>)[]>();
  const restartRepaired = async (node: NodeId, version?: string): Promise<void> => {
    const nodeRepairs = repairs.get(node) ?? [];
    repairs.delete(node);
    for (const repair of nodeRepairs) await repair();
    await restart(node, version);
  };
  const restart = async (node: NodeId, version?: string): Promise<void> => {
    if (!brokenDisks.has(node)) healthySinceRestart.add(node);
    try {
      await cluster.restart(node, version);
      if (healthySinceRestart.has(node) && !repairs.has(node)) brokenSinceStart.delete(node);
    } catch (error) {
      const isStillStarting =
        isSlowed(node, imposed.conditions()) && (await cluster.state(node)) === 'running';
      if (isStillStarting) return;
      if (repairs.has(node)) return restartRepaired(node, version);
      // A start that fails on a healthy disk is the program's bug.
      if (healthySinceRestart.has(node)) throw error;
      // The fault that broke the disk restarts the node when it heals, unless it has healed during this start.
      if (!brokenDisks.has(node)) await restart(node, version);
    }
  };
  return {
    distrust(node) {
      brokenDisks.add(node);
      brokenSinceStart.add(node);
      healthySinceRestart.delete(node);
    },
    trust: (node) => brokenDisks.remove(node),
    leaveDamage: (node, repair) => void repairs.set(node, [repair, ...(repairs.get(node) ?? [])]),
    restart,
    isShaken: (node) => brokenSinceStart.has(node),
    async revive(nodes) {
      const suspects = nodes.filter((node) => brokenSinceStart.has(node) && tracker.healthy().includes(node));
      const states = await Promise.all(suspects.map((node) => cluster.state(node)));
      const dead = suspects.filter((_, index) => states[index] === 'down');
      await settleAll(dead.map((node) => (repairs.has(node) ? restartRepaired(node) : restart(node))));
      return dead;
    },
  };
}

interface MemberTracker {
  /** The members at the last survey. At first these are the nodes that the cluster was started with. */
  members(): readonly NodeId[];
  /** Asks all nodes, spares included, and merges their views. Undefined if no node reports a decided view. */
  surveyMembers(): Promise<MembershipView | undefined>;
  /**
   * Starts members that are down, and waits up to `limitMs` milliseconds until no change of members is pending. Returns
   * the last view.
   */
  settleMembers(limitMs: number): Promise<MembershipView | undefined>;
  /** Changes the members of the target. Absent if they are fixed. */
  readonly membership?: Membership;
}

function trackMembers(cluster: FullCluster, membership: Membership | undefined): MemberTracker {
  const { nodes, spares, time } = cluster;
  let members: readonly NodeId[] = nodes;
  if (membership === undefined) {
    return {
      members: () => members,
      surveyMembers: () => Promise.resolve({ members, pending: false, epoch: 0 }),
      settleMembers: () => Promise.resolve({ members, pending: false, epoch: 0 }),
    };
  }
  let latestEpoch = -Infinity;
  const survey = async (): Promise<MembershipView | undefined> => {
    const views = await Promise.all([...nodes, ...spares].map((node) => membership.view(cluster, node)));
    const merged = mergeViews(views.filter((view) => view !== undefined));
    // An older view is ignored, because it may come from a node that has been removed.
    if (merged !== undefined && merged.epoch >= latestEpoch) {
      members = merged.members;
      latestEpoch = merged.epoch;
    }
    return merged;
  };
  return {
    members: () => members,
    surveyMembers: survey,
    async settleMembers(limitMs) {
      const deadline = time.now() + limitMs * NANOS_PER_MS;
      for (;;) {
        // A membership change may still have succeeded after its fault gave up on it.
        const view = await survey();
        const states = await Promise.all(members.map((node) => cluster.state(node)));
        const down = members.filter((_, index) => states[index] === 'down');
        await settleAll(down.map((node) => cluster.restart(node)));
        const settled = view !== undefined && !view.pending && down.length === 0;
        if (settled || time.now() >= deadline) return view;
        await time.sleep(MEMBER_POLL_MS);
      }
    },
    membership,
  };
}
