/**
 * The guesses for a run in steps (steps.ts) in a guest. There, five minutes last for about a hundred tries, and each is
 * a new run in which the bug shows only by chance. So the guesses go straight to a few steps, and a try spends as
 * little as it can on its start and its end. ../README.md has the measurements.
 */
import { waitsIn } from '../../../history/recovery.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import { groupSteps } from '../../../run/script/schedule.ts';
import { withOwnSeed } from '../candidates.ts';
import { withFaults } from '../simplify/faults.ts';
import { withoutParts } from '../simplify/pass.ts';
import type { Clues } from './clues.ts';
import type { Guess } from './schedule.ts';
import {
  FEW_STEPS_MAX,
  type Faults,
  listQuieterRuns,
  listWindows,
  listWithoutSomeFaults,
  readSteps,
  withStepsAsRun,
} from './steps.ts';

/** The cost of the start and the end of a run, in steps. */
const RUN_COST = 4;
/** A guess with fewer steps repeats them, up to this number. More would make a late failure too large. */
const STEPS_PER_TRY = 6;
/** A repro with this many faults is easy to read, so its guesses get fewer tries, and shrinking ends early. */
const FEW_FAULTS_MAX = 6;
const TRIES = { usual: 12, withFewFaults: 4 };
/** How many steps a guess keeps at the beginning of the evidence, and as many at its end. */
const JOINED_SIZES = [2, 3];
/** Halves and quarters of the steps are removed. Smaller parts gain too little for the cost of such a long run. */
const PARTS_MAX = 4;

/** Empty unless the run is in steps. */
export function guessStepsInGuest(clues: Clues): Guess[] {
  const { scenario, hasTime, toMs, citedCalls } = clues;
  if (scenario.steps === undefined) return [];
  const { steps, evidenceIndex } = readSteps(clues, hasTime ? toMs : Infinity);
  const faults = steps.flat();
  const build = createBuilder(clues, steps);

  const selections = [
    ...listWindows(steps, evidenceIndex),
    // The damage may show much later, as when a node leads long after it has installed a bad snapshot.
    ...JOINED_SIZES.map((size) =>
      steps
        .slice(0, -size)
        .slice(evidenceIndex, evidenceIndex + size)
        .concat(steps.slice(-size))
        .flat(),
    ),
    pickLastOfEachKind(steps.slice(citedCalls.length > 0 ? evidenceIndex : 0)),
    // Under the same seed, this run does the same damage, and its final operations may show that.
    steps.slice(0, evidenceIndex + 2).flat(),
    steps.map(([mainFault]) => mainFault),
    ...[...withoutParts(steps, [], PARTS_MAX)].map(({ kept }) => kept.flat()),
    ...listWithoutSomeFaults(steps),
  ];
  const tries = faults.length > FEW_FAULTS_MAX ? TRIES.usual : TRIES.withFewFaults;
  const smaller = selections
    // The proof tries the run without its last fault.
    .filter(({ length }) => length > 0 && length < faults.length)
    .map((kept): Guess => {
      const keptSteps = groupSteps(kept);
      // A guess that removes more gains more, but is less likely to fail.
      const rank = (RUN_COST + keptSteps.length) / Math.sqrt(1 - kept.length / faults.length);
      return { scenario: build(repeatSteps(keptSteps, faults.length - 1)), rank, tries };
    });

  const untilViolation = build(steps);
  const quieter = steps.length <= FEW_STEPS_MAX ? listQuieterRuns(untilViolation) : [];
  return [
    ...quieter.map((guess) => ({ scenario: guess, rank: 0 })),
    ...smaller,
    // This only drops the faults that the run has not reached.
    ...(faults.length < scenario.faults.length ? [{ scenario: untilViolation, rank: Infinity }] : []),
  ];
}

/** The first two steps, the last step, and each step with a kind of fault that no later step has. */
function pickLastOfEachKind(steps: readonly Faults[]): Faults {
  const lastByKind = new Map(
    steps.flatMap((step) => step.map(({ plan }) => [`${plan.family}:${plan.kind}`, step] as const)),
  );
  const picked = new Set([...steps.slice(0, 2), ...lastByKind.values()]);
  return steps.filter((step) => picked.has(step)).flat();
}

/**
 * Each repetition gives the bug another chance without another start of the cluster. A run from a search stops at its
 * violation, so the later repetitions add nothing to the repro.
 */
function repeatSteps(steps: readonly Faults[], faultsMax: number): Faults[] {
  const count = Math.floor(Math.min(STEPS_PER_TRY / steps.length, faultsMax / steps.flat().length));
  return Array.from({ length: Math.max(1, count) }, () => steps).flat();
}

/** Returns a function that makes a scenario of some of the run's steps. Each step keeps its random choices. */
function createBuilder(clues: Clues, allSteps: readonly Faults[]): (steps: readonly Faults[]) => Scenario {
  const base = withStepsAsRun(clues);
  const { stopped, checker, history } = clues;
  const { steps: settings, timeLimitMs, faults, recoveryLimitMs = 0 } = clues.scenario;
  const periodMs = settings?.periodMs ?? Math.max(timeLimitMs, ...faults.map(({ start }) => start + 1));
  // A run that reaches its closing phase has waited for recovery first.
  const hasStoppedInStep =
    stopped?.checker === checker && recoveryLimitMs > 0 && waitsIn(history).length === 0;
  return (steps) => {
    const keepsStep = (index: number): boolean =>
      steps.at(index)?.at(0)?.start === allSteps.at(index)?.at(0)?.start;
    const scenario = {
      ...withFaults(base, scheduleInOrder(steps, periodMs)),
      ...(settings && { steps: { ...settings, periodMs, stepsMin: steps.length } }),
      // The final operations cost as much as two steps. They are needed only if no step shows the damage.
      final: !(hasStoppedInStep && keepsStep(-1)),
    };
    // With the run's seed, the steps up to the first change repeat exactly.
    return keepsStep(0) ? scenario : withOwnSeed(scenario, 0);
  };
}

/** Moves each step by whole periods, to the earliest time after the step before it. */
function scheduleInOrder(steps: readonly Faults[], periodMs: number): Faults {
  let previousMs = -1;
  return steps.flatMap((step) => {
    const shiftMs = periodMs * (1 + Math.floor((previousMs - step[0].start) / periodMs));
    previousMs = step[0].start + shiftMs;
    return step.map((fault) => ({ ...fault, start: previousMs, end: fault.end + shiftMs }));
  });
}
