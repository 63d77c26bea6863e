/**
 * The neighbours of a kept failure: runs that are like it, with other timing. Shrinking leaves a run in which each step
 * comes at the last possible moment, so a fix, or any change of speed, makes the steps miss each other. A neighbour
 * gives the same bug another chance:
 *
 * - `retime` keeps the operations and faults, and stretches and shifts their times.
 * - `underLoad` repeats the faults while the workload generates operations, so that some are always in flight.
 *
 * Only the kept run itself must replay exactly, so the faults of its neighbours reach as far as new ones do.
 */
import { isJsonObject } from '../../base/json.ts';
import { type Random, createRandom, logBetween } from '../../base/random.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import { defaultRecoveryMs } from '../../run/phases/recovery.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { DEFAULT_SETTINGS, type SimSettings } from '../../simulator/options.ts';
import { mapTimes } from '../shrink/simplify/times.ts';

/** All neighbours together simulate about this long, which takes a few seconds. */
const TOTAL_MS = 120_000;
const COUNT = { least: 6, most: 24 };
/** The least time for which clients work under load. Stretching makes no run much longer than this, or than it was. */
const LOAD_MS = 5000;
/** One neighbour in this many runs under load. */
const LOAD_EVERY = 2;
const RATE = { low: 20, high: 150 };
/** Workloads reserve up to three clients for roles. */
const CLIENTS = [3, 5, 10];
/** The pause before the faults come again, in which the system recovers. */
const PAUSE_MS = { low: 200, high: 2000 };

/** One neighbour in this many has no two faults at once. Otherwise a fault that another masks would never occur. */
const APART = { every: 6, gapMs: 100, longestMs: 1000 };

/** In one neighbour in this many, a plain power failure stands in for a fault that needs the bug. */
const STAND_IN_EVERY = 3;

/** Whether a fix may remove the moment for which the fault waits, so that the fault never occurs again. */
export function needsTheBug({ family, kind }: ScheduledFault['plan']): boolean {
  return family === 'power' && kind === 'before-sync';
}

/** Depends on the scenario alone, so that shards agree on it, and a slow machine tests as much as a fast one. */
export function countNeighbours({ timeLimitMs }: Scenario): number {
  return Math.min(COUNT.most, Math.max(COUNT.least, Math.round(TOTAL_MS / timeLimitMs)));
}

/** The neighbour with this number, from 1. It is the same in every suite, so a regression does not fail by chance. */
export function makeNeighbour(scenario: Scenario, number: number): Scenario {
  const seed = `${scenario.seed}-${number}`;
  const random = createRandom(seed).fork('neighbour');
  const settings = varySettings(scenario.settings, random);
  const faults = scenario.faults.map((fault) =>
    needsTheBug(fault.plan) && number % STAND_IN_EVERY === 0
      ? { ...fault, plan: { family: 'power', kind: 'all', parameters: scenario.nodes } }
      : widenFault(fault),
  );
  // Shrinking may have removed the final operations, without which a fixed system gives some checks nothing to judge.
  const base = { ...scenario, seed, settings, faults, final: true };
  // Steps time themselves, and their planned times only give their order.
  if (scenario.steps !== undefined) return base;
  const ordered = number % APART.every === 0 ? separateFaults(base) : base;
  const needsClients = scenario.operations?.length !== 0;
  return needsClients && number % LOAD_EVERY === 0 ? underLoad(ordered, random) : retime(ordered, random);
}

/**
 * Older repros lose only the replies to certain writes. If their write has since moved into a CTE or a function, other
 * writes would confirm the fault, and the bug would not get its chance.
 */
function widenFault(fault: ScheduledFault): ScheduledFault {
  const { family, kind, parameters } = fault.plan;
  if (family !== 'statements' || kind !== 'commit' || !isJsonObject(parameters)) return fault;
  return { ...fault, plan: { ...fault.plan, parameters: { ...parameters, doubtful: true } } };
}

function separateFaults(scenario: Scenario): Scenario {
  let freeMs = 0;
  const faults = scenario.faults
    .toSorted((a, b) => a.start - b.start)
    .map((fault) => {
      const start = Math.max(fault.start, freeMs);
      const end = start + Math.min(fault.end - fault.start, APART.longestMs);
      freeMs = end + APART.gapMs;
      return { ...fault, start, end, keepsLength: true };
    });
  return { ...scenario, faults, timeLimitMs: Math.max(scenario.timeLimitMs, freeMs) };
}

/** Shrinking makes delays constant, and then no message overtakes another. */
function varySettings(settings: SimSettings, random: Random): SimSettings {
  const { latencyMs, readMs, syncMs, bootMs, timerLatenessMs } = DEFAULT_SETTINGS;
  const spread = (name: 'latencyMs' | 'syncMs'): Partial<SimSettings> => {
    const delay = settings[name];
    return 'constant' in delay ? { [name]: { uniform: [delay.constant / 4, 2 * delay.constant] } } : {};
  };
  return {
    ...settings,
    ...random.pick([
      {},
      { ...spread('latencyMs'), ...spread('syncMs') },
      { latencyMs, readMs, syncMs, bootMs, timerLatenessMs },
    ]),
  };
}

function retime(scenario: Scenario, random: Random): Scenario {
  const most = Math.max(1.5, Math.min(100, LOAD_MS / scenario.timeLimitMs));
  const stretch = random.pick([1, random.between(0.8, 1.3), logBetween(random, { low: 1, high: most })]);
  const shiftMs = random.pick([0, logBetween(random, { low: 5, high: 1500 })]);
  const moved = mapTimes(scenario, (ms) => shiftMs + ms * stretch);
  // Stretching does not separate a fault from an operation that begins at the same time.
  const lagMs = random.pick([0, logBetween(random, { low: 1, high: 100 })]);
  return {
    ...moved,
    faults: moved.faults.map((fault) => ({ ...fault, start: fault.start + lagMs, end: fault.end + lagMs })),
    timeLimitMs: Math.ceil(moved.timeLimitMs + lagMs),
  };
}

function underLoad({ operations: _listed, ...scenario }: Scenario, random: Random): Scenario {
  const rounds: Scenario[] = [];
  let timeLimitMs = 0;
  do {
    const startMs = timeLimitMs + logBetween(random, PAUSE_MS);
    const round = mapTimes(retime(scenario, random), (ms) => startMs + ms);
    rounds.push(round);
    timeLimitMs = Math.ceil(round.timeLimitMs);
  } while (timeLimitMs < LOAD_MS);
  return {
    recoveryLimitMs: defaultRecoveryMs(scenario.operationTimeoutMs),
    ...rounds[rounds.length - 1],
    ...(scenario.habits && { habits: { ...scenario.habits, untilMs: timeLimitMs } }),
    concurrency: Math.max(scenario.concurrency, random.pick(CLIENTS)),
    rate: scenario.rate ?? Math.round(logBetween(random, RATE)),
    timeLimitMs,
    faults: rounds.flatMap(({ faults }) => faults).map((fault, id) => ({ ...fault, id })),
  };
}
