/**
 * The faults that a step can have. A simulated step has one of the `MAIN_FAULTS`, and perhaps some `EXTRA_FAULTS`. A
 * step on real nodes has one of the `CARDS`. `nodes[0]` and `nodes[1]` are placeholders (../README.md).
 *
 * The user may have limited the search to some fault types and kinds. So each entry returns only those of its faults
 * that the search allows, which may be none.
 */
import type { JsonObject } from '../../base/json.ts';
import { type LogRange, type Random, logBetween } from '../../base/random.ts';
import { allLinks } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { mergeParameters } from '../../run/script/schedule.ts';
import { type ExtraFault, type MainFault, WEIGHTS } from '../../explore/strategies/weights.ts';

const LATE_LINK_STEPS = { least: 2, extra: 2 };
/** Maintenance outlasts its own step, so that the next main fault can interrupt an action. */
const MAINTENANCE_STEPS = 2;
/** The fault types for a crash at a chosen moment, by preference. Kills come first more often, as they find more. */
const MOMENT_FAMILIES = [
  ['kill', 'power'],
  ['kill', 'power'],
  ['power', 'kill'],
];
export const REAL_FAULT_MS = 1000;

export interface Step {
  readonly parts: readonly NemesisPart[];
  readonly hasCrashPoints: boolean;
  readonly nodes: readonly NodeId[];
  readonly victim: NodeId;
  /** The nodes other than the victim, in random order. */
  readonly peers: readonly NodeId[];
  readonly delayMs: LogRange;
  readonly random: Random;
}

export interface StepFault {
  readonly plan: FaultPlan;
  /** The fault is healed after this time, within its own step. With 0, a kill is an immediate restart. */
  readonly lastsMs?: number;
  /** Without `lastsMs`, the fault is healed after this many steps. Default: 1. */
  readonly lastsSteps?: number;
  /** True if the fault hits exactly the planned nodes, so that the first node is not a placeholder. */
  readonly keepsNodes?: boolean;
}

type PlanFaults = (step: Step) => StepFault[];

interface Details extends Omit<StepFault, 'plan'> {
  /** What the family plans in place of the kind. It usually names the nodes, as in `n2` or `n1>n2/n1>n3`. */
  readonly exactKind?: string;
  /** Selects the nodes for a family that can be aimed, such as `all`. */
  readonly aim?: string;
  readonly parameters?: JsonObject;
}

/** For example, `request(step, 'kill', 'one', { exactKind: 'n2' })` kills n2 if the search allows `kill:one`. */
export function request(step: Step, name: string, kind: string, details: Details = {}): StepFault[] {
  const { exactKind = kind, aim, parameters, ...duration } = details;
  const family = step.parts.find((part) => part.family.name === name && part.kinds.includes(kind))?.family;
  if (family === undefined) return [];
  const plan = family.plan(exactKind, step.nodes, step.random, aim);
  const merged = parameters === undefined ? plan.parameters : mergeParameters(plan.parameters, parameters);
  // The run replaces the placeholder only in the parameters. So if `exactKind` is a list of nodes, and not a kind that
  // the family declares, the plan gets the general kind.
  const isDeclaredKind = Object.hasOwn(family.kinds, exactKind);
  return [{ plan: { ...plan, kind: isDeclaredKind ? exactKind : kind, parameters: merged }, ...duration }];
}

export const hitVictim = (step: Step, family: string): StepFault[] =>
  request(step, family, 'one', { exactKind: step.victim });

/** The link `n1>n2` carries what n1 sends to n2. */
export const cut = (step: Step, kind: string, links: readonly string[], details: Details = {}): StepFault[] =>
  request(step, 'partition', kind, { exactKind: links.join('/'), ...details });

/** Slows the links of these nodes. With `receiver`, only their messages to that node are delayed. */
function delay(step: Step, nodes: readonly NodeId[], range: LogRange, receiver?: NodeId): StepFault[] {
  const parameters = { delayMs: drawMs(step, range), ...(receiver !== undefined && { to: [receiver] }) };
  return request(step, 'slow-link', 'one', { exactKind: nodes.join('-'), parameters });
}

export const drawMs = ({ random }: Step, range: LogRange): number => Math.round(logBetween(random, range));

interface NodeGroup {
  readonly kind: 'one' | 'majority' | 'all';
  readonly nodes: readonly NodeId[];
}

function pickMajority({ nodes, peers }: Step): NodeGroup {
  return { kind: 'majority', nodes: peers.slice(0, Math.floor(nodes.length / 2) + 1) };
}

function pickGroup(step: Step): NodeGroup {
  return step.random.pick<NodeGroup>([
    { kind: 'one', nodes: [step.nodes[0]] },
    { kind: 'one', nodes: [step.peers[0]] },
    // Listed twice, to be as likely as a single node.
    pickMajority(step),
    pickMajority(step),
    { kind: 'all', nodes: step.nodes },
  ]);
}

const hitGroup = (step: Step, family: string, { kind, nodes }: NodeGroup, lastsMs: number): StepFault[] =>
  request(step, family, kind, { exactKind: nodes.join('-'), lastsMs });

/** Restarts the nodes at once, by the first of the families that the search allows. */
function restart(
  step: Step,
  group: NodeGroup,
  families = step.random.shuffle(['kill', 'power']),
): StepFault[] {
  return families.flatMap((family) => hitGroup(step, family, group, 0)).slice(0, 1);
}

/** These kinds are allowed in every search that may crash all nodes. */
function crashAtMoment(step: Step, exactKind: 'at-new-moment' | 'catching-up', aim = 'all'): StepFault[] {
  const families = step.hasCrashPoints ? step.random.pick(MOMENT_FAMILIES) : [];
  return families.flatMap((family) => request(step, family, 'all', { exactKind, aim })).slice(0, 1);
}

const listLinksFromVictim = ({ victim, peers }: Step): string[] => peers.map((peer) => `${victim}>${peer}`);
const listLinksToVictim = ({ victim, peers }: Step): string[] => peers.map((peer) => `${peer}>${victim}`);

export const MAIN_FAULTS: Readonly<Record<MainFault, PlanFaults>> = {
  isolate: (step) => hitVictim(step, 'partition'),
  mute: (step) => cut(step, 'one-way', listLinksFromVictim(step)),
  deafen: (step) => cut(step, 'one-way', listLinksToVictim(step)),
  // The victim and one peer cannot reach each other, while the other nodes reach both.
  bridge: (step) =>
    cut(step, 'bridge', [`${step.victim}>${step.peers[0]}`, `${step.peers[0]}>${step.victim}`]),
  slow: (step) => delay(step, [step.victim], step.delayMs),
  // The victim receives everything late. If the next step mutes it, responses still arrive while it is being replaced.
  lag: (step) => delay(step, step.peers, WEIGHTS.steps.lagMs, step.victim),
  kill: (step) => hitVictim(step, 'kill'),
  power: (step) => hitVictim(step, 'power'),
  pause: (step) => hitVictim(step, 'pause'),
  moment: (step) => crashAtMoment(step, 'at-new-moment'),
};

/** The extra faults, in the order of their injection. A restart is last, since most faults skip a node that is down. */
export const EXTRA_FAULTS: Readonly<Record<ExtraFault, PlanFaults>> = {
  // Delays a few links, each in one direction.
  delay(step) {
    const { nodes, random } = step;
    const links = random.shuffle(allLinks(nodes)).slice(0, 1 + random.int(nodes.length + 1));
    return links.flatMap(({ from, to }) => delay(step, [from], step.delayMs, to));
  },
  // Cuts one link. TCP delivers the link's messages when the cut ends, which may be several leaders later.
  lateLink(step) {
    const { from, to } = step.random.pick(allLinks(step.nodes));
    const lastsSteps = LATE_LINK_STEPS.least + step.random.int(LATE_LINK_STEPS.extra + 1);
    return cut(step, 'one-way', [`${from}>${to}`], { lastsSteps });
  },
  // Resets all connections. Otherwise TCP delivers everything that the previous partition has held back.
  reset(step) {
    const parameters = { waitsMs: [WEIGHTS.steps.stepMs] };
    return request(step, 'connections', 'reset', { aim: 'all', parameters, lastsMs: 0 });
  },
  clock: (step) => request(step, 'clock', 'jump', { aim: 'one' }),
  maintenance(step) {
    const parameters = { everyMs: drawMs(step, WEIGHTS.steps.maintenanceEveryMs) };
    return request(step, 'maintenance', 'any', { parameters, lastsSteps: MAINTENANCE_STEPS });
  },
  membership: (step) => request(step, 'membership', step.random.pick(['join', 'leave', 'replace', 'swap'])),
  // Cuts a node's power when it sends a message while one of its writes is not yet synced to disk. A search that allows
  // `power:then-recovery` gets this kind too.
  unsynced: (step) => request(step, 'power', 'then-recovery', { exactKind: 'before-sync' }),
  newMoment: (step) => crashAtMoment(step, 'at-new-moment'),
  // Crashes the node that was away last, while it catches up.
  catchUp: (step) => crashAtMoment(step, 'catching-up', step.nodes[1]),
  // Crashes a node in the middle of its work.
  crash(step) {
    const { family, kind } = step.random.pick(WEIGHTS.steps.crashes);
    return request(step, family, kind);
  },
  disk(step) {
    const kind = step.random.pick(['full', 'failing-reads', 'failing-writes', 'failing-syncs']);
    const group = pickGroup(step);
    const lastsMs = drawMs(step, WEIGHTS.steps.diskMs);
    const parameters = { nodes: group.nodes };
    const faults = request(step, 'disk', kind, { aim: group.kind, parameters, lastsMs });
    // Most programs read their files only when they start.
    return faults.length > 0 && kind === 'failing-reads' ? [...faults, ...restart(step, group)] : faults;
  },
  freeze: (step) => hitGroup(step, 'pause', pickGroup(step), drawMs(step, WEIGHTS.steps.freezeMs)),
  restart: (step) => restart(step, pickGroup(step)),
};

/** Takes the leader away until another node has taken over: by this fault type, or else by any type of the step. */
function attack(step: Step, preferred: string): StepFault[] {
  const families = [preferred, ...step.random.shuffle(step.parts).map(({ family }) => family.name)];
  // The user may have allowed only the kind `leader`.
  return families.flatMap((name) => [...hitVictim(step, name), ...request(step, name, 'leader')]).slice(0, 1);
}

export const CARDS = {
  partition: (step) => attack(step, 'partition'),
  pause: (step) => attack(step, 'pause'),
  kill: (step) => attack(step, 'kill'),
  power: (step) => attack(step, 'power'),
  'pause-majority': (step) => hitGroup(step, 'pause', pickMajority(step), REAL_FAULT_MS),
  'kill-all': (step) => restart(step, { kind: 'all', nodes: step.nodes }, ['kill', 'power']),
  'power-all': (step) => restart(step, { kind: 'all', nodes: step.nodes }, ['power', 'kill']),
} satisfies Record<string, PlanFaults>;
