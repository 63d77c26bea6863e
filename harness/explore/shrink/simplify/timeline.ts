/**
 * Cuts a scenario in time, or moves its parts.
 *
 * A *moment* is a time at which the scenario plans something: an operation, the start or end of a fault, or the time
 * limit. All times are milliseconds since the start of the test.
 */
import type { Scenario } from '../../../repro/run/scenario.ts';
import { listTimes } from '../size.ts';
import { listSetupOperations } from './operations.ts';
import { withLateRules } from './settings.ts';

/** On real nodes, faults take time to begin and end. An operation this far from either stays on its side of it. */
export const MARGIN_MS = 250;

/**
 * The same operations and faults in the same order, at whole milliseconds, with no gap above `gapMaxMs`. A gap that the
 * order depends on, such as between a fault and the next operation, is widened to at least `MARGIN_MS`.
 */
export function withShortGaps(scenario: Scenario, gapMaxMs: number): Scenario {
  const moments = classifyMoments(scenario);
  const beginsIdle = !moments.faultEdges.has(0) && !moments.invocations.has(0);

  const newTimeByOldTime = new Map<number, number>();
  let previousMs = 0;
  let newMs = 0;
  for (const momentMs of listMomentsWithoutLimit(scenario)) {
    // A cluster is ready when its run begins, so the idle time before the first moment can be very short.
    const longestMs = previousMs === 0 && beginsIdle ? MARGIN_MS : gapMaxMs;
    const shortestMs = needsMargin(previousMs, momentMs, moments) ? MARGIN_MS : 0;
    newMs += Math.max(Math.min(momentMs - previousMs, longestMs), shortestMs);
    newTimeByOldTime.set(momentMs, Math.round(newMs));
    previousMs = momentMs;
  }
  // The run ends with its last operation or fault. The time limit only leaves room for operations that begin late.
  const timeLimitMs = Math.round(newMs) + scenario.operationTimeoutMs;
  return { ...mapTimes(scenario, (ms) => newTimeByOldTime.get(ms) ?? timeLimitMs), timeLimitMs };
}

interface ClassifiedMoments {
  readonly invocations: ReadonlySet<number>;
  readonly faultEdges: ReadonlySet<number>;
  readonly faultEnds: ReadonlySet<number>;
  readonly setupEndMs: number | undefined;
}

function classifyMoments({ faults, operations = [] }: Scenario): ClassifiedMoments {
  return {
    invocations: new Set(operations.map(({ at }) => at)),
    faultEdges: new Set(faults.flatMap(({ start, end }) => [start, end])),
    faultEnds: new Set(faults.map(({ end }) => end)),
    setupEndMs: listSetupOperations(operations).at(-1)?.at,
  };
}

/** The start of a fault needs no margin before it: a write is often lost only if the kill follows it at once. */
function needsMargin(fromMs: number, toMs: number, moments: ClassifiedMoments): boolean {
  if (fromMs >= toMs) return false;
  const { invocations, faultEdges, faultEnds, setupEndMs } = moments;
  const isOperationAfterEdge = faultEdges.has(fromMs) && invocations.has(toMs);
  const isHealingAfterOperation = invocations.has(fromMs) && faultEnds.has(toMs);
  return fromMs === setupEndMs || isOperationAfterEdge || isHealingAfterOperation;
}

/** How long the scenario keeps the system busy: until its last listed operation or fault, or else its time limit. */
export function measureLengthMs(scenario: Scenario): number {
  if (scenario.operations === undefined) return scenario.timeLimitMs;
  return Math.min(scenario.timeLimitMs, listMomentsWithoutLimit(scenario).at(-1) ?? 0);
}

/** The part of the scenario from this time on, moved to time 0. A fault that is in force then starts at 0. */
export function startedAt(scenario: Scenario, startMs: number): Scenario {
  const { operations, faults } = scenario;
  const tail = {
    ...scenario,
    faults: faults.filter(({ end }) => end > startMs),
    ...(operations && { operations: operations.filter(({ at }) => at >= startMs) }),
  };
  return mapTimes(tail, (ms) => Math.max(0, ms - startMs));
}

/** The part of the scenario before this time. A fault that is in force then ends at this time. */
export function endedAt(scenario: Scenario, timeLimitMs: number): Scenario {
  const { operations, faults } = scenario;
  return {
    ...withTimeLimit(scenario, timeLimitMs),
    faults: faults
      .filter(({ start }) => start < timeLimitMs)
      .map((fault) => ({ ...fault, end: Math.min(fault.end, timeLimitMs) })),
    ...(operations && { operations: operations.filter(({ at }) => at < timeLimitMs) }),
  };
}

/** The scenario with each of its times replaced. No fault ends before it starts, whatever `mapTime` returns. */
export function mapTimes(scenario: Scenario, mapTime: (ms: number) => number): Scenario {
  const { operations, faults, timeLimitMs } = scenario;
  return {
    ...withTimeLimit(scenario, mapTime(timeLimitMs)),
    faults: faults.map((fault) => {
      const start = mapTime(fault.start);
      return { ...fault, start, end: Math.max(start, mapTime(fault.end)) };
    }),
    ...(operations && {
      operations: operations.map((operation) => ({ ...operation, at: mapTime(operation.at) })),
    }),
  };
}

/** The rules for late messages must end by the time limit too. Otherwise a correct program could fail to recover. */
function withTimeLimit(scenario: Scenario, timeLimitMs: number): Scenario {
  const { late = [] } = scenario.settings;
  const endedRules = late.map((rule) => ({ ...rule, untilMs: Math.min(rule.untilMs, timeLimitMs) }));
  return withLateRules({ ...scenario, timeLimitMs }, endedRules);
}

export function listMoments(scenario: Scenario): number[] {
  return [...new Set(listTimes(scenario))].sort((a, b) => a - b);
}

function listMomentsWithoutLimit(scenario: Scenario): number[] {
  return listMoments({ ...scenario, timeLimitMs: 0 });
}
