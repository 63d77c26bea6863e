/**
 * Picks the faults of a simulated run in steps, for the swarm strategy (failovers.ts). A *step* is a fault, a wait
 * until some node serves, and a few operations that would show damage.
 *
 * Each step has one *main fault*, which hits one node, the victim. It may also have *extra faults*, such as a restart.
 * step-faults.ts lists both. Each extra fault is added by its own chance, so a new extra fault makes no other fault
 * rarer. A run picks these chances once, and most of them are 0, because a fault that is always there hides the bugs
 * that show only without it.
 *
 * The result is an ordinary schedule, which run/drive/steps/faults.ts reads in its own way: faults with the same
 * `start` are one step, and the cluster's first node is a placeholder for the node that has just served.
 */
import type { LogRange, Random } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';
import type { StepSettings } from '../../store/step-settings.ts';
import { type PlanningContext, type StepFault, planIfAllowed } from './fault-requests.ts';
import {
  EXTRA_FAULTS,
  type ExtraFault,
  MAIN_FAULTS,
  type MainFault,
  type StepContext,
} from './step-faults.ts';
import { WEIGHTS } from './weights.ts';

/** The seed for the choices of the loop that takes the steps is below this bound. */
const LOOP_SEED_BOUND = 2 ** 30;

/** What all steps of a run share. */
interface RunContext extends PlanningContext {
  /** The range for the delays of links. */
  readonly delayMs: LogRange;
}

/** The faults from which each step of a run picks. */
interface Repertoire {
  readonly mainFaults: readonly MainFault[];
  /** The number of steps for which each main fault lasts. */
  readonly mainFaultSteps: number;
  readonly extraFaults: readonly { readonly name: ExtraFault; readonly chance: number }[];
}

/** The schedule of a run in steps that fills `limitMs`. Empty if the search allows none of the main faults. */
export function drawStepFaults(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  limitMs: number,
  random: Random,
): ScheduledFault[] {
  const run = { parts, nodes, random, delayMs: random.pick(WEIGHTS.steps.delayMs) };
  const repertoire = drawRepertoire(run);
  if (repertoire === undefined) return [];
  const faults: ScheduledFault[] = [];
  for (let start = 0; start < limitMs; start += WEIGHTS.steps.stepMs)
    for (const fault of drawStep(run, repertoire))
      faults.push({ id: faults.length, start, ...planHealing(fault, start), plan: fault.plan });
  return faults;
}

/** Undefined if the search allows none of the main faults. */
function drawRepertoire(run: RunContext): Repertoire | undefined {
  const { nodes, random } = run;
  // In a larger cluster, main faults may last for several steps, so that their victims make up a minority together.
  const largestMinority = Math.ceil(nodes.length / 2) - 1;
  const mainFaultSteps = 1 + random.int(largestMinority);
  // A main fault is allowed if planning it for a sample step gives a result.
  const isAllowed = (name: MainFault): boolean => {
    const sampleStep = drawVictim(run);
    return planIfAllowed(sampleStep, MAIN_FAULTS[name](sampleStep)).length > 0;
  };
  const allowedLists = WEIGHTS.steps.mainFaults
    .map((names) => names.filter(isAllowed))
    .filter((names) => names.length > 0);
  if (allowedLists.length === 0) return undefined;
  const mainFaults = random.pick(allowedLists);
  const extraFaults = (Object.keys(EXTRA_FAULTS) as ExtraFault[]).map((name) => ({
    name,
    chance: random.pick<number>(WEIGHTS.steps.extraChances[name]),
  }));
  return { mainFaults, mainFaultSteps, extraFaults };
}

/** The faults of one step, in the order of their injection. */
function drawStep(run: RunContext, { mainFaults, mainFaultSteps, extraFaults }: Repertoire): StepFault[] {
  const { random } = run;
  const step = drawVictim(run);
  const extras = extraFaults.flatMap(({ name, chance }) =>
    random.chance(chance) ? EXTRA_FAULTS[name](step) : [],
  );
  const mainRequest = MAIN_FAULTS[random.pick(mainFaults)](step);
  return [...planIfAllowed(step, mainRequest, { lastsSteps: mainFaultSteps }), ...extras];
}

function drawVictim(run: RunContext): StepContext {
  const { nodes, random } = run;
  const [servingNode, ...otherNodes] = nodes;
  const victim = random.chance(WEIGHTS.steps.servingNodeChance) ? servingNode : random.pick(otherNodes);
  return { ...run, victim, peers: random.shuffle(nodes.filter((node) => node !== victim)) };
}

/** With `keepsLength`, the run heals a fault after its planned time. Otherwise it waits for the step at `end`. */
function planHealing(
  { lastsMs, lastsSteps = 1 }: StepFault,
  start: number,
): Pick<ScheduledFault, 'end' | 'keepsLength'> {
  return lastsMs === undefined
    ? { end: start + lastsSteps * WEIGHTS.steps.stepMs }
    : { end: start + lastsMs, keepsLength: true };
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
