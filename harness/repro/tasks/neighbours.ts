/**
 * Makes the neighbours of a regression. Shrinking leaves a run in which each action comes at the last possible moment.
 * Any change in the system's speed makes the actions miss each other, so the run can pass although the bug is still
 * there. A neighbour has a new seed, and either other times (`retime`) or more operations (`repeatUnderLoad`).
 */
import { type Random, createRandom, logBetween } from '../../base/random.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';
import { defaultRecoveryMs } from '../../run/drive/closing/plan.ts';
import type { Scenario } from '../run/scenario.ts';
import { DEFAULT_SETTINGS, type SimSettings } from '../../simulator/options.ts';
import { mapTimes } from '../../explore/shrink/simplify/timeline.ts';

/** The number of neighbours aims at this much simulated time in total, which takes a few real seconds. */
const TOTAL_SIMULATED_MS = 120_000;
/** With `min` neighbours, each variation in `EVERY_NTH` occurs at least once. */
const NEIGHBOUR_COUNT = { min: 6, max: 24 };

/** Every n-th neighbour has this variation. */
const EVERY_NTH = {
  /** `repeatUnderLoad` takes the place of `retime`. */
  underLoad: 2,
  /** A plain power loss replaces each fault that may never occur once the bug is fixed. */
  plainPowerLoss: 3,
  /** No two faults overlap. Otherwise a fault that another fault masks would never take effect. */
  separatedFaults: 6,
};

/** Separated faults are short and close together, so that the run does not grow much. */
const SEPARATED_FAULTS = { gapMs: 100, durationMsMax: 1000 };

/** The runs of `repeatUnderLoad`. */
const LOAD = {
  /** The faults are repeated until the run is at least this long. */
  durationMs: 5000,
  /** Operations per second. */
  rate: { low: 20, high: 150 },
  /** There are at least three clients, because a workload may reserve that many for roles. */
  clientCounts: [3, 5, 10],
  /** The pause before each repetition of the faults, in which the system recovers. */
  pauseMs: { low: 200, high: 2000 },
};

/** The ranges for retiming. They reach from barely different to far apart, since a bug's window may have any size. */
const RETIMING = {
  /** The factors for a slight stretch of all times. */
  slightStretch: [0.8, 1.3],
  /** A large stretch makes the run up to `LOAD.durationMs` long, but its highest factor stays within these bounds. */
  largestStretch: { min: 1.5, max: 100 },
  /** The delay of everything. */
  shiftMs: { low: 5, high: 1500 },
  /** The delay of the faults against the operations. */
  faultLagMs: { low: 1, high: 100 },
  /** The time by which the last fault of each family is prolonged. */
  prolongationMs: { low: 100, high: 2000 },
} as const;

/** A constant delay is replaced by a uniform delay between these multiples of it. */
const DELAY_SPREAD = { low: 1 / 4, high: 2 };

/**
 * Whether a fix may remove the moment for which the fault waits, so that the fault never occurs again. `before-sync`
 * waits for a message that is sent before a write is synced, and the usual fix is to sync first.
 */
export function mayVanishWithFix({ family, kind }: ScheduledFault['plan']): boolean {
  return family === 'power' && kind === 'before-sync';
}

/** Depends on the scenario alone, so that shards agree on it, and a slow machine tests as much as a fast machine. */
export function countNeighbours({ timeLimitMs }: Scenario): number {
  const affordable = Math.round(TOTAL_SIMULATED_MS / timeLimitMs);
  return Math.min(NEIGHBOUR_COUNT.max, Math.max(NEIGHBOUR_COUNT.min, affordable));
}

/** The neighbour with this number, from 1. It is the same in every suite, so a regression does not fail by chance. */
export function makeNeighbour(scenario: Scenario, number: number): Scenario {
  const hasVariation = (variation: keyof typeof EVERY_NTH): boolean => number % EVERY_NTH[variation] === 0;
  const seed = `${scenario.seed}-${number}`;
  const random = createRandom(seed).fork('neighbour');
  const settings = varySettings(scenario.settings, random);
  const faults = scenario.faults.map((fault) =>
    mayVanishWithFix(fault.plan) && hasVariation('plainPowerLoss')
      ? { ...fault, plan: { family: 'power', kind: 'all', parameters: scenario.nodes } }
      : fault,
  );
  // Shrinking may have removed the final operations, without which a fixed system gives some checks nothing to judge.
  const base = { ...scenario, seed, settings, faults, final: true };
  // A run in steps chooses its own times. Its planned times only give the order of the faults.
  if (scenario.steps !== undefined) return base;
  const arranged = hasVariation('separatedFaults') ? separateFaults(base) : base;
  // If shrinking has left an empty list, the failure needs no operation, and gains nothing from load.
  const needsOperations = scenario.operations?.length !== 0;
  return needsOperations && hasVariation('underLoad')
    ? repeatUnderLoad(arranged, random)
    : retime(arranged, random);
}

function separateFaults(scenario: Scenario): Scenario {
  let nextStartMs = 0;
  const faults = scenario.faults
    .toSorted((a, b) => a.start - b.start)
    .map((fault) => {
      const start = Math.max(fault.start, nextStartMs);
      const end = start + Math.min(fault.end - fault.start, SEPARATED_FAULTS.durationMsMax);
      nextStartMs = end + SEPARATED_FAULTS.gapMs;
      return { ...fault, start, end, keepsLength: true };
    });
  return { ...scenario, faults, timeLimitMs: Math.max(scenario.timeLimitMs, nextStartMs) };
}

/**
 * Shrinking makes the simulator's delays constant, and then no message overtakes another. So a neighbour either keeps
 * the delays, spreads them, or returns to the defaults.
 */
function varySettings(settings: SimSettings, random: Random): SimSettings {
  const spreadIfConstant = (name: 'latencyMs' | 'syncMs'): Partial<SimSettings> => {
    const delay = settings[name];
    if (!('constant' in delay)) return {};
    return { [name]: { uniform: [DELAY_SPREAD.low * delay.constant, DELAY_SPREAD.high * delay.constant] } };
  };
  const spreadDelays = { ...spreadIfConstant('latencyMs'), ...spreadIfConstant('syncMs') };
  const { latencyMs, readMs, syncMs, bootMs, timerLatenessMs } = DEFAULT_SETTINGS;
  const defaultDelays = { latencyMs, readMs, syncMs, bootMs, timerLatenessMs };
  return { ...settings, ...random.pick([{}, spreadDelays, defaultDelays]) };
}

/** Stretches and postpones all times, and postpones and prolongs the faults. Each change is left out by chance. */
function retime(scenario: Scenario, random: Random): Scenario {
  const { slightStretch, largestStretch } = RETIMING;
  const stretchToLoadDuration = LOAD.durationMs / scenario.timeLimitMs;
  const stretchMax = Math.max(largestStretch.min, Math.min(largestStretch.max, stretchToLoadDuration));
  const slight = random.between(...slightStretch);
  const large = logBetween(random, { low: 1, high: stretchMax });
  const stretch = random.pick([1, slight, large]);
  const shiftMs = random.pick([0, logBetween(random, RETIMING.shiftMs)]);
  const moved = mapTimes(scenario, (ms) => shiftMs + ms * stretch);
  // Stretching does not separate a fault from an operation that begins at the same time.
  const lagMs = random.pick([0, logBetween(random, RETIMING.faultLagMs)]);
  // Nor does it lengthen a fault that shrinking has left without a length, which only the end of the run kept active.
  const longerMs = random.pick([0, logBetween(random, RETIMING.prolongationMs)]);
  const lastByFamily = new Map(
    moved.faults.toSorted((a, b) => a.end - b.end).map((fault) => [fault.plan.family, fault]),
  );
  const faults = moved.faults.map((fault) => ({
    ...fault,
    start: fault.start + lagMs,
    end: fault.end + lagMs + (lastByFamily.get(fault.plan.family) === fault ? longerMs : 0),
  }));
  return { ...moved, faults, timeLimitMs: Math.ceil(moved.timeLimitMs + lagMs + longerMs) };
}

/** Drops the listed operations, so that the workload generates its own, and chains retimed copies of the faults. */
function repeatUnderLoad({ operations: _operations, ...scenario }: Scenario, random: Random): Scenario {
  const repetitions: Scenario[] = [];
  let timeLimitMs = 0;
  do {
    const startMs = timeLimitMs + logBetween(random, LOAD.pauseMs);
    const repetition = mapTimes(retime(scenario, random), (ms) => startMs + ms);
    repetitions.push(repetition);
    timeLimitMs = Math.ceil(repetition.timeLimitMs);
  } while (timeLimitMs < LOAD.durationMs);
  const lastRepetition = repetitions[repetitions.length - 1];
  return {
    // The scenario's own limit, if it has one, replaces this default through the spread below.
    recoveryLimitMs: defaultRecoveryMs(scenario.operationTimeoutMs),
    ...lastRepetition,
    ...(scenario.habits && { habits: { ...scenario.habits, untilMs: timeLimitMs } }),
    concurrency: Math.max(scenario.concurrency, random.pick(LOAD.clientCounts)),
    rate: scenario.rate ?? Math.round(logBetween(random, LOAD.rate)),
    timeLimitMs,
    faults: repetitions.flatMap(({ faults }) => faults).map((fault, id) => ({ ...fault, id })),
  };
}
