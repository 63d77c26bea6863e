/**
 * The strategy for applications, whose runs take turns. A long fault takes nearly half of a run, so not every run has
 * one. Some runs have only deaths of nodes: what follows a death, such as the end of a lease, comes seconds later, and
 * other faults would hide it.
 *
 * A real run costs its length, and a simulated one its requests. So the simulator begins with runs of a few seconds,
 * whose failures are also quick to shrink, and most of its long runs have few requests.
 */
import { fnv1a } from '../base/fnv.ts';
import type { Random } from '../base/random.ts';
import { requiredAbilities, splitKind } from '../cluster/fault.ts';
import type { NodeId } from '../node/program.ts';
import { MILD_FAULTS } from '../history/external/background.ts';
import type { NemesisPart } from '../run/faults/nemesis-spec.ts';
import { classifyFault, generateStretches } from '../run/faults/stretches.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { type SimSettings, parseSettings } from '../simulator/options.ts';
import { drawClients } from './draw-clients.ts';
import {
  type SearchSpace,
  type Strategy,
  forkSearch,
  listParts,
  planStalls,
  rotateFamilies,
} from './strategy.ts';
import { type ApplicationTurn, WEIGHTS, logBetween } from './weights.ts';

export function createApplicationTurns(
  space: SearchSpace,
  nodes: readonly NodeId[],
  isSimulated: boolean,
): Strategy {
  const { workloads, parts: usual, rareParts = [] } = space;
  const turns = isSimulated ? listSimulatedTurns(listParts(space)) : WEIGHTS.faults.application.turns;
  const draw = (seed: string): Scenario => {
    const random = forkSearch(seed);
    const isIncluded = (): boolean =>
      usual.length === 0 || random.chance(WEIGHTS.faults.rare.each / rareParts.length);
    const parts = [...usual, ...rareParts.filter(isIncluded)];
    // The seed of a suite's entry may be any text.
    const number = /^\d{1,15}$/.test(seed) ? Number(seed) : fnv1a(seed);
    const position = rotateFamilies(number, workloads.length, turns.length);
    const turn: ApplicationTurn = turns[(position + turns.length - 1) % turns.length];
    const { faults, timeLimitMs } = scheduleTurn(
      turn,
      { parts, nodes, limitMs: space.fixed.timeLimitMs },
      random,
    );
    const rate = space.rate ?? (turn.rate && Math.round(logBetween(random.fork('rate'), turn.rate)));
    const own = { ...space, fixed: { ...space.fixed, timeLimitMs }, rate, isTimely: true };
    const network = isSimulated && drawNetwork(random.fork('settings'));
    return {
      ...own.fixed,
      seed,
      workload: workloads[number % workloads.length],
      nodes,
      settings: parseSettings({ ...network, ...space.settings }),
      faults,
      failFast: true,
      ...drawClients(own, nodes, random.fork('clients'), WEIGHTS.clients.ofApplication),
      ...planStalls(faults, own),
    };
  };
  return { turns: workloads.length * turns.length, draw, hasFewRuns: true };
}

/** A brief run has no room for other faults than its own, so the simulator skips it if the search lacks those. */
function listSimulatedTurns(parts: readonly NemesisPart[]): ApplicationTurn[] {
  const { simulatedTurns } = WEIGHTS.faults.application;
  return simulatedTurns.filter((turn) => parts.length === 0 || selectFaults(parts, turn).length > 0);
}

function drawNetwork(random: Random): Partial<SimSettings> {
  const { worse, applicationLatencyMs } = WEIGHTS.simulator;
  const { least, mean } = applicationLatencyMs;
  return random.chance(worse)
    ? { latencyMs: { exponential: { least, mean: logBetween(random, mean) } } }
    : {};
}

/** `limitMs` is the time limit of the search, which no run exceeds. */
function scheduleTurn(
  turn: ApplicationTurn,
  { parts, nodes, limitMs }: { parts: readonly NemesisPart[]; nodes: readonly NodeId[]; limitMs: number },
  random: Random,
): Pick<Scenario, 'faults' | 'timeLimitMs'> {
  const { application } = WEIGHTS.faults;
  const fitting = selectFaults(parts, turn);
  const chosen = fitting.length > 0 ? fitting : parts;
  const isShort = parts.some(isLong) && !chosen.some(isLong);
  const usualMs = Math.round(limitMs * (isShort ? application.shortRun : 1));
  const timeLimitMs = Math.min(limitMs, turn.ms ?? usualMs);
  const intervalMs = logBetween(random, turn.intervalMs ?? application.intervalMs);
  const times = { limitMs: timeLimitMs, intervalMs };
  return { faults: generateStretches(chosen, nodes, random.fork('stretches'), times), timeLimitMs };
}

const isLong = ({ family }: NemesisPart): boolean => family.lastsMs !== undefined;

function selectFaults(parts: readonly NemesisPart[], { faults }: ApplicationTurn): NemesisPart[] {
  const fits = (part: NemesisPart, kind: string, place: number): boolean => {
    switch (faults) {
      case 'delays':
        return MILD_FAULTS.includes(`${part.family.name}:${splitKind(kind).kind}`);
      case 'connections':
        return classifyFault([part, kind]) === 'ofConnections';
      case 'deaths':
        return (
          !isLong(part) &&
          requiredAbilities(part.family, kind).some((one) => one === 'kill' || one === 'terminate')
        );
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
