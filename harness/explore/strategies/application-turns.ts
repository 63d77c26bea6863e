/**
 * The strategy for applications, whose runs take turns. A long fault takes nearly half of a run, so not every run has
 * one. Some runs have only deaths of nodes: what follows a death, such as the end of a lease, comes seconds later, and
 * other faults would hide it. Some repeat one fault of connections and restart nothing, so that a slow leak drains its
 * pool. Some begin with a long calm, in which nothing excuses a failure or slows the clients. Some disturb the start.
 * Some pause one node after another, so that leases end while their holders sleep and the others go on.
 *
 * A real run costs its length, and a simulated one its requests. So the simulator begins with runs of a few seconds,
 * whose failures are also quick to shrink, and most of its long runs have few requests.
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
import { type SimSettings, parseSettings } from '../../simulator/options.ts';
import { drawClients, drawFastClients } from './draw-clients.ts';
import {
  type SearchSpace,
  type Strategy,
  drawSegments,
  forkSearch,
  listParts,
  planStalls,
  rotateFamilies,
} from './strategy.ts';
import { type ApplicationTurn, WEIGHTS } from './weights.ts';

export function createApplicationTurns(
  space: SearchSpace,
  nodes: readonly NodeId[],
  isSimulated: boolean,
): Strategy {
  const { workloads, parts: usual, rareParts = [] } = space;
  const turns = listTurns(space, isSimulated);
  const draw = (seed: string): Scenario => {
    const random = forkSearch(seed);
    const isIncluded = (): boolean => random.chance(WEIGHTS.faults.rare.each / rareParts.length);
    const parts = [...usual, ...rareParts.filter(isIncluded)];
    // The seed of a suite's entry may be any text.
    const number = /^\d{1,15}$/.test(seed) ? Number(seed) : fnv1a(seed);
    const position = rotateFamilies(number, workloads.length, turns.length);
    const place = (position + turns.length - 1) % turns.length;
    const turn = turns[place];
    // How often a turn of this sort has come before, so that each kind of fault gets one.
    const countEarlier = (isAlike: (other: ApplicationTurn) => boolean): number =>
      Math.floor(Math.max(0, number - 1) / (turns.length * workloads.length)) * turns.filter(isAlike).length +
      turns.slice(0, place).filter(isAlike).length;
    const repeats = countEarlier(({ faults }) => faults === 'repeated');
    const breaks = countEarlier(({ start }) => start === 'broken');
    const startTrouble = drawStartTrouble(
      turn,
      space.isPartlyClaimed ? [] : usual,
      breaks,
      random.fork('start'),
    );
    const workload = workloads[number % workloads.length];
    const { faults, timeLimitMs } = scheduleTurn(
      turn,
      {
        parts: turn.faults === 'repeated' ? pickRepeated(parts, turn, repeats) : parts,
        nodes,
        space,
      },
      random,
    );
    const rate = space.rate ?? (turn.rate && Math.round(logBetween(random.fork('rate'), turn.rate)));
    const own = { ...space, fixed: { ...space.fixed, timeLimitMs }, rate, isTimely: true };
    const network = isSimulated && drawNetwork(random, space);
    return {
      ...own.fixed,
      seed,
      workload,
      nodes,
      settings: parseSettings({ ...network, ...space.settings }),
      faults,
      failFast: true,
      ...defined({ startTrouble }),
      ...(turn.isFullSpeed === true
        ? drawFastClients(own, { workload, nodes }, random.fork('clients'))
        : drawClients(own, nodes, random.fork('clients'), WEIGHTS.clients.ofApplication)),
      ...planStalls(faults, own),
    };
  };
  return { turns: workloads.length * turns.length, draw, hasFewRuns: true };
}

/** A brief run has no room for other faults than its own, so the simulator skips it if the search lacks those. */
function listTurns(space: SearchSpace, isSimulated: boolean): readonly ApplicationTurn[] {
  const parts = listParts(space);
  const { turns, simulatedTurns } = WEIGHTS.faults[space.hasDevices ? 'devices' : 'application'];
  if (!isSimulated) return turns;
  return simulatedTurns.filter((turn) => parts.length === 0 || selectFaults(parts, turn).length > 0);
}

/** The one kind of fault whose turn it is. All parts if none fits. */
function pickRepeated(
  parts: readonly NemesisPart[],
  turn: ApplicationTurn,
  count: number,
): readonly NemesisPart[] {
  const order: readonly string[] = WEIGHTS.faults.application.breaks;
  const rank = ({ kinds: [kind] }: NemesisPart): number => order.toReversed().indexOf(splitKind(kind).kind);
  const singles = selectFaults(parts, turn)
    .flatMap(({ family, kinds }) => kinds.map((kind) => ({ family, kinds: [kind] })))
    .toSorted((a, b) => rank(b) - rank(a));
  return singles.length === 0 ? parts : [singles[count % singles.length]];
}

/** The start suffers only those kinds of `statements` that the search has. */
function drawStartTrouble(
  { start }: ApplicationTurn,
  parts: readonly NemesisPart[],
  count: number,
  random: Random,
): StartTrouble | undefined {
  if (start === undefined) return undefined;
  const { breaks, startDelayMs } = WEIGHTS.faults.application;
  const { kinds = [] } = parts.find(({ family }) => family.name === 'statements') ?? {};
  const allowed = start === 'broken' ? breaks.filter((kind) => kinds.includes(kind)) : [];
  const trouble = {
    ...(kinds.includes('delay') && { delayMs: Math.round(logBetween(random, startDelayMs)) }),
    ...(allowed.length > 0 && { breaks: allowed[count % allowed.length] }),
  };
  return Object.keys(trouble).length === 0 ? undefined : trouble;
}

function drawNetwork(search: Random, { hasDevices }: SearchSpace): Partial<SimSettings> {
  const { worse, applicationLatencyMs, deviceLatencyMs, segments } = WEIGHTS.simulator;
  const { least, mean } = hasDevices ? deviceLatencyMs : applicationLatencyMs;
  const random = search.fork('settings');
  return {
    ...(random.chance(worse) && { latencyMs: { exponential: { least, mean: logBetween(random, mean) } } }),
    ...drawSegments(search, segments.ofApplication),
  };
}

/** No run exceeds the time limit of the search. */
function scheduleTurn(
  turn: ApplicationTurn,
  { parts, nodes, space }: { parts: readonly NemesisPart[]; nodes: readonly NodeId[]; space: SearchSpace },
  random: Random,
): Pick<Scenario, 'faults' | 'timeLimitMs'> {
  const { application } = WEIGHTS.faults;
  const limitMs = space.fixed.timeLimitMs;
  const fitting = selectFaults(parts, turn);
  const chosen = fitting.length > 0 ? fitting : parts;
  const isShort = parts.some(isLong) && !chosen.some(isLong);
  const usualMs = Math.round(limitMs * (isShort ? application.shortRun : 1));
  // A turn that has fallen back on long faults needs the whole run for them.
  const { ms = usualMs, calm = 0 } = fitting.length === 0 && chosen.some(isLong) ? {} : turn;
  const timeLimitMs = Math.min(limitMs, ms);
  const intervalMs = logBetween(random, turn.intervalMs ?? application.intervalMs);
  const calmMs = Math.floor(timeLimitMs * calm);
  const times = { limitMs: timeLimitMs - calmMs, intervalMs };
  const generate = space.hasDevices ? generateDeviceStretches : generateStretches;
  const faults = generate(chosen, nodes, random.fork('stretches'), times);
  return {
    faults: faults.map((fault) => ({ ...fault, start: fault.start + calmMs, end: fault.end + calmMs })),
    timeLimitMs,
  };
}

const isLong = ({ family }: NemesisPart): boolean => family.lastsMs !== undefined;
const isDeath = ({ family }: NemesisPart, kind: string): boolean =>
  requiredAbilities(family, kind).some((one) => one === 'kill' || one === 'terminate');
const isMild = ({ family }: NemesisPart, kind: string): boolean =>
  MILD_FAULTS.includes(`${family.name}:${splitKind(kind).kind}`);

function selectFaults(parts: readonly NemesisPart[], { faults }: ApplicationTurn): NemesisPart[] {
  const fits = (part: NemesisPart, kind: string, place: number): boolean => {
    switch (faults) {
      case 'delays':
        return isMild(part, kind);
      case 'repeated':
        return classifyFault([part, kind]) === 'ofConnections' && !isMild(part, kind);
      case 'connections':
        return classifyFault([part, kind]) === 'ofConnections';
      case 'deaths':
        return !isLong(part) && isDeath(part, kind);
      case 'restarts':
        return isDeath(part, kind);
      case 'no-restarts':
        return !isDeath(part, kind);
      case 'pauses':
        return ['pause:one', 'steps:pause'].includes(`${part.family.name}:${splitKind(kind).kind}`);
      case 'short':
        return !isLong(part);
      case 'first':
        return !isLong(part) || place === 0;
      case 'any':
        return true;
    }
  };
  return parts
    .map((part) => ({ ...part, kinds: part.kinds.filter((kind, place) => fits(part, kind, place)) }))
    .filter(({ kinds }) => kinds.length > 0);
}
