/**
 * Watches for the *triggers* of faults during a run, and tells the schedule's generator when each fault is due. A
 * trigger is an event that starts a fault in place of a time (triggers.ts): a number of client operations has ended,
 * the leader has changed, or a node program has passed a named *fail point* in its code.
 *
 * The harness polls the nodes only from when the first such fault may begin until the last has begun, so a run without
 * triggers sends no requests. An event is noticed up to one poll late. To kill a node exactly at a point, use the fault
 * type `crash-point` instead.
 */
import type { Cluster } from '../../cluster/cluster.ts';
import { probePoints, probeRole, type RoleProbe } from '../../cluster/probe.ts';
import type { NodeId } from '../../node/program.ts';
import { NANOS_PER_MS, type Interruption, type Time } from '../../base/time.ts';
import type { Trigger } from './triggers.ts';

type StateTrigger = Extract<Trigger, { readonly state: unknown }>;
type PointTrigger = Extract<Trigger, { readonly point: unknown }>;

/** The default timeout of a poll, in real or virtual time. A node that responds later does not count as the leader. */
const POLL_TIMEOUT_MS = 150;
/** An *epoch* is a leader's term number, which begins at 0. Any leader supersedes this epoch. */
const EPOCH_BEFORE_FIRST = -1;

/** A fault that may wait for a trigger. */
export interface TriggeredFault {
  readonly id: number;
  /** When the fault starts to wait, in milliseconds since the start of the test. */
  readonly start: number;
  readonly trigger?: Trigger;
}

export class Triggers {
  readonly #cluster: Cluster;
  readonly #time: Time;
  readonly #pollMs: number;
  readonly #roleTimeoutMs: number;
  /** The progress of each fault that has a trigger. */
  readonly #progress: readonly TriggerProgress[];
  /** When each fault is due on the test's clock, by the fault's id. A fault is absent until its event has happened. */
  readonly #dueNs = new Map<number, number>();
  readonly #listeners = new Set<() => void>();
  readonly #leaders: LeaderTracker;
  #completedOperations = 0;

  /**
   * @param time the test's clock
   * @param pollMs the pause between two polls of a node
   * @param roleTimeoutMs how long a node may take to say whether it leads
   */
  constructor(
    faults: readonly TriggeredFault[],
    cluster: Cluster,
    time: Time,
    pollMs: number,
    roleTimeoutMs = POLL_TIMEOUT_MS,
  ) {
    this.#cluster = cluster;
    this.#time = time;
    this.#pollMs = pollMs;
    this.#roleTimeoutMs = roleTimeoutMs;
    this.#progress = faults.flatMap(({ id, start, trigger }) => {
      if (trigger === undefined) return [];
      return [{ id, sinceNs: start * NANOS_PER_MS, trigger, occurrences: 0, hasSeenRole: false }];
    });
    this.#leaders = new LeaderTracker([...cluster.nodes, ...cluster.spares]);
  }

  /** When the fault is due, in nanoseconds since the start of the test; undefined until its event has happened. */
  due(id: number): number | undefined {
    return this.#dueNs.get(id);
  }

  /** Calls `wake` whenever a fault becomes due; returns a function to unsubscribe. */
  listen(wake: () => void): () => void {
    this.#listeners.add(wake);
    return () => this.#listeners.delete(wake);
  }

  /** Call when a client operation has ended, with any outcome. */
  countOperation(): void {
    this.#completedOperations++;
    for (const progress of this.#listPending())
      if ('operations' in progress.trigger && this.#completedOperations >= progress.trigger.operations)
        this.#fire(progress);
  }

  /** Polls the nodes until every fault is due or `ended` aborts. Resolves when no poll is under way. */
  async watch(ended: Interruption): Promise<void> {
    const polled = this.#progress.filter(({ trigger }) => needsPolling(trigger));
    if (polled.length === 0) return;
    const firstMs = Math.min(...polled.map(({ sinceNs }) => sinceNs - this.#time.now())) / NANOS_PER_MS;
    if (firstMs > 0) await this.#time.sleep(firstMs, ended);
    const nodes = [...this.#cluster.nodes, ...this.#cluster.spares];
    await Promise.all(nodes.map((node) => this.#watchNode(node, ended)));
  }

  async #watchNode(node: NodeId, ended: Interruption): Promise<void> {
    const points = new PointCounter();
    const isAnyPending = (matches: (trigger: Trigger) => boolean): boolean =>
      this.#listPending().some(({ trigger }) => matches(trigger));
    while (!ended.aborted && isAnyPending(needsPolling)) {
      if (isAnyPending(needsRoles))
        this.#addRole(node, await probeRole(this.#cluster, node, this.#roleTimeoutMs));
      if (isAnyPending(needsPoints)) {
        const passCounts = await probePoints(this.#cluster, node, POLL_TIMEOUT_MS);
        this.#addPoints(node, points.countNewPasses(passCounts));
      }
      await this.#time.sleep(this.#pollMs, ended);
    }
  }

  #addRole(node: NodeId, role: RoleProbe | undefined): void {
    const events = this.#leaders.addRole(node, role);
    for (const progress of this.#listPending()) {
      const { trigger } = progress;
      if (!('state' in trigger) || progress.sinceNs > this.#time.now()) continue;
      // `no-leader` also fires if it already holds when the wait begins. `new-leader` needs a change.
      const holdsAlready =
        !progress.hasSeenRole && trigger.state === 'no-leader' && this.#leaders.nobodyLeads;
      progress.hasSeenRole = true;
      if (holdsAlready || events.includes(trigger.state)) this.#count(progress, trigger, 1);
    }
  }

  #addPoints(node: NodeId, passed: ReadonlyMap<string, number>): void {
    for (const progress of this.#listPending()) {
      const { trigger } = progress;
      if (!('point' in trigger) || progress.sinceNs > this.#time.now()) continue;
      const wanted = trigger.node === 'leader' ? this.#leaders.leader : trigger.node;
      if (trigger.node === undefined || wanted === node)
        this.#count(progress, trigger, passed.get(trigger.point) ?? 0);
    }
  }

  #count(progress: TriggerProgress, { nth = 1 }: StateTrigger | PointTrigger, times: number): void {
    progress.occurrences += times;
    if (progress.occurrences >= nth) this.#fire(progress);
  }

  /** The triggers whose event has not happened yet. */
  #listPending(): TriggerProgress[] {
    return this.#progress.filter(({ id }) => !this.#dueNs.has(id));
  }

  #fire({ id, sinceNs, trigger: { afterMs = 0 } }: TriggerProgress): void {
    this.#dueNs.set(id, Math.max(sinceNs, this.#time.now() + afterMs * NANOS_PER_MS));
    for (const wake of this.#listeners) wake();
  }
}

const needsPolling = (trigger: Trigger): boolean => !('operations' in trigger);
const needsPoints = (trigger: Trigger): boolean => 'point' in trigger;
const needsRoles = (trigger: Trigger): boolean =>
  'state' in trigger || ('point' in trigger && trigger.node === 'leader');

/** The progress of one fault's trigger. */
interface TriggerProgress {
  /** The fault's id. */
  readonly id: number;
  /** When the fault starts to wait, in nanoseconds since the start of the test. Earlier events do not count. */
  readonly sinceNs: number;
  readonly trigger: Trigger;
  /** How often the event has happened so far. */
  occurrences: number;
  /** Whether a node's role has been polled since `sinceNs`. */
  hasSeenRole: boolean;
}

/** Tracks the current leader from what each node says about itself. */
class LeaderTracker {
  /** The nodes that have not been polled yet. Until all have been polled, any of them may lead. */
  readonly #unasked: Set<NodeId>;
  readonly #leading = new Set<NodeId>();
  /** The node that has most recently become the leader. */
  leader: NodeId | undefined;
  /** The epoch of that leader. */
  #epoch = EPOCH_BEFORE_FIRST;
  nobodyLeads = false;

  constructor(nodes: readonly NodeId[]) {
    this.#unasked = new Set(nodes);
  }

  /**
   * Returns the events that a poll reveals. A node that already leads at its first poll is not a new leader.
   *
   * @param role undefined if the node has not responded
   */
  addRole(node: NodeId, role: RoleProbe | undefined): StateTrigger['state'][] {
    const isFirstPoll = this.#unasked.delete(node);
    if (role?.leads === true) this.#leading.add(node);
    else this.#leading.delete(node);
    const isNew = role?.leads === true && this.#supersedes(node, role.epoch);
    if (isNew) {
      this.leader = node;
      this.#epoch = role.epoch;
    }
    const isLeaderless = this.#unasked.size === 0 && this.#leading.size === 0;
    const becameLeaderless = isLeaderless && !this.nobodyLeads;
    this.nobodyLeads = isLeaderless;
    const events: StateTrigger['state'][] = [];
    if (isNew && !isFirstPoll) events.push('new-leader');
    if (becameLeaderless) events.push('no-leader');
    return events;
  }

  /** For systems without epochs, another node with the same epoch counts as a new leader. */
  #supersedes(node: NodeId, epoch: number): boolean {
    return epoch > this.#epoch || (epoch === this.#epoch && node !== this.leader);
  }
}

/** Counts how often one node passes its fail points, across its restarts. */
class PointCounter {
  /** The node's counts at the previous poll, by the name of the point. */
  #last: Readonly<Record<string, number>> | undefined;

  /**
   * How often each point was passed since the previous poll. A count that has fallen means that the node has restarted.
   */
  countNewPasses(counts: Readonly<Record<string, number>> | undefined): ReadonlyMap<string, number> {
    if (counts === undefined) return new Map();
    const before = this.#last;
    this.#last = counts;
    if (before === undefined) return new Map();
    return new Map(
      Object.entries(counts).map(([name, count]) => {
        const known = before[name] ?? 0;
        return [name, count < known ? count : count - known];
      }),
    );
  }
}
