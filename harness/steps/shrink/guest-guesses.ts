/**
 * The shrinker's guesses for a run in steps in a guest. There, five minutes allow about a hundred tries, and in each
 * the bug shows only by chance. So the guesses go straight to a few steps, and keep the start and the end of a try
 * short. harness/explore/shrink/README.md has the measurements.
 */
import { isDeepStrictEqual } from 'node:util';
import { sum } from '../../base/collections.ts';
import { listRecoveryWaits } from '../../history/recovery.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { groupSteps } from '../../run/script/schedule.ts';
import { parseSettings } from '../../simulator/options.ts';
import { withDerivedSeed } from '../../explore/shrink/candidates.ts';
import { withFaults } from '../../explore/shrink/simplify/faults.ts';
import { withoutParts } from '../../explore/shrink/simplify/pass.ts';
import { GUEST_FEW_FAULTS_MAX } from '../../explore/shrink/size.ts';
import type { Clues } from '../../explore/shrink/guess/clues.ts';
import type { Guess } from '../../explore/shrink/guess/schedule.ts';
import {
  FEW_STEPS_MAX,
  type Faults,
  listQuieterRuns,
  listWindows,
  listWithoutSomeFaults,
  readSteps,
  withStepsAsRun,
} from './guesses.ts';

/** The cost of the start and the end of a try, counted in steps. Guesses with a lower `rank` are tried first. */
const RUN_COST = 4;
/** A guess that removes more gains more, but is less likely to fail. So its gain raises its priority only a little. */
const GAIN_EXPONENT = 0.25;
/** A guess repeats its steps within these limits. More would make a late failure too large, and a try too slow. */
const PER_TRY_MAX = { steps: 6, operations: 600 };
const TRIES = { usual: 12, withFewFaults: 4 };
/** How many steps a guess keeps where the damage may have been done, and as many where it has shown. */
const JOINED_SIZES = [2, 3];
/** A step with this many operations has had a series of writes, which may have led to a snapshot. */
const SERIES_OPERATIONS_MIN = 100;
/** Halves and quarters of the steps are removed. Smaller parts gain too little for the cost of such a long run. */
const PARTS_MAX = 4;

type OperationCounter = (step: Faults) => number;

export function guessStepsInGuest(clues: Clues): Guess[] {
  const { scenario, hasTime, toMs } = clues;
  if (scenario.steps === undefined) return [];
  const { steps, evidenceIndex } = readSteps(clues, hasTime ? toMs : Infinity);
  const faults = steps.flat();
  const hasFewFaults = faults.length <= GUEST_FEW_FAULTS_MAX;
  const countOperations = createOperationCounter(clues, steps);
  const build = createBuilder(clues, steps);

  const smaller = listSelections(steps, evidenceIndex, findEarlierDamage(clues, steps, countOperations))
    // prove-faults.ts tries the run without any fault.
    .filter(({ length }) => length > 0 && length < faults.length)
    .map((kept): Guess => {
      const keptSteps = groupSteps(kept);
      const cost = RUN_COST + Math.max(keptSteps.length, PER_TRY_MAX.steps);
      const rank = cost / (1 - kept.length / faults.length) ** GAIN_EXPONENT;
      const repeated = repeatSteps(keptSteps, faults.length - 1, countOperations);
      return { scenario: build(repeated), rank, tries: hasFewFaults ? TRIES.withFewFaults : TRIES.usual };
    });

  const untilViolation = build(steps);
  const quieter: Scenario[] = [];
  if (steps.length <= FEW_STEPS_MAX) quieter.push(withLeastLoad(untilViolation));
  // Slow links and syncs make a bug more likely to show, so they stay until few faults are left.
  if (hasFewFaults) quieter.push(withDefaultTimes(untilViolation));
  return [
    ...quieter
      .filter((guess) => !isDeepStrictEqual(guess, untilViolation))
      .map((guess) => ({ scenario: guess, rank: 0 })),
    ...smaller,
    // This only drops the faults that the run has not reached.
    ...(faults.length < scenario.faults.length ? [{ scenario: untilViolation, rank: Infinity }] : []),
  ];
}

/**
 * The indexes of the steps that may have done damage long before the evidence begins. A series of writes may have led
 * to a bad snapshot. And an update without a result may have stayed in one node's log, so that two reads disagree once
 * that node leads. The checker then cites only the reads.
 */
function findEarlierDamage(
  clues: Clues,
  steps: readonly Faults[],
  countOperations: OperationCounter,
): number[] {
  const seriesIndex = steps.findLastIndex((step) => countOperations(step) >= SERIES_OPERATIONS_MIN);
  const stranded = clues.sameKeyCalls.find(
    ({ at, completion }) => at < clues.fromMs && completion?.type === 'info',
  );
  const strandedIndex = stranded ? readSteps({ ...clues, fromMs: stranded.at }, Infinity).evidenceIndex : -1;
  return [strandedIndex, seriesIndex].filter((index) => index >= 0);
}

function listSelections(
  steps: readonly Faults[],
  evidenceIndex: number,
  damageIndexes: readonly number[],
): Faults[] {
  // A few steps from where the damage may have been done, followed by the last steps, where it has shown.
  const joined = [evidenceIndex, ...damageIndexes].flatMap((start) =>
    JOINED_SIZES.map((size) => [...steps.slice(0, -size).slice(start, start + size), ...steps.slice(-size)]),
  );
  return [
    ...listWindows(steps, evidenceIndex),
    ...joined.map((kept) => kept.flat()),
    pickLastOfEachKind(steps.slice(evidenceIndex)),
    pickLastOfEachKind(steps),
    // Under the same seed, this run does the same damage, and its final operations may show that.
    steps.slice(0, evidenceIndex + 2).flat(),
    steps.map(([mainFault]) => mainFault),
    ...[...withoutParts(steps, [], PARTS_MAX)].map(({ kept }) => kept.flat()),
    ...listWithoutSomeFaults(steps),
  ];
}

function pickLastOfEachKind(steps: readonly Faults[]): Faults {
  const lastByKind = new Map(
    steps.flatMap((step) => step.map(({ plan }) => [`${plan.family}:${plan.kind}`, step] as const)),
  );
  const picked = new Set([...steps.slice(0, 2), ...lastByKind.values()]);
  return steps.filter((step) => picked.has(step)).flat();
}

/** Removes all optional load and disturbances at once, because a guest has too few tries to remove them one by one. */
function withLeastLoad(scenario: Scenario): Scenario {
  const quieter = listQuieterRuns(scenario).at(0);
  return quieter === undefined ? scenario : withLeastLoad(quieter);
}

function withDefaultTimes(scenario: Scenario): Scenario {
  const { latencyMs, syncMs } = parseSettings({});
  const { stalls: _stalls, ...settings } = scenario.settings;
  return { ...scenario, settings: { ...settings, latencyMs, syncMs } };
}

function createOperationCounter({ faults, calls }: Clues, steps: readonly Faults[]): OperationCounter {
  const begunMs = steps.map(([first]) => faults.find(({ id }) => id === first.id)?.start ?? Infinity);
  const findStepAt = (ms: number): Faults | undefined => steps.findLast((_, index) => begunMs[index] <= ms);
  const callsByStart = Map.groupBy(calls, ({ at }) => findStepAt(at)?.[0].start);
  return ([first]) => callsByStart.get(first.start)?.length ?? 0;
}

/**
 * Each repetition gives the bug another chance without another start of the cluster. A run from a search stops at its
 * violation, so the later repetitions add nothing to the repro.
 */
function repeatSteps(
  steps: readonly Faults[],
  faultsMax: number,
  countOperations: OperationCounter,
): Faults[] {
  const count = Math.min(
    PER_TRY_MAX.steps / steps.length,
    PER_TRY_MAX.operations / sum(steps.map(countOperations)),
    faultsMax / steps.flat().length,
  );
  return Array.from({ length: Math.max(1, Math.floor(count)) }, () => steps).flat();
}

/** Returns a function that makes a scenario of some of the run's steps. Each step keeps its random choices. */
function createBuilder(clues: Clues, allSteps: readonly Faults[]): (steps: readonly Faults[]) => Scenario {
  const base = withStepsAsRun(clues);
  const { stopped, checker, history } = clues;
  const { steps: settings, timeLimitMs, faults, recoveryLimitMs = 0 } = clues.scenario;
  // Steps whose starts differ by whole periods make the same random choices. A period covers all original steps.
  const periodMs = settings?.periodMs ?? Math.max(timeLimitMs, ...faults.map(({ start }) => start + 1));
  // A run with a recovery limit records a wait for recovery as soon as its steps are over.
  const endedBeforeClosing = recoveryLimitMs > 0 && listRecoveryWaits(history).length === 0;
  const hasStoppedInStep = stopped?.checker === checker && endedBeforeClosing;
  return (steps) => {
    const keepsFirstStep = isSameStep(steps.at(0), allSteps.at(0));
    const keepsLastStep = isSameStep(steps.at(-1), allSteps.at(-1));
    const scenario = {
      ...withFaults(base, scheduleInOrder(steps, periodMs)),
      ...(settings && { steps: { ...settings, periodMs, stepsMin: steps.length } }),
      // The final operations cost as much as two steps. They are needed only if no step shows the damage.
      final: !(hasStoppedInStep && keepsLastStep),
    };
    // With the run's seed, the steps up to the first change repeat exactly.
    return keepsFirstStep ? scenario : withDerivedSeed(scenario, 0);
  };
}

/** A step is identified by its start, even if some of its faults have been removed. */
const isSameStep = (a?: Faults, b?: Faults): boolean => a?.at(0)?.start === b?.at(0)?.start;

/** Moves each step by whole periods, to the earliest time after the step before it. */
function scheduleInOrder(steps: readonly Faults[], periodMs: number): Faults {
  let previousMs = -1;
  return steps.flatMap((step) => {
    const shiftMs = periodMs * (1 + Math.floor((previousMs - step[0].start) / periodMs));
    previousMs = step[0].start + shiftMs;
    return step.map((fault) => ({ ...fault, start: previousMs, end: fault.end + shiftMs }));
  });
}
