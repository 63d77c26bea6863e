/**
 * The search strategy for applications, real or simulated: it turns a seed into a scenario, which describes one run.
 * The runs follow a fixed list of *turns* (application-turn-lists.ts). A turn says which faults a run has, how long the
 * run is, and how hard its clients work. The seed selects the turn and the workload, so that every workload gets every
 * turn, and it picks the details at random.
 *
 * `parts` are the faults that the search may use: each part is a fault type (`family`) with its allowed kinds.
 */
import { fnv1a } from '../../base/fnv.ts';
import { defined } from '../../base/json.ts';
import { type Random, logBetween } from '../../base/random.ts';
import { requiredAbilities, splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import { MILD_FAULTS } from '../../history/external/background.ts';
import type { StartTrouble } from '../../history/external/startup.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { classifyFault, generateDeviceStretches, generateStretches } from '../../run/faults/stretches.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { parseSettings } from '../../simulator/options.ts';
import {
  APPLICATION_TURNS,
  type ApplicationTurn,
  DEVICE_TURNS,
  type FaultSelection,
} from './application-turn-lists.ts';
import { drawClients, drawFullSpeedClients } from './draw-clients.ts';
import { drawApplicationNetwork } from './draw-settings.ts';
import { createSearchRandom, pickPartnerIndex, planStalls, withTimeLimit } from './scenario-helpers.ts';
import { type SearchSpace, type Strategy, listParts } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/**
 * The kinds of the fault type `statements` that break a connection, in the order in which turns use them. `reply` comes
 * first, because it can hit any statement, and so reach any code that handles errors.
 */
const BREAKING_KINDS = ['reply', 'transaction', 'commit'] as const;
const PAUSES_OF_ONE_NODE = ['pause:one', 'steps:pause'];
/** The longest delay of a statement while the instances start is picked from this range. */
const START_DELAY_MS = { low: 30, high: 400 };
/** The mean time between two faults, for a turn that states none. */
const DEFAULT_INTERVAL_MS = { low: 1500, high: 5000 };
/** A run that omits the search's long faults gets this share of the time limit, since it needs no room for them. */
const SHORT_RUN_SHARE = 0.6;
/** A seed that is an integer which a `number` holds exactly. The seed of a suite's entry may be any text. */
const NUMERIC_SEED = /^\d{1,15}$/;

/** What a seed selects without chance. */
interface Position {
  readonly workload: string;
  readonly turn: ApplicationTurn;
  /** The number of earlier turns with the faults `repeated`. It selects the kind, so that each kind gets a turn. */
  readonly earlierRepeatedTurns: number;
  /** The number of earlier turns with the start `broken`, for the same purpose. */
  readonly earlierBrokenStarts: number;
}

export function createApplicationTurns(
  space: SearchSpace,
  nodes: readonly NodeId[],
  isSimulated: boolean,
): Strategy {
  const turns = listTurns(space, isSimulated);
  const draw = (seed: string): Scenario => {
    const random = createSearchRandom(seed);
    const position = findPosition(seed, space.workloads, turns);
    const { workload, turn } = position;
    const parts = drawParts(space, position, random);
    const startTrouble = drawStartTrouble(space, position, random.fork('start'));
    const { faults, timeLimitMs } = scheduleTurn(turn, { parts, nodes, space }, random);
    const rate = space.rate ?? (turn.rate && Math.round(logBetween(random.fork('rate'), turn.rate)));
    // `isTimely` keeps the habits of clients from losing requests. Only faults lose them.
    const runSpace = { ...withTimeLimit(space, timeLimitMs), rate, isTimely: true };
    const network = isSimulated ? drawApplicationNetwork(space, random) : {};
    const clients =
      turn.isFullSpeed === true
        ? drawFullSpeedClients(runSpace, { workload, nodes }, random.fork('clients'))
        : drawClients(runSpace, nodes, random.fork('clients'), WEIGHTS.clients.application);
    return {
      ...runSpace.fixed,
      seed,
      workload,
      nodes,
      settings: parseSettings({ ...network, ...space.settings }),
      faults,
      failFast: true,
      ...defined({ startTrouble }),
      ...clients,
      ...planStalls(faults, runSpace),
    };
  };
  return { cycleLength: space.workloads.length * turns.length, draw, hasFewRuns: true };
}

/** The simulator skips a turn whose faults the search lacks, because a brief turn has no room for other faults. */
function listTurns(space: SearchSpace, isSimulated: boolean): readonly ApplicationTurn[] {
  const parts = listParts(space);
  const { real, simulated } = space.hasDevices ? DEVICE_TURNS : APPLICATION_TURNS;
  if (!isSimulated) return real;
  return simulated.filter((turn) => parts.length === 0 || selectFaults(parts, turn.faults).length > 0);
}

function findPosition(
  seed: string,
  workloads: readonly string[],
  turns: readonly ApplicationTurn[],
): Position {
  const runNumber = NUMERIC_SEED.test(seed) ? Number(seed) : fnv1a(seed);
  // Seeds count from 1, so the index moves back by one to give seed 1 the first turn.
  const turnIndex =
    (pickPartnerIndex(runNumber, workloads.length, turns.length) + turns.length - 1) % turns.length;
  const finishedCycles = Math.floor(Math.max(0, runNumber - 1) / (turns.length * workloads.length));
  const countEarlier = (matches: (turn: ApplicationTurn) => boolean): number =>
    finishedCycles * turns.filter(matches).length + turns.slice(0, turnIndex).filter(matches).length;
  return {
    workload: workloads[runNumber % workloads.length],
    turn: turns[turnIndex],
    earlierRepeatedTurns: countEarlier(({ faults }) => faults === 'repeated'),
    earlierBrokenStarts: countEarlier(({ start }) => start === 'broken'),
  };
}

/** The faults from which the run chooses: the search's regular faults, and now and then a rare fault type. */
function drawParts(
  { parts, rareParts = [] }: SearchSpace,
  { turn, earlierRepeatedTurns }: Position,
  random: Random,
): readonly NemesisPart[] {
  const rareChance = WEIGHTS.faults.rare.chanceEach / rareParts.length;
  const available = [...parts, ...rareParts.filter(() => random.chance(rareChance))];
  return turn.faults === 'repeated' ? pickRepeatedKind(available, earlierRepeatedTurns) : available;
}

/** The single kind of fault that this turn repeats. Returns all parts if none of them breaks connections. */
function pickRepeatedKind(parts: readonly NemesisPart[], earlierTurns: number): readonly NemesisPart[] {
  const lowestFirst: readonly string[] = BREAKING_KINDS.toReversed();
  // A kind that is not listed gets -1, and comes last.
  const priority = ({ kinds: [kind] }: NemesisPart): number => lowestFirst.indexOf(splitKind(kind).kind);
  const singleKinds = selectFaults(parts, 'repeated')
    .flatMap(({ family, kinds }) => kinds.map((kind) => ({ family, kinds: [kind] })))
    .toSorted((a, b) => priority(b) - priority(a));
  return singleKinds.length === 0 ? parts : [singleKinds[earlierTurns % singleKinds.length]];
}

/**
 * The faults while the instances start, or undefined for an undisturbed start. Only kinds of `statements` that the
 * search has are used. If some claims exclude the search's faults, the start stays undisturbed, because claims can
 * only exclude the faults of the schedule.
 */
function drawStartTrouble(
  { parts, isPartlyClaimed }: SearchSpace,
  { turn: { start }, earlierBrokenStarts }: Position,
  random: Random,
): StartTrouble | undefined {
  if (start === undefined || isPartlyClaimed === true) return undefined;
  const kinds = parts.find(({ family }) => family.name === 'statements')?.kinds ?? [];
  const breakingKinds = start === 'broken' ? BREAKING_KINDS.filter((kind) => kinds.includes(kind)) : [];
  const trouble = {
    ...(kinds.includes('delay') && { delayMs: Math.round(logBetween(random, START_DELAY_MS)) }),
    ...(breakingKinds.length > 0 && { breaks: breakingKinds[earlierBrokenStarts % breakingKinds.length] }),
  };
  return Object.keys(trouble).length === 0 ? undefined : trouble;
}

/** The faults of a run and its length, which never exceeds the time limit of the search. */
function scheduleTurn(
  turn: ApplicationTurn,
  { parts, nodes, space }: { parts: readonly NemesisPart[]; nodes: readonly NodeId[]; space: SearchSpace },
  random: Random,
): Pick<Scenario, 'faults' | 'timeLimitMs'> {
  const searchLimitMs = space.fixed.timeLimitMs;
  const matching = selectFaults(parts, turn.faults);
  // If the search has none of the turn's faults, the run falls back on all faults.
  const chosen = matching.length > 0 ? matching : parts;
  const omitsLongFaults = parts.some(isLong) && !chosen.some(isLong);
  const defaultMs = Math.round(searchLimitMs * (omitsLongFaults ? SHORT_RUN_SHARE : 1));
  // A turn that has fallen back on long faults needs the whole run for them.
  const needsFullLength = matching.length === 0 && chosen.some(isLong);
  const { timeLimitMs: wantedMs = defaultMs, faultFreeShare = 0 } = needsFullLength ? {} : turn;
  const timeLimitMs = Math.min(searchLimitMs, wantedMs);
  const intervalMs = logBetween(random, turn.intervalMs ?? DEFAULT_INTERVAL_MS);
  const offsetMs = Math.floor(timeLimitMs * faultFreeShare);
  const times = { limitMs: timeLimitMs - offsetMs, intervalMs };
  const generate = space.hasDevices ? generateDeviceStretches : generateStretches;
  const faults = generate(chosen, nodes, random.fork('stretches'), times);
  return {
    faults: faults.map((fault) => ({ ...fault, start: fault.start + offsetMs, end: fault.end + offsetMs })),
    timeLimitMs,
  };
}

/** The parts with only the kinds that the selection allows. A part without such a kind is left out. */
function selectFaults(parts: readonly NemesisPart[], selection: FaultSelection): NemesisPart[] {
  const isAllowed = (part: NemesisPart, kind: string, kindIndex: number): boolean => {
    const name = `${part.family.name}:${splitKind(kind).kind}`;
    switch (selection) {
      case 'delays':
        return MILD_FAULTS.includes(name);
      case 'repeated':
        return classifyFault([part, kind]) === 'ofConnections' && !MILD_FAULTS.includes(name);
      case 'connections':
        return classifyFault([part, kind]) === 'ofConnections';
      case 'short-restarts':
        return !isLong(part) && restartsNode(part, kind);
      case 'restarts':
        return restartsNode(part, kind);
      case 'no-restarts':
        return !restartsNode(part, kind);
      case 'pauses':
        return PAUSES_OF_ONE_NODE.includes(name);
      case 'short':
        return !isLong(part);
      case 'short-and-common-long':
        return !isLong(part) || kindIndex === 0;
      case 'any':
        return true;
    }
  };
  return parts
    .map((part) => ({ ...part, kinds: part.kinds.filter((kind, index) => isAllowed(part, kind, index)) }))
    .filter(({ kinds }) => kinds.length > 0);
}

/** Whether the faults of this type must last long, as an outage of a database does. */
function isLong({ family }: NemesisPart): boolean {
  return family.lastsMs !== undefined;
}

function restartsNode({ family }: NemesisPart, kind: string): boolean {
  return requiredAbilities(family, kind).some((ability) => ability === 'kill' || ability === 'terminate');
}
