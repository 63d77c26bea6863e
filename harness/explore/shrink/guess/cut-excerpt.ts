/** Cuts an excerpt from a failed run. application.ts and excerpts.ts choose its calls. */
import type { FaultPlan } from '../../../cluster/fault.ts';
import type { ScheduledFault } from '../../../run/script/schedule.ts';
import { LISTED_OPERATIONS_MAX } from '../../../repro/run/recipe.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { type Clues, type RecordedCall, getEndMs } from './clues.ts';
import { routeToInstances, routeToNodes } from './route-calls.ts';
import { withFaults } from '../simplify/faults.ts';
import { MARGIN_MS, mapTimes, measureLengthMs, withShortGaps } from '../simplify/timeline.ts';

/** The idle time before the first call or fault, in which a cluster elects its leader. An application needs none. */
const WARM_UP_MS = 1000;
const MICROS_PER_MS = 1000;

export interface ExcerptPlan {
  readonly calls: readonly RecordedCall[];
  /** The faults to keep. Default: those that `findFaultsAround` finds for the calls. */
  readonly faults?: readonly ScheduledFault[];
  /** Calls that only create the data for `calls`. They run one after another, before any fault. */
  readonly preparingCalls?: readonly RecordedCall[];
  /** Longer gaps between calls and faults are shortened to this. Default: all keep their distances. */
  readonly gapMaxMs?: number;
}

/** A list with the excerpt. It is empty if the excerpt has no calls, or too many to list in a repro. */
export function cutExcerpt(clues: Clues, plan: ExcerptPlan): Scenario[] {
  const { scenario, recorded, allCalls, setupCalls } = clues;
  const { calls, faults = findFaultsAround(calls, clues.faults), preparingCalls = [], gapMaxMs } = plan;
  const isTooLong = calls.length > LISTED_OPERATIONS_MAX && scenario.operations === undefined;
  if (calls.length === 0 || isTooLong) return [];

  const startMs = Math.min(calls[0].at, ...faults.map(({ start }) => start));
  const spacedPreparingCalls = preparingCalls.map((call, index) => ({
    ...call,
    at: startMs - (preparingCalls.length - index) * MARGIN_MS,
  }));
  const keptCalls = [...setupCalls, ...spacedPreparingCalls, ...calls];
  const isApplication = clues.kind === 'application';
  const routeCalls = isApplication ? routeToInstances : routeToNodes;
  const excerpt = routeCalls(withFaults(recorded, faults), keptCalls, allCalls);
  if (gapMaxMs !== undefined) return [withShortGaps(excerpt, gapMaxMs)];

  const firstMs = Math.min(startMs, keptCalls[0].at);
  const shiftMs = isApplication ? firstMs : Math.max(0, Math.floor(firstMs - WARM_UP_MS));
  return [moveEarlier(excerpt, shiftMs)];
}

function moveEarlier(excerpt: Scenario, shiftMs: number): Scenario {
  const shifted = mapTimes(excerpt, (ms) => Math.round(MICROS_PER_MS * (ms - shiftMs)) / MICROS_PER_MS);
  const lastEventMs = Math.ceil(measureLengthMs({ ...shifted, timeLimitMs: Infinity }));
  return { ...shifted, timeLimitMs: lastEventMs + excerpt.operationTimeoutMs };
}

/**
 * The faults that are in force during these calls, and the next fault, which may have destroyed what the calls wrote.
 * If there are no such faults, the last fault before the calls.
 */
export function findFaultsAround(
  calls: readonly RecordedCall[],
  faults: readonly ScheduledFault[],
): ScheduledFault[] {
  const fromMs = calls.at(0)?.at ?? 0;
  const toMs = calls.reduce((latestMs, call) => Math.max(latestMs, getEndMs(call)), fromMs);
  const overlaps = ({ start, end }: ScheduledFault): boolean => start <= toMs && end >= fromMs;
  const next = faults.find(({ start }) => start > toMs);
  const around = faults.filter((fault) => fault === next || overlaps(fault));
  return around.length > 0 ? around : faults.slice(-1);
}

/** Starts the groups `gapMs` apart, and all calls of a group at once. The fault lasts through all groups. */
export function arrangeInSequence(
  groups: readonly RecordedCall[][],
  gapMs: number,
  fault?: FaultPlan,
): ExcerptPlan {
  const startMs = groups[0][0].at;
  const getGroupMs = (index: number): number => startMs + MARGIN_MS + index * gapMs;
  return {
    calls: groups.flatMap((group, index) => group.map((call) => ({ ...call, at: getGroupMs(index) }))),
    faults:
      fault === undefined ? [] : [{ id: 0, start: startMs, end: getGroupMs(groups.length), plan: fault }],
  };
}
