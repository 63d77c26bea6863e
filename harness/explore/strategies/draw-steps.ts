/**
 * Draws the faults of a run in steps, in the form that run/drive/steps/faults.ts reads. Each step has one main fault.
 * Each *extra* comes on top by its own chance, so a further kind of extra makes no other fault rarer. A run picks those
 * chances, and most of them are 0, because a fault that is always there hides the bugs that show only without it.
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

type MainFault = (typeof WEIGHTS.steps.mains)[number][number];
type Extra = keyof typeof WEIGHTS.steps.extras;

/** A fault of one step. By default, the next step heals it. */
export interface StepFault {
  readonly plan: FaultPlan;
  readonly lastsMs?: number;
  readonly lastsSteps?: number;
  readonly keepsNodes?: boolean;
}

interface Draft {
  /** The search's faults. A step uses only the kinds that they list, because the user may have named some. */
  readonly parts: readonly NemesisPart[];
  /** The first node stands for the node that has just served. */
  readonly nodes: readonly NodeId[];
  readonly victim: NodeId;
  readonly others: readonly NodeId[];
  readonly random: Random;
  /** The delays of links in this run. */
  readonly delayMs: LogRange;
}

export interface Wanted {
  readonly family: string;
  readonly kind: string;
  /** The kind as the family is to plan it, if that differs: with its nodes spelled out. */
  readonly spelled?: string;
  readonly aim?: string;
  readonly parameters?: JsonObject;
}

/** Empty if the search does not have this kind. */
export function planFault(
  { parts, nodes, random }: Pick<Draft, 'parts' | 'nodes' | 'random'>,
  wanted: Wanted,
  length: Omit<StepFault, 'plan'> = {},
): StepFault[] {
  const { kind, spelled = kind, aim, parameters } = wanted;
  const part = parts.find(({ family, kinds }) => family.name === wanted.family && kinds.includes(kind));
  if (part === undefined) return [];
  const plan = part.family.plan(spelled, nodes, random, aim);
  const merged = parameters === undefined ? plan.parameters : mergeParameters(plan.parameters, parameters);
  // The loop exchanges the nodes in the parameters, so the kind must not name any.
  const named = Object.hasOwn(part.family.kinds, spelled) ? spelled : kind;
  return [{ plan: { ...plan, kind: named, parameters: merged }, ...length }];
}

const cut = (kind: string, spelled: string): Wanted => ({ family: 'partition', kind, spelled });

function delay(nodes: readonly NodeId[], ms: number, towards?: NodeId): Wanted {
  const parameters = {
    delayMs: Math.round(ms),
    sized: true,
    ...(towards !== undefined && { to: [towards] }),
  };
  return { family: 'slow-link', kind: 'one', spelled: nodes.join('-'), parameters };
}

const MAIN_FAULTS: Readonly<Record<MainFault, (draft: Draft) => Wanted>> = {
  isolate: ({ victim }) => cut('one', victim),
  mute: ({ victim, others }) => cut('one-way', others.map((to) => `${victim}>${to}`).join('/')),
  deafen: ({ victim, others }) => cut('one-way', others.map((from) => `${from}>${victim}`).join('/')),
  bridge: ({ victim, others: [peer] }) => cut('bridge', `${victim}>${peer}/${peer}>${victim}`),
  slow: ({ victim, random, delayMs }) => delay([victim], logBetween(random, delayMs)),
  // If the next step mutes the node, it still gets responses while the other nodes replace it.
  lag: ({ victim, others, random }) => delay(others, logBetween(random, WEIGHTS.steps.lagMs), victim),
  kill: ({ victim }) => ({ family: 'kill', kind: 'one', spelled: victim }),
  power: ({ victim }) => ({ family: 'power', kind: 'one', spelled: victim }),
  pause: ({ victim }) => ({ family: 'pause', kind: 'one', spelled: victim }),
};

/** Some nodes, with the node selector that has their number. */
function pickGroup({ nodes, others, random }: Draft): { selector: string; group: readonly NodeId[] } {
  const majority = others.slice(0, Math.floor(nodes.length / 2) + 1);
  return random.pick([
    { selector: 'one', group: [nodes[0]] },
    { selector: 'one', group: [others[0]] },
    { selector: 'majority', group: majority },
    { selector: 'majority', group: majority },
    { selector: 'all', group: nodes },
  ]);
}

function planRestart(draft: Draft, { selector, group } = pickGroup(draft)): StepFault[] {
  return draft.random
    .shuffle(['kill', 'power'])
    .flatMap((family) =>
      planFault(draft, { family, kind: selector, spelled: group.join('-') }, { lastsMs: 0 }),
    )
    .slice(0, 1);
}

/** In the order of their injection. A restart comes last, because most faults skip a node that is down. */
const EXTRAS: Readonly<Record<Extra, (draft: Draft) => StepFault[]>> = {
  delay(draft) {
    const { nodes, random } = draft;
    const links = random.shuffle(allLinks(nodes)).slice(0, 1 + random.int(nodes.length + 1));
    return links.flatMap(({ from, to }) =>
      planFault(draft, delay([from], logBetween(random, draft.delayMs), to)),
    );
  },
  // TCP delivers the link's messages when the cut ends, which may be several leaders later.
  lateLink(draft) {
    const { from, to } = draft.random.pick(allLinks(draft.nodes));
    return planFault(draft, cut('one-way', `${from}>${to}`), { lastsSteps: 2 + draft.random.int(3) });
  },
  // Otherwise TCP delivers all that the previous cut has held back.
  reset: (draft) =>
    planFault(
      draft,
      { family: 'connections', kind: 'reset', aim: 'all', parameters: { waitsMs: [WEIGHTS.steps.stepMs] } },
      { lastsMs: 0 },
    ),
  clock: (draft) => planFault(draft, { family: 'clock', kind: 'jump', aim: 'one' }),
  maintenance(draft) {
    const everyMs = Math.round(logBetween(draft.random, WEIGHTS.steps.maintenanceEveryMs));
    // It outlasts its step, so that the next main fault can interrupt an action.
    return planFault(
      draft,
      { family: 'maintenance', kind: 'any', parameters: { everyMs } },
      { lastsSteps: 2 },
    );
  },
  membership(draft) {
    const kind = draft.random.pick(['join', 'leave', 'replace', 'swap']);
    return planFault(draft, { family: 'membership', kind });
  },
  unsynced: (draft) => planFault(draft, { family: 'power', kind: 'then-recovery', spelled: 'before-sync' }),
  crash(draft) {
    const [family, kind] = draft.random.pick(WEIGHTS.steps.crashes);
    return planFault(draft, { family, kind });
  },
  disk(draft) {
    const kind = draft.random.pick(['full', 'failing-reads', 'failing-writes', 'failing-syncs']);
    const picked = pickGroup(draft);
    const lastsMs = Math.round(logBetween(draft.random, WEIGHTS.steps.diskMs));
    const wanted = { family: 'disk', kind, aim: picked.selector, parameters: { nodes: picked.group } };
    const errors = planFault(draft, wanted, { lastsMs });
    // Most programs read their files only when they start.
    return errors.length > 0 && kind === 'failing-reads'
      ? [...errors, ...planRestart(draft, picked)]
      : errors;
  },
  freeze(draft) {
    const { selector, group } = pickGroup(draft);
    const lastsMs = Math.round(logBetween(draft.random, WEIGHTS.steps.freezeMs));
    return planFault(draft, { family: 'pause', kind: selector, spelled: group.join('-') }, { lastsMs });
  },
  restart: (draft) => planRestart(draft),
};

/** Empty if the search has no fault that can take any node away. */
export function drawStepFaults(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  limitMs: number,
  random: Random,
): ScheduledFault[] {
  const { stepMs, mains, extras, serverShare } = WEIGHTS.steps;
  const delayMs = random.pick(WEIGHTS.steps.delayMs);
  const createDraft = (): Draft => {
    const victim = random.chance(serverShare) ? nodes[0] : random.pick(nodes.slice(1));
    const others = random.shuffle(nodes.filter((node) => node !== victim));
    return { parts, nodes, victim, others, random, delayMs };
  };
  // In a larger cluster, the victims of several steps make up the minority.
  const lastsSteps = 1 + random.int(Math.ceil(nodes.length / 2) - 1);
  const planMain = (name: MainFault, draft: Draft): StepFault[] =>
    planFault(draft, MAIN_FAULTS[name](draft), { lastsSteps });
  const possible = mains
    .map((names) => names.filter((name) => planMain(name, createDraft()).length > 0))
    .filter((names) => names.length > 0);
  if (possible.length === 0) return [];
  const names = random.pick(possible);
  const chances = (Object.keys(EXTRAS) as Extra[]).map((extra) => ({
    extra,
    chance: random.pick<number>(extras[extra]),
  }));
  const faults: ScheduledFault[] = [];
  for (let start = 0; start < limitMs; start += stepMs) {
    const draft = createDraft();
    const added = chances.flatMap(({ extra, chance }) => (random.chance(chance) ? EXTRAS[extra](draft) : []));
    for (const { plan, lastsMs, lastsSteps: steps = 1 } of [
      ...planMain(random.pick(names), draft),
      ...added,
    ]) {
      const length =
        lastsMs === undefined ? { end: start + steps * stepMs } : { end: start + lastsMs, keepsLength: true };
      faults.push({ id: faults.length, start, ...length, plan });
    }
  }
  return faults;
}

export function drawStepSettings(isSteady: boolean, random: Random): StepSettings {
  const { dwell, earlyShare, overlapShare, newKeyShare, burstShare, bulkShare } = WEIGHTS.steps;
  return {
    seed: random.int(2 ** 30),
    isSteady,
    dwell: random.pick(dwell),
    earlyShare: random.pick(earlyShare),
    overlapShare: random.pick(overlapShare),
    newKeyShare: random.pick(newKeyShare),
    burstShare: random.pick(burstShare),
    bulkShare: random.pick(bulkShare),
  };
}
