/**
 * Picks the faults of a run in steps, and returns them as an ordinary schedule.
 *
 * In the simulator, each extra fault has its own chance, so a new extra fault makes no other fault rarer. Most of these
 * chances are 0, because a fault that is always there hides the bugs that show only without it. A run picks the chances
 * anew for each *phase* of several steps.
 *
 * On real nodes, a minute holds about twenty steps, which is too few to leave their faults to chance. So a run plays
 * the cards of a deck in order, and then shuffles the deck until the time limit is filled.
 */
import { defined } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import {
  type ScheduledFault,
  createDealer,
  createFaultDealer,
  numberFaults,
} from '../../run/script/schedule.ts';
import type { StepSettings } from '../settings.ts';
import { countLargestMinority } from '../../explore/strategies/covering.ts';
import { type Card, DECKS, DECK_DEFAULTS, type DeckName } from './decks.ts';
import { INTERVAL_PER_FAULT_DURATION } from '../../explore/strategies/draw-faults.ts';
import { CARDS, EXTRA_FAULTS, MAIN_FAULTS, REAL_FAULT_MS, type Step, type StepFault } from './step-faults.ts';
import type { SearchSpace } from '../../explore/strategies/strategy.ts';
import { planUnevenRestart } from './uneven-restarts.ts';
import {
  type ExtraFault,
  type MainFault,
  type StepWeights,
  WEIGHTS,
  getFamilyWeights,
} from '../../explore/strategies/weights.ts';

const STEP_SEED_BOUND = 2 ** 30;

/** Fills the search's time limit. Undefined if the search allows none of the main faults. */
export function drawSimulatedSteps(
  space: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
  weights: StepWeights = WEIGHTS.steps,
): Required<Pick<Scenario, 'faults' | 'steps'>> | undefined {
  const { mainFaults, stepShare, phaseSteps } = weights;
  const createStep = createStepFactory(space, space.parts, nodes, random);
  // A main fault is allowed if planning it for a sample step gives a result.
  const allowedLists = mainFaults
    .map((names: readonly MainFault[]) =>
      names.filter((name) => MAIN_FAULTS[name](createStep(nodes[0])).length > 0),
    )
    .filter((names) => names.length > 0);
  if (allowedLists.length === 0) return undefined;
  const stepCount = Math.ceil((stepShare * space.fixed.timeLimitMs) / WEIGHTS.steps.stepMs);
  const steps: StepFault[][] = [];
  while (steps.length < stepCount) {
    const planSteps = drawPhase(weights, { nodes, createStep, mainNames: random.pick(allowedLists) }, random);
    const phaseEnd = Math.min(stepCount, steps.length + phaseSteps);
    while (steps.length < phaseEnd) steps.push(...planSteps());
  }
  const faults = scheduleSteps(steps.slice(0, stepCount));
  return { faults, steps: drawStepSettings(space, weights, random) };
}

interface Phase {
  readonly nodes: readonly NodeId[];
  readonly createStep: (victim: NodeId) => Step;
  readonly mainNames: readonly MainFault[];
}

/** Picks the chances of a phase. Returns a function that plans its next step, or the steps of an uneven restart. */
function drawPhase(
  { extraChances, servingNodeChance, uneven }: StepWeights,
  { nodes, createStep, mainNames }: Phase,
  random: Random,
): () => StepFault[][] {
  // In a larger cluster, main faults may last for several steps, so that their victims make up a minority together.
  const lastsSteps = 1 + random.int(countLargestMinority(nodes));
  const extras = (Object.keys(EXTRA_FAULTS) as ExtraFault[]).map((name) => ({
    planFaults: EXTRA_FAULTS[name],
    chance: random.pick<number>(extraChances[name]),
  }));
  const unevenChance = random.pick<number>(uneven.chances);
  return () => {
    // The first node is the placeholder for the node that has just served.
    const step = createStep(random.chance(servingNodeChance) ? nodes[0] : random.pick(nodes.slice(1)));
    const restart = random.chance(unevenChance)
      ? planUnevenRestart(step, random.chance(uneven.longChance))
      : [];
    if (restart.length > 0) return restart;
    const [main] = MAIN_FAULTS[random.pick(mainNames)](step);
    const added = extras.flatMap(({ planFaults, chance }) => (random.chance(chance) ? planFaults(step) : []));
    return [[{ ...main, lastsSteps }, ...added]];
  };
}

export interface DeckRequest {
  readonly deck: DeckName;
  /** The fault types that can take the leader away, each with its allowed kinds. */
  readonly attacks: readonly NemesisPart[];
  /** The fault types that the card `any` goes through. */
  readonly parts: readonly NemesisPart[];
}

export function drawRealSteps(
  space: SearchSpace,
  { deck: name, attacks, parts }: DeckRequest,
  nodes: readonly NodeId[],
  random: Random,
): Required<Pick<Scenario, 'faults' | 'steps' | 'timeLimitMs'>> {
  const { cards, triesEveryFamily, anyFaultMs, timeLimitFactor = 1, settings } = DECKS[name];
  const timeLimitMs = (space.allowsLongRuns ? timeLimitFactor : 1) * space.fixed.timeLimitMs;
  const createStep = createStepFactory(space, attacks, nodes, random);
  const planners = parts.map((part) => createFaultPlanner(part, nodes, random.fork(part.family.name)));
  const dealPlanner = createDealer(planners, random);
  const play = (card: Card): StepFault[][] => {
    if (card === 'uneven' || card === 'absence')
      return planUnevenRestart(createStep(nodes[0]), card === 'absence');
    if (card !== 'any') return CARDS[card](createStep(nodes[0])).map((fault) => [fault]);
    if (planners.length === 0) return [];
    const planFault = dealPlanner();
    return [[{ ...planFault(), ...defined({ lastsMs: anyFaultMs }) }]];
  };

  const steps = cards.flatMap(play);
  let stepsMin: number = DECK_DEFAULTS.stepsMin;
  if (triesEveryFamily) {
    for (const [index, { family }] of parts.entries())
      if (!listMainFamilies(steps).includes(family.name)) steps.push([planners[index]()]);
    stepsMin = Math.max(stepsMin, countStepsToTryEachFamily(steps));
  }
  // If no leader is known, the run can pass only if each node has been attacked.
  const lacksAttacks = (): boolean => attacks.length > 0 && steps.filter(isAttack).length < nodes.length;
  const dealCard = createDealer(cards, random);
  while (steps.length * WEIGHTS.steps.stepMs < timeLimitMs || lacksAttacks()) steps.push(...play(dealCard()));
  return {
    faults: scheduleSteps(steps),
    steps: { ...drawStepSettings(space, WEIGHTS.steps, random), ...DECK_DEFAULTS, stepsMin, ...settings },
    timeLimitMs,
  };
}

function listMainFamilies(steps: readonly StepFault[][]): string[] {
  return steps.map(([main]) => main.plan.family);
}

function countStepsToTryEachFamily(steps: readonly StepFault[][]): number {
  const families = listMainFamilies(steps);
  return 1 + families.findLastIndex((family, index) => families.indexOf(family) === index);
}

/** An attack has no fixed duration, because it lasts until another node has taken over. */
function isAttack([main]: readonly StepFault[]): boolean {
  return main.lastsMs === undefined;
}

function createStepFactory(
  { hasCrashPoints = false }: SearchSpace,
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
): (victim: NodeId) => Step {
  const run = { parts, hasCrashPoints, nodes, random, delayMs: random.pick(WEIGHTS.steps.delayMs) };
  return (victim) => ({ ...run, victim, peers: random.shuffle(nodes.filter((node) => node !== victim)) });
}

function createFaultPlanner(part: NemesisPart, nodes: readonly NodeId[], random: Random): () => StepFault {
  const deal = createFaultDealer([part], nodes, random);
  // A fault type that needs time to have an effect lasts as long as it would in a schedule.
  const { intervalMsMin = 0 } = getFamilyWeights(part.family);
  const lastsMs = Math.max(REAL_FAULT_MS, intervalMsMin / INTERVAL_PER_FAULT_DURATION);
  return () => ({ plan: deal(), lastsMs, keepsNodes: true });
}

/** With `keepsLength`, the run heals a fault after its planned time. Otherwise it waits for the step at `end`. */
function scheduleSteps(steps: readonly (readonly StepFault[])[]): ScheduledFault[] {
  const { stepMs } = WEIGHTS.steps;
  const faults = steps.flatMap((step, index) =>
    step.map(({ lastsMs, lastsSteps = 1, ...fault }) => ({
      ...fault,
      start: index * stepMs,
      end: index * stepMs + (lastsMs ?? lastsSteps * stepMs),
      ...(lastsMs !== undefined && { keepsLength: true }),
    })),
  );
  return numberFaults(faults);
}

function drawStepSettings(space: SearchSpace, { settings }: StepWeights, random: Random): StepSettings {
  const pick = (name: keyof typeof settings): number => random.pick(settings[name]);
  return {
    seed: random.int(STEP_SEED_BOUND),
    // A user who names a rate wants the workload's own operations, and not those that the steps would choose.
    isSteady: space.rate !== undefined,
    dwell: pick('dwell'),
    earlyShare: pick('earlyShare'),
    overlapShare: pick('overlapShare'),
    newKeyShare: pick('newKeyShare'),
    burstShare: pick('burstShare'),
    bulkShare: pick('bulkShare'),
    rejoinShare: pick('rejoinShare'),
    lagShare: pick('lagShare'),
  };
}
