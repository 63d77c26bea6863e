/**
 * The search strategy for applications, real or simulated. The seed selects a turn (application-turn-lists.ts) and a
 * workload, so that every workload gets every turn, and picks the details at random.
 *
 * Some turns use a single kind of broken connection, during the run or during the start of the instances. Each time
 * that such a turn comes up, it takes the next kind, so that a short search has tried them all.
 */
import { defined } from '../../base/json.ts';
import { type Random, logBetween } from '../../base/random.ts';
import { countSeed } from '../../base/seeds.ts';
import { splitKind } from '../../cluster/fault.ts';
import type { StartTrouble } from '../../history/external/startup.ts';
import type { NodeId } from '../../node/program.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { type NemesisPart, filterKinds } from '../../run/script/nemesis-spec.ts';
import { generateDeviceStretches, generateStretches } from '../../run/script/stretches.ts';
import { APPLICATION_TURNS, type ApplicationTurn, DEVICE_TURNS } from './application-turn-lists.ts';
import { buildScenario, createSearchRandom } from './build-scenario.ts';
import { drawApplicationNetwork } from './draw-settings.ts';
import { type SearchSpace, type Strategy, listParts, pickPartnerIndex } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** In the order of their use. `reply` is first, because it can hit any statement, and so any error handler. */
const BREAKING_KINDS = ['reply', 'transaction', 'commit'] as const;
const START_DELAY_MS = { low: 30, high: 400 };
const DEFAULT_INTERVAL_MS = { low: 1500, high: 5000 };
/** A run that omits the search's long faults gets this share of the time limit, since it needs no room for them. */
const SHORT_RUN_SHARE = 0.6;

export function createApplicationTurns(
  space: SearchSpace,
  nodes: readonly NodeId[],
  isSimulated: boolean,
): Strategy {
  const { workloads } = space;
  const turns = listTurns(space, isSimulated);
  const cycleLength = workloads.length * turns.length;
  const draw = (seed: string): Scenario => {
    const random = createSearchRandom(seed);
    const runNumber = countSeed(seed);
    const turnIndex = pickPartnerIndex(runNumber, workloads.length, turns.length);
    const turn = turns[turnIndex];
    const finishedCycles = Math.floor(Math.max(0, runNumber - 1) / cycleLength);
    // Counts the matching turns of all lower seeds, which tells this run which kind of fault is next.
    const countEarlier = (matches: (other: ApplicationTurn) => boolean): number =>
      finishedCycles * turns.filter(matches).length + turns.slice(0, turnIndex).filter(matches).length;
    const earlierRepeats = countEarlier(({ repeatsOneKind }) => repeatsOneKind === true);
    const earlierBrokenStarts = countEarlier(({ start }) => start === 'broken');
    const run = {
      seed,
      workload: workloads[runNumber % workloads.length],
      nodes,
      failFast: true as const,
      ...drawTurnFaults(space, turn, earlierRepeats, nodes, random),
      ...defined({ startTrouble: drawStartTrouble(space, turn, earlierBrokenStarts, random) }),
      settings: isSimulated ? drawApplicationNetwork(space, random) : {},
      clients: turn.isFullSpeed ? WEIGHTS.clients.applicationAtFullSpeed : WEIGHTS.clients.application,
    };
    // The user's rate takes precedence over the turn's range of rates.
    const rate = space.rate ?? (turn.rate && Math.round(logBetween(random, turn.rate)));
    return buildScenario({ ...space, rate }, run, random);
  };
  return { cycleLength, draw, hasFewRuns: true };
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
  return simulated.filter((turn) => filterKinds(parts, turn.faults).length > 0);
}

function drawTurnFaults(
  { parts: regularParts, rareParts = [], fixed, hasDevices }: SearchSpace,
  turn: ApplicationTurn,
  earlierRepeats: number,
  nodes: readonly NodeId[],
  random: Random,
): Pick<Scenario, 'faults' | 'timeLimitMs'> {
  // All rare fault types together get the chance that the swarm gives to each of them.
  const rareChance = WEIGHTS.faults.rare.chanceEach / rareParts.length;
  const available = [...regularParts, ...rareParts.filter(() => random.chance(rareChance))];
  const selected = filterKinds(available, turn.faults);
  // The search may lack the turn's faults, because the user has named others. The run then uses the user's faults.
  const lacksTurnFaults = selected.length === 0;
  const repeatsOneKind = turn.repeatsOneKind === true && !lacksTurnFaults;
  let parts = lacksTurnFaults ? available : selected;
  if (repeatsOneKind) parts = [pickRepeatedKind(selected, earlierRepeats)];

  // A run that repeats one kind looks for a leak, and needs the full time limit.
  const isShort = !repeatsOneKind && hasLongFaults(available) && !hasLongFaults(parts);
  const defaultMs = Math.round(fixed.timeLimitMs * (isShort ? SHORT_RUN_SHARE : 1));
  // The turn's own times leave no room for long faults, so a run that falls back on long faults ignores them.
  const usesTurnTimes = !(lacksTurnFaults && hasLongFaults(parts));
  const { timeLimitMs = defaultMs, faultFreeShare = 0 } = usesTurnTimes ? turn : {};
  const limitMs = Math.min(fixed.timeLimitMs, timeLimitMs);
  const intervalMs = logBetween(random, turn.intervalMs ?? DEFAULT_INTERVAL_MS);
  const times = { startMs: Math.floor(limitMs * faultFreeShare), limitMs, intervalMs };
  const generate = hasDevices ? generateDeviceStretches : generateStretches;
  return { faults: generate(parts, nodes, random, times), timeLimitMs: limitMs };
}

function hasLongFaults(parts: readonly NemesisPart[]): boolean {
  return parts.some(({ family }) => family.lastsMs !== undefined);
}

function pickRepeatedKind(parts: readonly NemesisPart[], earlierRepeats: number): NemesisPart {
  // Kinds that `BREAKING_KINDS` does not list come last.
  const rank = ({ kinds: [kind] }: NemesisPart): number => {
    const index = BREAKING_KINDS.findIndex((listed) => listed === splitKind(kind).kind);
    return index < 0 ? BREAKING_KINDS.length : index;
  };
  const singleKinds = parts
    .flatMap(({ family, kinds }) => kinds.map((kind) => ({ family, kinds: [kind] })))
    .toSorted((a, b) => rank(a) - rank(b));
  return singleKinds[earlierRepeats % singleKinds.length];
}

/**
 * The faults while the instances start, or undefined for an undisturbed start. Only kinds of `statements` that the
 * search has are used. If some claims exclude the search's faults, the start stays undisturbed, because claims can
 * only exclude the faults of the schedule.
 */
function drawStartTrouble(
  { parts, isPartlyClaimed }: SearchSpace,
  { start }: ApplicationTurn,
  earlierBrokenStarts: number,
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
