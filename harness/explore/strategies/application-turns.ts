/**
 * The search strategy for applications, real or simulated: it turns a seed into a scenario, which describes one run.
 * The runs follow a fixed list of *turns* (application-turn-lists.ts). A turn says which faults a run has, how long the
 * run is, and how hard its clients work. The seed selects the turn and the workload, so that every workload gets every
 * turn, and it picks the details at random. turn-faults.ts schedules the faults.
 *
 * Some turns use a single kind of broken connection, during the run or during the start of the instances. Each time
 * that such a turn comes up, it takes the next kind, so that a short search has tried them all.
 *
 * `parts` are the faults that the search may use: each part is a fault type (`family`) with its allowed kinds.
 */
import { defined } from '../../base/json.ts';
import { type Random, logBetween } from '../../base/random.ts';
import { splitKind } from '../../cluster/fault.ts';
import type { StartTrouble } from '../../history/external/startup.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { parseSettings } from '../../simulator/options.ts';
import { APPLICATION_TURNS, type ApplicationTurn, DEVICE_TURNS } from './application-turn-lists.ts';
import { drawClients, drawFullSpeedClients } from './draw-clients.ts';
import { withReliableRequests } from './draw-habits.ts';
import { drawApplicationNetwork } from './draw-settings.ts';
import {
  createSearchRandom,
  pickPartnerIndex,
  planStalls,
  toRunNumber,
  withTimeLimit,
} from './scenario-helpers.ts';
import { type Load, type SearchSpace, type Strategy, listParts } from './strategy.ts';
import { scheduleTurn, selectFaults } from './turn-faults.ts';
import { WEIGHTS } from './weights.ts';

/**
 * The kinds of the fault type `statements` that break a connection, in the order in which turns use them. `reply` comes
 * first, because it can hit any statement, and so reach any code that handles errors.
 */
const BREAKING_KINDS = ['reply', 'transaction', 'commit'] as const;
/** The longest delay of a statement while the instances start is picked from this range. */
const START_DELAY_MS = { low: 30, high: 400 };

/** What a seed selects without chance. */
interface Position {
  readonly workload: string;
  readonly turn: ApplicationTurn;
  /** The turns with `faults: 'repeated'` in earlier cycles, and earlier in the list. It selects the kind of fault. */
  readonly earlierRepeatedTurns: number;
  /** The same count for the turns with `start: 'broken'`. It selects the kind of fault at the start. */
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
    const runSpace = withTimeLimit(space, timeLimitMs);
    const network = isSimulated ? drawApplicationNetwork(space, random) : {};
    return {
      ...runSpace.fixed,
      seed,
      workload,
      nodes,
      settings: parseSettings({ ...network, ...space.settings }),
      faults,
      failFast: true,
      ...defined({ startTrouble }),
      ...drawTurnClients(runSpace, position, nodes, random),
      ...planStalls(faults, runSpace),
    };
  };
  return { cycleLength: space.workloads.length * turns.length, draw, hasFewRuns: true };
}

/**
 * The simulator's list has many short turns for one kind of fault each. Such a turn is skipped if the search lacks that
 * kind, because the run would test nothing. A search without any faults keeps all turns, or none would be left.
 */
function listTurns(space: SearchSpace, isSimulated: boolean): readonly ApplicationTurn[] {
  const parts = listParts(space);
  const { real, simulated } = space.hasDevices ? DEVICE_TURNS : APPLICATION_TURNS;
  if (!isSimulated) return real;
  if (parts.length === 0) return simulated;
  return simulated.filter((turn) => selectFaults(parts, turn.faults).length > 0);
}

function findPosition(
  seed: string,
  workloads: readonly string[],
  turns: readonly ApplicationTurn[],
): Position {
  const runNumber = toRunNumber(seed);
  // The workloads rotate with the run's number, and `pickPartnerIndex` pairs each of them with every turn in one cycle.
  const pairedIndex = pickPartnerIndex(runNumber, workloads.length, turns.length);
  // Seeds count from 1, so the index moves back by one to give seed 1 the first turn.
  const turnIndex = (pairedIndex + turns.length - 1) % turns.length;
  const earlierRuns = Math.max(0, runNumber - 1);
  const finishedCycles = Math.floor(earlierRuns / (turns.length * workloads.length));
  const countEarlier = (matches: (turn: ApplicationTurn) => boolean): number =>
    finishedCycles * turns.filter(matches).length + turns.slice(0, turnIndex).filter(matches).length;
  return {
    workload: workloads[runNumber % workloads.length],
    turn: turns[turnIndex],
    earlierRepeatedTurns: countEarlier(({ faults }) => faults === 'repeated'),
    earlierBrokenStarts: countEarlier(({ start }) => start === 'broken'),
  };
}

/** The user's rate takes precedence over the turn's range of rates. */
function drawTurnClients(
  space: SearchSpace,
  { turn, workload }: Position,
  nodes: readonly NodeId[],
  random: Random,
): Load {
  const turnRate = turn.rate && Math.round(logBetween(random.fork('rate'), turn.rate));
  const clientSpace = withReliableRequests({ ...space, rate: space.rate ?? turnRate });
  return turn.isFullSpeed === true
    ? drawFullSpeedClients(clientSpace, { workload, nodes }, random.fork('clients'))
    : drawClients(clientSpace, nodes, random.fork('clients'), WEIGHTS.clients.application);
}

/** The faults from which the run chooses: the search's regular faults, and now and then a rare fault type. */
function drawParts(
  { parts, rareParts = [] }: SearchSpace,
  { turn, earlierRepeatedTurns }: Position,
  random: Random,
): readonly NemesisPart[] {
  // Here, all rare fault types together get the chance that the swarm (swarm.ts) gives to each of them.
  const rareChance = WEIGHTS.faults.rare.chanceEach / rareParts.length;
  const available = [...parts, ...rareParts.filter(() => random.chance(rareChance))];
  return turn.faults === 'repeated' ? pickRepeatedKind(available, earlierRepeatedTurns) : available;
}

/** The single kind of fault that this turn repeats. Returns all parts if none of them breaks connections. */
function pickRepeatedKind(parts: readonly NemesisPart[], earlierTurns: number): readonly NemesisPart[] {
  // Kinds that `BREAKING_KINDS` does not list come last.
  const rank = ({ kinds: [kind] }: NemesisPart): number => {
    const index = BREAKING_KINDS.findIndex((listed) => listed === splitKind(kind).kind);
    return index < 0 ? BREAKING_KINDS.length : index;
  };
  const singleKinds = selectFaults(parts, 'repeated')
    .flatMap(({ family, kinds }) => kinds.map((kind) => ({ family, kinds: [kind] })))
    .toSorted((a, b) => rank(a) - rank(b));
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
