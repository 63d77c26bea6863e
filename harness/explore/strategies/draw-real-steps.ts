/**
 * Picks the faults of a run in steps on real nodes, for rounds.ts. A *step* is a fault, a wait until some node serves,
 * and operations that would show damage. run/drive/steps/real/loop.ts takes the steps.
 *
 * A minute holds about twenty real steps, which is too few to leave their faults to chance. So each step has a single
 * fault, which a *card* names. The run plays the cards of a *deck* (decks.ts) in order, and then shuffles the
 * deck until the time limit is filled. Most cards are *attacks*, which take the leader away until another node has
 * taken over. In the planned faults, the cluster's first node is a placeholder for the leader.
 */
import { defined } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import { splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { type ScheduledFault, createDealer } from '../../run/script/schedule.ts';
import type { StepSettings } from '../../store/step-settings.ts';
import {
  type AttackCard,
  type Card,
  DECKS,
  DECK_DEFAULTS,
  type Deck,
  type DeckName,
  isAttackCard,
} from './decks.ts';
import { INTERVAL_PER_FAULT_DURATION } from './draw-faults.ts';
import { drawStepSettings } from './draw-steps.ts';
import { type PlanningContext, type StepFault, planIfAllowed } from './fault-requests.ts';
import { WEIGHTS, getFamilyWeights } from './weights.ts';

export interface StepsRequest {
  readonly deck: DeckName;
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

export function drawRealSteps(
  request: StepsRequest,
  run: RunShape,
  random: Random,
): { faults: ScheduledFault[]; steps: StepSettings } {
  const deck = DECKS[request.deck];
  const planner = createCardPlanner(request, run.nodes, random);
  const firstPass = playFirstPass(deck, request.parts, planner);

  const faults = [...firstPass];
  const dealCard = createDealer(deck.cards, random);
  while (needsMoreSteps(faults, deck, run)) faults.push(...planner.play(dealCard()));

  return {
    faults: faults.map(scheduleStep),
    steps: {
      ...drawStepSettings(run, random),
      ...DECK_DEFAULTS.settings,
      stepsMin: countRequiredSteps(deck, firstPass),
      ...deck.settings,
    },
  };
}

/** The cards in their listed order and, if the deck asks for it, one fault of each type that the cards have missed. */
function playFirstPass(deck: Deck, parts: readonly NemesisPart[], planner: CardPlanner): StepFault[] {
  const faults = deck.cards.flatMap(planner.play);
  if (deck.triesEveryFamily !== true) return faults;
  for (const part of parts) {
    const isTried = faults.some(({ plan }) => plan.family === part.family.name);
    if (!isTried) faults.push(planner.planNext(part));
  }
  return faults;
}

function needsMoreSteps(faults: readonly StepFault[], deck: Deck, { nodes, limitMs }: RunShape): boolean {
  if (faults.length * WEIGHTS.steps.stepMs < limitMs) return true;
  // If no leader is known, a pass needs an attack on each node. Attacks are the faults without a fixed duration.
  const attackCount = faults.filter(({ lastsMs }) => lastsMs === undefined).length;
  return deck.cards.some(isAttackCard) && attackCount < nodes.length;
}

/** The number of steps that the run takes even after its time limit. */
function countRequiredSteps(deck: Deck, firstPass: readonly StepFault[]): number {
  const { stepsMin = DECK_DEFAULTS.stepsMin } = deck;
  if (deck.triesEveryFamily !== true) return stepsMin;
  const families = firstPass.map(({ plan }) => plan.family);
  const lastNewFamilyIndex = families.findLastIndex((family, index) => families.indexOf(family) === index);
  return Math.max(stepsMin, lastNewFamilyIndex + 1);
}

/** The planned start only gives the order of the steps. The run chooses the real times. */
function scheduleStep({ plan, lastsMs, keepsNodes }: StepFault, index: number): ScheduledFault {
  const { stepMs } = WEIGHTS.steps;
  const start = index * stepMs;
  return {
    id: index,
    start,
    end: start + (lastsMs ?? stepMs),
    ...(lastsMs !== undefined && { keepsLength: true }),
    ...defined({ keepsNodes }),
    plan,
  };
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
    // A fault type that needs time to have an effect lasts as long as it would in a schedule.
    const { intervalMsMin = 0 } = getFamilyWeights(family);
    const lastsMs = Math.max(DECK_DEFAULTS.faultMs, intervalMsMin / INTERVAL_PER_FAULT_DURATION);
    return { plan: family.plan(kind, nodes, random, aim), lastsMs, keepsNodes: true };
  };
  const planAny = (): StepFault[] => {
    if (parts.length === 0) return [];
    return [{ ...planNext(dealPart()), ...defined({ lastsMs: DECKS[deck].anyFaultMs }) }];
  };
  const context = { parts: attacks, nodes, random };
  const play = (card: Card): StepFault[] => {
    if (isAttackCard(card)) return planAttack(card, context);
    switch (card) {
      case 'any':
        return planAny();
      case 'pause-majority':
        return planMajorityPause(context);
      case 'power-all':
        return planRestartOfAll(['power', 'kill'], context);
      case 'kill-all':
        return planRestartOfAll(['kill', 'power'], context);
    }
  };
  return { play, planNext };
}

/** If the search does not allow the card's fault type, another type of attack takes its place. */
function planAttack(card: AttackCard, context: PlanningContext): StepFault[] {
  const { parts, nodes, random } = context;
  const [leader] = nodes;
  const families = [card, ...random.shuffle(parts).map(({ family }) => family.name)];
  const requests = families.flatMap((family) => [
    { family, kind: 'one', exactKind: leader },
    // The user may have allowed only the kind `leader`.
    { family, kind: 'leader' },
  ]);
  return requests.flatMap((request) => planIfAllowed(context, request)).slice(0, 1);
}

function planMajorityPause(context: PlanningContext): StepFault[] {
  const { nodes, random } = context;
  const followers = nodes.slice(1);
  const majority = random.shuffle(followers).slice(0, Math.floor(nodes.length / 2) + 1);
  const request = { family: 'pause', kind: 'majority', exactKind: majority.join('-') };
  return planIfAllowed(context, request, { lastsMs: DECK_DEFAULTS.faultMs });
}

/** Restarts all nodes at once, by the first of these fault types that the search allows. */
function planRestartOfAll(families: readonly string[], context: PlanningContext): StepFault[] {
  const allowed = families.flatMap((family) =>
    planIfAllowed(context, { family, kind: 'all' }, { lastsMs: 0 }),
  );
  return allowed.slice(0, 1);
}
