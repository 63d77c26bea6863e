/**
 * Picks the faults of a run in steps on real nodes, for rounds.ts. A *step* is a fault, a wait until some node serves,
 * and operations that would show damage. run/drive/steps/real/loop.ts takes the steps.
 *
 * A minute holds about twenty real steps, which is too few to leave their faults to chance. So each step has a single
 * fault, which a *card* names. The run plays the cards of a *deck* (see weights.ts) in order, and then shuffles the
 * deck until the time limit is filled. Most cards are *attacks*, which take the leader away until another node has
 * taken over. In the planned faults, the cluster's first node is a placeholder for the leader.
 */
import { defined } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import { splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { type ScheduledFault, createDealer } from '../../run/faults/schedule.ts';
import type { StepSettings } from '../../store/step-settings.ts';
import { INTERVAL_PER_FAULT_DURATION } from './draw-faults.ts';
import {
  type FaultDuration,
  type FaultRequest,
  type StepFault,
  drawStepSettings,
  planIfAllowed,
} from './draw-steps.ts';
import { WEIGHTS, getFamilyWeights } from './weights.ts';

export type Deck = keyof typeof WEIGHTS.realSteps.decks;
type Card = (typeof WEIGHTS.realSteps.decks)[Deck][number];

export interface StepsRequest {
  readonly deck: Deck;
  /** The fault types that can take the leader away, each with its allowed kinds. */
  readonly attacks: readonly NemesisPart[];
  /** The fault types that the card `any` goes through. */
  readonly parts: readonly NemesisPart[];
}

interface RunShape {
  readonly nodes: readonly NodeId[];
  readonly limitMs: number;
  /** Whether the workload generates operations at its own rate, instead of the steps choosing them. */
  readonly isSteady: boolean;
}

/** A run takes this many steps even if its failovers are so slow that they outlast its time limit. */
const STEPS_MIN = 3;
/** The same for the deck `damaging`. Each step damages another file, and only a few files hold the clients' data. */
const DAMAGING_STEPS_MIN = 8;

export function drawRealSteps(
  request: StepsRequest,
  run: RunShape,
  random: Random,
): { faults: ScheduledFault[]; steps: StepSettings } {
  const { stepMs } = WEIGHTS.steps;
  const { decks, burstShare, bulkShare } = WEIGHTS.realSteps;
  const { deck } = request;
  const planner = createCardPlanner(request, run.nodes, random);

  const planned = decks[deck].flatMap(planner.play);
  // The first run of a search tries every fault type, even if that takes longer than its time limit.
  if (deck === 'opening')
    for (const part of request.parts)
      if (!planned.some(({ plan }) => plan.family === part.family.name)) planned.push(planner.planNext(part));
  const stepsMin = countRequiredSteps(deck, planned);

  const dealCard = createDealer<Card>(decks[deck], random);
  // If no leader is known, a pass needs an attack on each node. Attacks are the faults without a fixed duration.
  const lacksAttacks = (): boolean =>
    deck !== 'damaging' && planned.filter(({ lastsMs }) => lastsMs === undefined).length < run.nodes.length;
  while (planned.length * stepMs < run.limitMs || lacksAttacks()) planned.push(...planner.play(dealCard()));

  return {
    faults: planned.map(({ plan, lastsMs, keepsNodes }, id) => ({
      id,
      start: id * stepMs,
      end: id * stepMs + (lastsMs ?? stepMs),
      ...(lastsMs !== undefined && { keepsLength: true }),
      ...defined({ keepsNodes }),
      plan,
    })),
    // store/step-settings.ts explains these fields.
    steps: {
      ...drawStepSettings({ isSteady: run.isSteady || deck === 'lagging' }, random),
      burstShare,
      bulkShare: deck === 'damaging' ? 1 : bulkShare,
      stepsMin,
      // The victim of the step that starts at time 0 stays away until it needs a snapshot.
      ...(deck === 'lagging' && { longStep: 0 }),
    },
  };
}

/** The number of steps that the run takes even after its time limit. `planned` has the first pass through the deck. */
function countRequiredSteps(deck: Deck, planned: readonly StepFault[]): number {
  if (deck === 'damaging') return DAMAGING_STEPS_MIN;
  if (deck !== 'opening') return STEPS_MIN;
  const families = planned.map(({ plan }) => plan.family);
  const lastNewFamilyIndex = families.findLastIndex((family, index) => families.indexOf(family) === index);
  return Math.max(STEPS_MIN, lastNewFamilyIndex + 1);
}

interface CardPlanner {
  /** Returns the fault for a card, or an empty list if the search has no suitable fault. */
  readonly play: (card: Card) => StepFault[];
  /** Returns the next fault of this type. Each of its kinds comes once before any kind comes again. */
  readonly planNext: (part: NemesisPart) => StepFault;
}

function createCardPlanner(
  { deck, attacks, parts }: StepsRequest,
  nodes: readonly NodeId[],
  random: Random,
): CardPlanner {
  const kindDealers = parts.map(({ kinds }) => createDealer(kinds, random));
  const dealPart = createDealer(parts, random);
  const planNext = (part: NemesisPart): StepFault => {
    const { family } = part;
    const dealKind = kindDealers[parts.indexOf(part)];
    const { kind, aim } = splitKind(dealKind());
    const { intervalMsMin = 0 } = getFamilyWeights(family);
    const lastsMs = Math.max(WEIGHTS.realSteps.faultMs, intervalMsMin / INTERVAL_PER_FAULT_DURATION);
    return { plan: family.plan(kind, nodes, random, aim), lastsMs, keepsNodes: true };
  };
  const play = (card: Card): StepFault[] => {
    if (card !== 'any') return planNamedCard(card, attacks, nodes, random);
    if (parts.length === 0) return [];
    const fault = planNext(dealPart());
    return [deck === 'damaging' ? { ...fault, lastsMs: 0 } : fault];
  };
  return { play, planNext };
}

/** An attack that the search does not allow is replaced by another attack. Any other such card gives an empty list. */
function planNamedCard(
  card: Exclude<Card, 'any'>,
  attacks: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
): StepFault[] {
  const [leader, ...followers] = nodes;
  const planFirstAllowed = (choices: readonly FaultRequest[], duration?: FaultDuration): StepFault[] =>
    choices
      .flatMap((choice) => planIfAllowed({ parts: attacks, nodes, random }, choice, duration))
      .slice(0, 1);
  if (card === 'pause-majority') {
    const majority = random.shuffle(followers).slice(0, Math.floor(nodes.length / 2) + 1);
    const pause = { family: 'pause', kind: 'majority', exactKind: majority.join('-') };
    return planFirstAllowed([pause], { lastsMs: WEIGHTS.realSteps.faultMs });
  }
  if (card === 'power-all' || card === 'kill-all') {
    const families = card === 'power-all' ? ['power', 'kill'] : ['kill', 'power'];
    const restarts = families.map((family) => ({ family, kind: 'all' }));
    return planFirstAllowed(restarts, { lastsMs: 0 });
  }
  const families = [card, ...random.shuffle(attacks).map(({ family }) => family.name)];
  return planFirstAllowed(
    families.flatMap((family) => [
      { family, kind: 'one', exactKind: leader },
      // The user may have allowed only the kind `leader`.
      { family, kind: 'leader' },
    ]),
  );
}
