/**
 * Picks the faults of a simulated run in steps, for the swarm strategy (swarm.ts). A *step* is a fault, a wait until
 * some node serves, and a few operations that would show damage.
 *
 * Each step has one *main fault*, which hits one node, the victim. It may also have *extra faults*, such as a restart.
 * Each extra fault is added by its own chance, so a new extra fault makes no other fault rarer. A run picks these
 * chances once, and most of them are 0, because a fault that is always there hides the bugs that show only without it.
 *
 * The result is an ordinary schedule, which run/drive/steps/faults.ts reads in its own way: faults with the same
 * `start` are one step, and the cluster's first node is a placeholder for the node that has just served.
 */
import type { JsonObject } from '../../base/json.ts';
import { type LogRange, type Random, logBetween } from '../../base/random.ts';
import { allLinks } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { StepSettings } from '../../store/step-settings.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { type ScheduledFault, mergeParameters } from '../../run/faults/schedule.ts';
import { WEIGHTS } from './weights.ts';

type MainFault = (typeof WEIGHTS.steps.mainFaults)[number][number];
type ExtraFault = keyof typeof WEIGHTS.steps.extraChances;

/** A cut of a single link lasts for `least` steps, and up to `extra` more. */
const LATE_LINK_STEPS = { least: 2, extra: 2 };
/** Maintenance outlasts its own step, so that the next main fault can interrupt an action. */
const MAINTENANCE_STEPS = 2;
/** The seed for the choices of the loop that takes the steps is below this bound. */
const LOOP_SEED_BOUND = 2 ** 30;

/** When a fault of a step is healed. With neither field, the next step heals it. */
export interface FaultDuration {
  /** The fault is healed after this time, within its own step. With 0, a kill is an immediate restart. */
  readonly lastsMs?: number;
  /** The fault is healed after this many steps. */
  readonly lastsSteps?: number;
}

export interface StepFault extends FaultDuration {
  readonly plan: FaultPlan;
  /** True if the fault hits exactly the planned nodes, so that the first node is not a placeholder. */
  readonly keepsNodes?: boolean;
}

/** What the faults of one step are planned from. */
interface StepContext {
  /** The search's fault types with their allowed kinds. A step uses no other kind, since the user may have chosen. */
  readonly parts: readonly NemesisPart[];
  /** All nodes. The first is the placeholder for the node that has just served. */
  readonly nodes: readonly NodeId[];
  readonly victim: NodeId;
  /** The nodes other than the victim, in random order. */
  readonly peers: readonly NodeId[];
  readonly random: Random;
  /** The range for the delays of links in this run. */
  readonly delayMs: LogRange;
}

/** A fault that a step would like to have. */
export interface FaultRequest {
  readonly family: string;
  /** The kind that the search must allow, such as `one`. */
  readonly kind: string;
  /** What the family plans in place of `kind`. It usually names the nodes, as in `n2` or `n1>n2/n1>n3`. */
  readonly exactKind?: string;
  /** Selects the nodes for a family that can be aimed, such as `all`. */
  readonly aim?: string;
  /** Parameters that replace those which the family picks at random. */
  readonly parameters?: JsonObject;
}

/** Returns the requested fault, or an empty list if the search does not allow its kind. */
export function planIfAllowed(
  { parts, nodes, random }: Pick<StepContext, 'parts' | 'nodes' | 'random'>,
  request: FaultRequest,
  duration: FaultDuration = {},
): StepFault[] {
  const { kind, exactKind = kind, aim, parameters } = request;
  const part = parts.find(({ family, kinds }) => family.name === request.family && kinds.includes(kind));
  if (part === undefined) return [];
  const plan = part.family.plan(exactKind, nodes, random, aim);
  const merged = parameters === undefined ? plan.parameters : mergeParameters(plan.parameters, parameters);
  // The placeholder is replaced only in the parameters, so the kind in the plan must not name any node.
  const kindWithoutNodes = Object.hasOwn(part.family.kinds, exactKind) ? exactKind : kind;
  return [{ plan: { ...plan, kind: kindWithoutNodes, parameters: merged }, ...duration }];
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

const MAIN_FAULTS: Readonly<Record<MainFault, (step: StepContext) => FaultRequest>> = {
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
const EXTRA_FAULTS: Readonly<Record<ExtraFault, (step: StepContext) => StepFault[]>> = {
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
  // Cuts a node's power when it sends a message while one of its writes is not yet synced to disk.
  unsynced: (step) =>
    planIfAllowed(step, { family: 'power', kind: 'then-recovery', exactKind: 'before-sync' }),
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
  freeze(step) {
    const { kind, nodes } = pickGroup(step);
    const lastsMs = Math.round(logBetween(step.random, WEIGHTS.steps.freezeMs));
    return planIfAllowed(step, { family: 'pause', kind, exactKind: nodes.join('-') }, { lastsMs });
  },
  restart: (step) => planRestart(step, pickGroup(step)),
};

/** The schedule of a run in steps that fills `limitMs`. Empty if the search allows none of the main faults. */
export function drawStepFaults(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  limitMs: number,
  random: Random,
): ScheduledFault[] {
  const { stepMs, mainFaults, extraChances, servingNodeChance } = WEIGHTS.steps;
  const delayMs = random.pick(WEIGHTS.steps.delayMs);
  const drawContext = (): StepContext => {
    const victim = random.chance(servingNodeChance) ? nodes[0] : random.pick(nodes.slice(1));
    const peers = random.shuffle(nodes.filter((node) => node !== victim));
    return { parts, nodes, victim, peers, random, delayMs };
  };
  // In a larger cluster, main faults may last for several steps, so that their victims make up a minority together.
  const largestMinority = Math.ceil(nodes.length / 2) - 1;
  const mainDuration = { lastsSteps: 1 + random.int(largestMinority) };
  const planMainFault = (name: MainFault, step: StepContext): StepFault[] =>
    planIfAllowed(step, MAIN_FAULTS[name](step), mainDuration);

  const allowedLists = mainFaults
    .map((names) => names.filter((name) => planMainFault(name, drawContext()).length > 0))
    .filter((names) => names.length > 0);
  if (allowedLists.length === 0) return [];
  const mainNames = random.pick(allowedLists);
  const extras = (Object.keys(EXTRA_FAULTS) as ExtraFault[]).map((name) => ({
    plan: EXTRA_FAULTS[name],
    chance: random.pick<number>(extraChances[name]),
  }));

  const faults: ScheduledFault[] = [];
  for (let start = 0; start < limitMs; start += stepMs) {
    const step = drawContext();
    const extraFaults = extras.flatMap(({ plan, chance }) => (random.chance(chance) ? plan(step) : []));
    const stepFaults = [...planMainFault(random.pick(mainNames), step), ...extraFaults];
    for (const { plan, lastsMs, lastsSteps = 1 } of stepFaults) {
      const healing =
        lastsMs === undefined
          ? { end: start + lastsSteps * stepMs }
          : { end: start + lastsMs, keepsLength: true };
      faults.push({ id: faults.length, start, ...healing, plan });
    }
  }
  return faults;
}

/** Picks how the run times its steps and chooses its operations. store/step-settings.ts explains the fields. */
export function drawStepSettings({ isSteady }: Pick<StepSettings, 'isSteady'>, random: Random): StepSettings {
  const { dwell, earlyShare, overlapShare, newKeyShare, burstShare, bulkShare } = WEIGHTS.steps.settings;
  return {
    seed: random.int(LOOP_SEED_BOUND),
    isSteady,
    dwell: random.pick(dwell),
    earlyShare: random.pick(earlyShare),
    overlapShare: random.pick(overlapShare),
    newKeyShare: random.pick(newKeyShare),
    burstShare: random.pick(burstShare),
    bulkShare: random.pick(bulkShare),
  };
}
