/**
 * The faults that a step of a simulated run can have. A *step* is a fault, a wait until some node serves, and a few
 * operations that would show damage. draw-steps.ts picks from these two tables, by the chances in weights.ts:
 *
 * - Each step has one *main fault*, which hits one node, the *victim*.
 * - It may also have *extra faults*, such as a restart.
 *
 * The cluster's first node is a placeholder for the node that has just served.
 */
import { type LogRange, logBetween } from '../../base/random.ts';
import { allLinks } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import { type FaultRequest, type PlanningContext, type StepFault, planIfAllowed } from './fault-requests.ts';
import { WEIGHTS } from './weights.ts';

export type MainFault = (typeof WEIGHTS.steps.mainFaults)[number][number];
export type ExtraFault = keyof typeof WEIGHTS.steps.extraChances;

/** A cut of a single link lasts for `least` steps, and up to `extra` more. */
const LATE_LINK_STEPS = { least: 2, extra: 2 };
/** Maintenance outlasts its own step, so that the next main fault can interrupt an action. */
const MAINTENANCE_STEPS = 2;

/** What the faults of one step are planned from. */
export interface StepContext extends PlanningContext {
  readonly victim: NodeId;
  /** The nodes other than the victim, in random order. */
  readonly peers: readonly NodeId[];
  /** The range for the delays of links in this run. */
  readonly delayMs: LogRange;
}

/** `links` is a node to isolate, or the links to cut: `n1>n2/n1>n3` drops what n1 sends to n2 and n3. */
function requestPartition(kind: string, links: string): FaultRequest {
  return { family: 'partition', kind, exactKind: links };
}

/** Slows the links of these nodes. With `receiver`, only their messages to that node are delayed. */
function requestDelay(nodes: readonly NodeId[], delayMs: number, receiver?: NodeId): FaultRequest {
  const parameters = {
    delayMs: Math.round(delayMs),
    // The probe that confirms the fault adapts its waits to the delay.
    sized: true,
    ...(receiver !== undefined && { to: [receiver] }),
  };
  return { family: 'slow-link', kind: 'one', exactKind: nodes.join('-'), parameters };
}

export const MAIN_FAULTS: Readonly<Record<MainFault, (step: StepContext) => FaultRequest>> = {
  isolate: ({ victim }) => requestPartition('one', victim),
  // The victim receives, but cannot send.
  mute: ({ victim, peers }) => requestPartition('one-way', peers.map((to) => `${victim}>${to}`).join('/')),
  // The victim sends, but cannot receive.
  deafen: ({ victim, peers }) =>
    requestPartition('one-way', peers.map((from) => `${from}>${victim}`).join('/')),
  // The victim and one peer cannot reach each other, while the other nodes reach both.
  bridge: ({ victim, peers: [peer] }) => requestPartition('bridge', `${victim}>${peer}/${peer}>${victim}`),
  slow: ({ victim, random, delayMs }) => requestDelay([victim], logBetween(random, delayMs)),
  // The victim receives everything late. If the next step mutes it, responses still arrive while it is being replaced.
  lag: ({ victim, peers, random }) => requestDelay(peers, logBetween(random, WEIGHTS.steps.lagMs), victim),
  kill: ({ victim }) => ({ family: 'kill', kind: 'one', exactKind: victim }),
  power: ({ victim }) => ({ family: 'power', kind: 'one', exactKind: victim }),
  pause: ({ victim }) => ({ family: 'pause', kind: 'one', exactKind: victim }),
};

interface NodeGroup {
  /** The kind of fault that hits this many nodes. */
  readonly kind: 'one' | 'majority' | 'all';
  readonly nodes: readonly NodeId[];
}

/** Picks the nodes for an extra fault: the node that has just served, a peer of the victim, a majority, or all. */
function pickGroup({ nodes, peers, random }: StepContext): NodeGroup {
  const majority = peers.slice(0, Math.floor(nodes.length / 2) + 1);
  return random.pick<NodeGroup>([
    { kind: 'one', nodes: [nodes[0]] },
    { kind: 'one', nodes: [peers[0]] },
    // Listed twice, to be as likely as a single node.
    { kind: 'majority', nodes: majority },
    { kind: 'majority', nodes: majority },
    { kind: 'all', nodes },
  ]);
}

/** Restarts the group by a kill or a power loss. Empty if the search allows neither. */
function planRestart(step: StepContext, { kind, nodes }: NodeGroup): StepFault[] {
  const allowed = step.random
    .shuffle(['kill', 'power'])
    .flatMap((family) => planIfAllowed(step, { family, kind, exactKind: nodes.join('-') }, { lastsMs: 0 }));
  return allowed.slice(0, 1);
}

/** The extra faults, in the order of their injection. A restart is last, since most faults skip a node that is down. */
export const EXTRA_FAULTS: Readonly<Record<ExtraFault, (step: StepContext) => StepFault[]>> = {
  // Delays a few links, each in one direction.
  delay(step) {
    const { nodes, random, delayMs } = step;
    const links = random.shuffle(allLinks(nodes)).slice(0, 1 + random.int(nodes.length + 1));
    return links.flatMap(({ from, to }) =>
      planIfAllowed(step, requestDelay([from], logBetween(random, delayMs), to)),
    );
  },
  // Cuts one link. TCP delivers the link's messages when the cut ends, which may be several leaders later.
  lateLink(step) {
    const { from, to } = step.random.pick(allLinks(step.nodes));
    const lastsSteps = LATE_LINK_STEPS.least + step.random.int(LATE_LINK_STEPS.extra + 1);
    return planIfAllowed(step, requestPartition('one-way', `${from}>${to}`), { lastsSteps });
  },
  // Resets all connections. Otherwise TCP delivers everything that the previous partition has held back.
  reset: (step) =>
    planIfAllowed(
      step,
      { family: 'connections', kind: 'reset', aim: 'all', parameters: { waitsMs: [WEIGHTS.steps.stepMs] } },
      { lastsMs: 0 },
    ),
  // Makes one node's clock jump.
  clock: (step) => planIfAllowed(step, { family: 'clock', kind: 'jump', aim: 'one' }),
  maintenance(step) {
    const everyMs = Math.round(logBetween(step.random, WEIGHTS.steps.maintenanceEveryMs));
    const request = { family: 'maintenance', kind: 'any', parameters: { everyMs } };
    return planIfAllowed(step, request, { lastsSteps: MAINTENANCE_STEPS });
  },
  membership(step) {
    const kind = step.random.pick(['join', 'leave', 'replace', 'swap']);
    return planIfAllowed(step, { family: 'membership', kind });
  },
  // Cuts a node's power when it sends a message while one of its writes is not yet synced to disk. A search that allows
  // `power:then-recovery` gets this kind too.
  unsynced: (step) =>
    planIfAllowed(step, { family: 'power', kind: 'then-recovery', exactKind: 'before-sync' }),
  // Crashes a node in the middle of its work.
  crash: (step) => planIfAllowed(step, step.random.pick(WEIGHTS.steps.crashes)),
  disk(step) {
    const kind = step.random.pick(['full', 'failing-reads', 'failing-writes', 'failing-syncs']);
    const group = pickGroup(step);
    const lastsMs = Math.round(logBetween(step.random, WEIGHTS.steps.diskMs));
    const request = { family: 'disk', kind, aim: group.kind, parameters: { nodes: group.nodes } };
    const diskFaults = planIfAllowed(step, request, { lastsMs });
    // Most programs read their files only when they start.
    const needsRestart = diskFaults.length > 0 && kind === 'failing-reads';
    return needsRestart ? [...diskFaults, ...planRestart(step, group)] : diskFaults;
  },
  // Pauses some nodes for a while.
  freeze(step) {
    const { kind, nodes } = pickGroup(step);
    const lastsMs = Math.round(logBetween(step.random, WEIGHTS.steps.freezeMs));
    return planIfAllowed(step, { family: 'pause', kind, exactKind: nodes.join('-') }, { lastsMs });
  },
  restart: (step) => planRestart(step, pickGroup(step)),
};
