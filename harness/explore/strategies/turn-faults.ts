/**
 * Chooses and schedules the faults of one run of an application, for application-turns.ts. The run follows a *turn*,
 * which is a recipe that says which sort of faults it has, and how long it is (application-turn-lists.ts).
 *
 * `parts` are the faults that the search may use: each part is a fault type (`family`) with its allowed kinds. They may
 * lack the faults that a turn asks for, for example because the user has named others. The run then uses all parts.
 */
import { type Random, logBetween } from '../../base/random.ts';
import { requiredAbilities, splitKind } from '../../cluster/fault.ts';
import { MILD_FAULTS } from '../../history/external/background.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { classifyFault, generateDeviceStretches, generateStretches } from '../../run/script/stretches.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { ApplicationTurn, FaultSelection } from './application-turn-lists.ts';
import { filterKinds } from './scenario-helpers.ts';
import type { SearchSpace } from './strategy.ts';

const PAUSES_OF_ONE_NODE = ['pause:one', 'steps:pause'];
/** The mean time between two faults, for a turn that states none. */
const DEFAULT_INTERVAL_MS = { low: 1500, high: 5000 };
/** A run that omits the search's long faults gets this share of the time limit, since it needs no room for them. */
const SHORT_RUN_SHARE = 0.6;

interface TurnContext {
  readonly parts: readonly NemesisPart[];
  readonly nodes: readonly NodeId[];
  readonly space: SearchSpace;
}

interface TurnShape {
  readonly parts: readonly NemesisPart[];
  readonly timeLimitMs: number;
  /** The share of the run before its first fault. */
  readonly faultFreeShare: number;
}

/** The faults of a run and its length, which never exceeds the time limit of the search. */
export function scheduleTurn(
  turn: ApplicationTurn,
  { parts: searchParts, nodes, space }: TurnContext,
  random: Random,
): Pick<Scenario, 'faults' | 'timeLimitMs'> {
  const { parts, timeLimitMs, faultFreeShare } = fitTurn(turn, searchParts, space.fixed.timeLimitMs);
  const intervalMs = logBetween(random, turn.intervalMs ?? DEFAULT_INTERVAL_MS);
  const offsetMs = Math.floor(timeLimitMs * faultFreeShare);
  const times = { limitMs: timeLimitMs - offsetMs, intervalMs };
  const generate = space.hasDevices ? generateDeviceStretches : generateStretches;
  const faults = generate(parts, nodes, random.fork('stretches'), times);
  return {
    faults: faults.map((fault) => ({ ...fault, start: fault.start + offsetMs, end: fault.end + offsetMs })),
    timeLimitMs,
  };
}

/** Adapts what the turn asks for to the faults and the time limit of the search. */
function fitTurn(
  turn: ApplicationTurn,
  searchParts: readonly NemesisPart[],
  searchLimitMs: number,
): TurnShape {
  const selected = selectFaults(searchParts, turn.faults);
  const fallsBack = selected.length === 0;
  const parts = fallsBack ? searchParts : selected;
  const omitsLongFaults = searchParts.some(isLong) && !parts.some(isLong);
  const defaultMs = Math.round(searchLimitMs * (omitsLongFaults ? SHORT_RUN_SHARE : 1));
  // The turn's own times leave no room for long faults, so a run that falls back on long faults ignores them.
  if (fallsBack && parts.some(isLong))
    return { parts, timeLimitMs: Math.min(searchLimitMs, defaultMs), faultFreeShare: 0 };
  const { timeLimitMs = defaultMs, faultFreeShare = 0 } = turn;
  return { parts, timeLimitMs: Math.min(searchLimitMs, timeLimitMs), faultFreeShare };
}

/** The parts with only the kinds that the selection allows. A part without such a kind is left out. */
export function selectFaults(parts: readonly NemesisPart[], selection: FaultSelection): NemesisPart[] {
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
  return filterKinds(parts, isAllowed);
}

/** Whether the faults of this type must last long, as an outage of a database does. */
function isLong({ family }: NemesisPart): boolean {
  return family.lastsMs !== undefined;
}

function restartsNode({ family }: NemesisPart, kind: string): boolean {
  return requiredAbilities(family, kind).some((ability) => ability === 'kill' || ability === 'terminate');
}
