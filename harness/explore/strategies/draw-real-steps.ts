/**
 * Draws the faults of a run in steps on real nodes (run/drive/steps/real/loop.ts). A minute has about twenty such
 * steps, which is too few to leave them to chance. So each step has a single fault, and the faults are dealt from a
 * deck.
 */
import { defined } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import { splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { type ScheduledFault, createDealer } from '../../run/faults/schedule.ts';
import type { StepSettings } from '../../store/step-settings.ts';
import { type StepFault, type Wanted, drawStepSettings, planFault } from './draw-steps.ts';
import { WEIGHTS, familyWeights } from './weights.ts';

export type Deck = keyof typeof WEIGHTS.realSteps.decks;
type Card = (typeof WEIGHTS.realSteps.decks)[Deck][number];

export interface StepsRequest {
  readonly deck: Deck;
  /** The families that can take the leader away. */
  readonly attacks: readonly NemesisPart[];
  /** The families that take turns between the attacks. */
  readonly parts: readonly NemesisPart[];
}

/** A run takes this many steps even if its failovers are so slow that they outlast its time limit. */
const STEPS_MIN = 3;
/** Each damage hits another file, and only a few files hold the clients' data. */
const DAMAGES_MIN = 8;

export function drawRealSteps(
  request: StepsRequest,
  run: { readonly nodes: readonly NodeId[]; readonly limitMs: number; readonly isSteady: boolean },
  random: Random,
): { faults: ScheduledFault[]; steps: StepSettings } {
  const { stepMs } = WEIGHTS.steps;
  const { decks, burstShare, bulkShare } = WEIGHTS.realSteps;
  const { deck, parts } = request;
  const { nodes } = run;
  const planTurn = createTurns(parts, nodes, random);
  const dealPart = createDealer(parts, random);
  const play = (card: Card): StepFault[] => {
    if (card !== 'turn') return planCard(card, request, nodes, random);
    return parts.length === 0
      ? []
      : [{ ...planTurn(dealPart()), ...(deck === 'damaging' && { lastsMs: 0 }) }];
  };
  const planned = decks[deck].flatMap(play);
  if (deck === 'opening')
    for (const part of parts)
      if (!planned.some(({ plan }) => plan.family === part.family.name)) planned.push(planTurn(part));
  const lastNewFamily = planned.findLastIndex(
    ({ plan }, index) => planned.findIndex((other) => other.plan.family === plan.family) === index,
  );
  const dealCard = createDealer<Card>(decks[deck], random);
  // Without a known leader, a pass needs an attack on each node.
  const lacksAttacks = (): boolean =>
    deck !== 'damaging' && planned.filter(({ lastsMs }) => lastsMs === undefined).length < nodes.length;
  while (planned.length * stepMs < run.limitMs || lacksAttacks()) planned.push(...play(dealCard()));
  return {
    faults: planned.map(({ plan, lastsMs, keepsNodes }, id) => ({
      id,
      start: id * stepMs,
      end: id * stepMs + (lastsMs ?? stepMs),
      ...(lastsMs !== undefined && { keepsLength: true }),
      ...defined({ keepsNodes }),
      plan,
    })),
    steps: {
      ...drawStepSettings(run.isSteady || deck === 'lagging', random),
      burstShare,
      bulkShare,
      stepsMin: deck === 'opening' ? Math.max(STEPS_MIN, lastNewFamily + 1) : STEPS_MIN,
      ...(deck === 'damaging' && { bulkShare: 1, stepsMin: DAMAGES_MIN }),
      ...(deck === 'lagging' && { longStep: 0 }),
    },
  };
}

/** An attack that the search lacks is replaced by another attack. Any other card is then left out. */
function planCard(
  card: Exclude<Card, 'turn'>,
  { attacks }: StepsRequest,
  nodes: readonly NodeId[],
  random: Random,
): StepFault[] {
  const [leader, ...followers] = nodes;
  const planFirst = (choices: readonly Wanted[], length = {}): StepFault[] =>
    choices.flatMap((wanted) => planFault({ parts: attacks, nodes, random }, wanted, length)).slice(0, 1);
  if (card === 'strand') {
    const spelled = random
      .shuffle(followers)
      .slice(0, Math.floor(nodes.length / 2) + 1)
      .join('-');
    return planFirst([{ family: 'pause', kind: 'majority', spelled }], { lastsMs: WEIGHTS.realSteps.turnMs });
  }
  if (card === 'blackout' || card === 'restart') {
    const families = card === 'blackout' ? ['power', 'kill'] : ['kill', 'power'];
    return planFirst(
      families.map((family) => ({ family, kind: 'all' })),
      { lastsMs: 0 },
    );
  }
  const families = [card, ...random.shuffle(attacks).map(({ family }) => family.name)];
  // The user may have named only the kind `leader`.
  return planFirst(
    families.flatMap((family) => [
      { family, kind: 'one', spelled: leader },
      { family, kind: 'leader' },
    ]),
  );
}

/** Returns a function that plans the next fault of a family. The kinds of each family take turns too. */
function createTurns(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
): (part: NemesisPart) => StepFault {
  const dealers = parts.map(({ kinds }) => createDealer(kinds, random));
  return (part) => {
    const { family } = part;
    const { kind, aim } = splitKind(dealers[parts.indexOf(part)]());
    // In a schedule, a fault lasts half of its interval on average.
    const lastsMs = Math.max(WEIGHTS.realSteps.turnMs, (familyWeights(family).intervalMsMin ?? 0) / 2);
    return { plan: family.plan(kind, nodes, random, aim), lastsMs, keepsNodes: true };
  };
}
