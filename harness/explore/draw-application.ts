/**
 * The runs of an application take turns. A long fault takes nearly half of a run, so not every run has one. Some runs
 * have only deaths of nodes: what follows a death, such as the end of a lease, comes seconds later, and other faults
 * would hide it.
 *
 * A real run costs its length, and a simulated one its requests. So the simulator begins with runs of a few seconds,
 * whose failures are also quick to shrink, and most of its long runs have few requests.
 */
import type { Random } from '../base/random.ts';
import { requiredAbilities, splitKind } from '../cluster/fault.ts';
import type { NodeId } from '../node/program.ts';
import { MILD_FAULTS } from '../run/application/instances.ts';
import type { NemesisPart } from '../run/faults/nemesis-spec.ts';
import { findStretch, generateStretches } from '../run/faults/stretches.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { type ApplicationTurn, WEIGHTS, logBetween } from './weights.ts';

/** `limitMs` is the time limit of the search, which no run exceeds. */
export function scheduleApplicationTurn(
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

/** A brief run has no room for other faults than its own, so the simulator skips it if the search lacks those. */
export function listApplicationTurns(
  parts: readonly NemesisPart[],
  isReal: boolean,
): readonly ApplicationTurn[] {
  const { turns, simulatedTurns } = WEIGHTS.faults.application;
  if (isReal) return turns;
  return simulatedTurns.filter((turn) => parts.length === 0 || selectFaults(parts, turn).length > 0);
}

const isLong = ({ family }: NemesisPart): boolean => family.lastsMs !== undefined;

function selectFaults(parts: readonly NemesisPart[], { faults }: ApplicationTurn): NemesisPart[] {
  const fits = (part: NemesisPart, kind: string, place: number): boolean => {
    switch (faults) {
      case 'delays':
        return MILD_FAULTS.includes(`${part.family.name}:${splitKind(kind).kind}`);
      case 'connections':
        return findStretch([part, kind]) === 'ofConnections';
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
