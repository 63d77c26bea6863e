/**
 * Triggers: events that start a fault in place of a time. A number of client operations has ended, a new leader was
 * elected, or a node's program passed a fail point.
 *
 * The harness probes the nodes for these events, from when the first such fault may begin until the last has begun; a
 * run without such faults sends no probes. An event is noticed up to one probe interval late. The family `crash-point`
 * kills a node exactly at a point.
 */
import { z } from 'zod';
import type { Cluster } from '../../cluster/cluster.ts';
import { probePoints, probeRole, type RoleProbe } from '../../cluster/probe.ts';
import type { NodeId } from '../../node/program.ts';
import { NANOS_PER_MS, type Interruption, type Time } from '../../base/time.ts';

const count = z.int().min(1);

export const triggerShape = z.union(
  [
    z.strictObject({ operations: count, afterMs: z.number().min(0).optional() }),
    z.strictObject({
      state: z.enum(['new-leader', 'no-leader']),
      nth: count.optional(),
      afterMs: z.number().min(0).optional(),
    }),
    z.strictObject({
      point: z.string().min(1),
      node: z.string().optional(),
      nth: count.optional(),
      afterMs: z.number().min(0).optional(),
    }),
  ],
  'expected { operations: n }, { state: "new-leader" | "no-leader", nth?, afterMs? } or { point: name, node?, nth? }',
);

/**
 * The event that a fault waits for. The fault begins `afterMs` later.
 * - `operations`: this number of client operations has ended since the start of the test.
 * - `state`: for the `nth` time (default: first) there is a new leader, or no leader.
 * - `point`: nodes passed the fail point `nth` times, all nodes together or this `node`, which may be `leader`.
 */
export type Trigger = z.infer<typeof triggerShape>;
type StateTrigger = Extract<Trigger, { readonly state: unknown }>;
type PointTrigger = Extract<Trigger, { readonly point: unknown }>;

/** A node that takes longer than this to answer, in real or virtual time, does not count as leader. */
const ANSWER_MS = 150;

/** A fault that may wait for a trigger. */
export interface Waiting {
  readonly id: number;
  /** When the fault starts to wait, in milliseconds since the start of the test. */
  readonly start: number;
  readonly trigger?: Trigger;
}

export function describeTrigger(trigger: Trigger): string {
  const { afterMs = 0 } = trigger;
  const late = afterMs === 0 ? '' : `${afterMs} ms after `;
  if ('operations' in trigger) return `${late === '' ? 'after ' : late}${trigger.operations} operations`;
  const { nth = 1 } = trigger;
  const which = nth === 1 ? '' : `time ${nth} of `;
  if ('point' in trigger) {
    const where = trigger.node === undefined ? '' : ` at ${trigger.node}`;
    return `${late === '' ? 'at ' : late}${which}the point ${trigger.point}${where}`;
  }
  const what = trigger.state === 'new-leader' ? 'a new leader' : 'nobody leading';
  return `${late === '' ? 'at ' : late}${which}${what}`;
}

export class Triggers {
  readonly #cluster: Cluster;
  readonly #time: Time;
  readonly #pollMs: number;
  readonly #roleMs: number;
  readonly #waiting: readonly Watch[];
  readonly #due = new Map<number, number>();
  readonly #listeners = new Set<() => void>();
  readonly #leaders: Leaders;
  #completed = 0;

  /** Probes the nodes every `pollMs`. `time` is the test's clock. A node gets `roleMs` to say whether it leads. */
  constructor(faults: readonly Waiting[], cluster: Cluster, time: Time, pollMs: number, roleMs = ANSWER_MS) {
    this.#cluster = cluster;
    this.#time = time;
    this.#pollMs = pollMs;
    this.#roleMs = roleMs;
    this.#waiting = faults.flatMap(({ id, start, trigger }) =>
      trigger === undefined ? [] : [{ id, since: start * NANOS_PER_MS, trigger, seen: 0, open: false }],
    );
    this.#leaders = new Leaders([...cluster.nodes, ...cluster.spares]);
  }

  /** When the fault is due, in nanoseconds since the start of the test; undefined until its event has happened. */
  due(id: number): number | undefined {
    return this.#due.get(id);
  }

  /** Calls `wake` whenever a fault becomes due; returns a function to unsubscribe. */
  listen(wake: () => void): () => void {
    this.#listeners.add(wake);
    return () => this.#listeners.delete(wake);
  }

  /** A client operation has ended, with any outcome. */
  completed(): void {
    this.#completed++;
    for (const watch of this.#left())
      if ('operations' in watch.trigger && this.#completed >= watch.trigger.operations) this.#fire(watch);
  }

  /** Probes the nodes until every fault is due or the test is over. Resolves when no probe is under way. */
  async watch(over: Interruption): Promise<void> {
    const looked = this.#waiting.filter(({ trigger }) => !('operations' in trigger));
    if (looked.length === 0) return;
    const firstMs = Math.min(...looked.map(({ since }) => since - this.#time.now())) / NANOS_PER_MS;
    if (firstMs > 0) await this.#time.sleep(firstMs, over);
    const nodes = [...this.#cluster.nodes, ...this.#cluster.spares];
    await Promise.all(nodes.map((node) => this.#watchNode(node, looked, over)));
  }

  async #watchNode(node: NodeId, looked: readonly Watch[], over: Interruption): Promise<void> {
    const points = new Points();
    const left = (): Watch[] => looked.filter(({ id }) => !this.#due.has(id));
    const roleMatters = ({ trigger }: Watch): boolean =>
      'state' in trigger || ('point' in trigger && trigger.node === 'leader');
    while (!over.aborted && left().length > 0) {
      if (left().some(roleMatters)) this.#sawRole(node, await probeRole(this.#cluster, node, this.#roleMs));
      if (left().some(({ trigger }) => 'point' in trigger))
        this.#sawPoints(node, points.passed(await probePoints(this.#cluster, node, ANSWER_MS)));
      await this.#time.sleep(this.#pollMs, over);
    }
  }

  #sawRole(node: NodeId, role: RoleProbe | undefined): void {
    const events = this.#leaders.saw(node, role);
    for (const watch of this.#left()) {
      const { trigger } = watch;
      if (!('state' in trigger) || watch.since > this.#time.now()) continue;
      // `no-leader` also fires if it already holds when the wait begins. `new-leader` needs a change.
      const standing = !watch.open && trigger.state === 'no-leader' && this.#leaders.nobodyLeads;
      watch.open = true;
      if (standing || events.includes(trigger.state)) this.#count(watch, trigger, 1);
    }
  }

  #sawPoints(node: NodeId, passed: ReadonlyMap<string, number>): void {
    for (const watch of this.#left()) {
      const { trigger } = watch;
      if (!('point' in trigger) || watch.since > this.#time.now()) continue;
      const wanted = trigger.node === 'leader' ? this.#leaders.leader : trigger.node;
      if (trigger.node === undefined || wanted === node)
        this.#count(watch, trigger, passed.get(trigger.point) ?? 0);
    }
  }

  #count(watch: Watch, { nth = 1 }: StateTrigger | PointTrigger, times: number): void {
    watch.seen += times;
    if (watch.seen >= nth) this.#fire(watch);
  }

  #left(): Watch[] {
    return this.#waiting.filter(({ id }) => !this.#due.has(id));
  }

  #fire({ id, since, trigger: { afterMs = 0 } }: Watch): void {
    this.#due.set(id, Math.max(since, this.#time.now() + afterMs * NANOS_PER_MS));
    for (const wake of this.#listeners) wake();
  }
}

interface Watch {
  readonly id: number;
  /** Nanoseconds since the start of the test. */
  readonly since: number;
  readonly trigger: Trigger;
  seen: number;
  /** Whether the wait has begun. */
  open: boolean;
}

/** The current leader, from what each node says about itself. */
class Leaders {
  readonly #unasked: Set<NodeId>;
  readonly #leading = new Set<NodeId>();
  /** The last new leader, and its epoch. */
  leader: NodeId | undefined;
  #epoch = -1;
  nobodyLeads = false;

  constructor(nodes: readonly NodeId[]) {
    this.#unasked = new Set(nodes);
  }

  /** The events that a node's answer reveals. A node that already leads at its first answer is not a new leader. */
  saw(node: NodeId, role: RoleProbe | undefined): StateTrigger['state'][] {
    const first = this.#unasked.delete(node);
    if (role?.leads !== true) this.#leading.delete(node);
    else this.#leading.add(node);
    const isNew = role?.leads === true && this.#supersedes(node, role.epoch);
    if (isNew) {
      this.leader = node;
      this.#epoch = role.epoch;
    }
    const nobody = this.#unasked.size === 0 && this.#leading.size === 0;
    const becameNobody = nobody && !this.nobodyLeads;
    this.nobodyLeads = nobody;
    return [
      ...(isNew && !first ? ['new-leader' as const] : []),
      ...(becameNobody ? ['no-leader' as const] : []),
    ];
  }

  /** For systems without epochs, another node with the same epoch counts as a new leader. */
  #supersedes(node: NodeId, epoch: number): boolean {
    return epoch > this.#epoch || (epoch === this.#epoch && node !== this.leader);
  }
}

/** How often one node has passed its fail points, over all its incarnations. */
class Points {
  #last: Readonly<Record<string, number>> | undefined;

  /** How often each point was passed since the previous probe. A count that fell means that the node restarted. */
  passed(counts: Readonly<Record<string, number>> | undefined): ReadonlyMap<string, number> {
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
