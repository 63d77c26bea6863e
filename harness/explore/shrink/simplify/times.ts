/**
 * The shrinking passes for times: an earlier end, a later start, shorter gaps and rounder numbers. A pass offers
 * simpler versions of a failing scenario, and its cursor says where it continues (pass.ts). This file also has the
 * functions with which other parts of shrinking cut a scenario or move it in time.
 *
 * A *moment* is a time at which the scenario plans something: an operation, the start or end of a fault, or the time
 * limit. All times are milliseconds since the start of the test.
 */
import type { Scenario } from '../../../run/repro/scenario.ts';
import { listTimes } from '../size.ts';
import { withLateRules } from './cluster.ts';
import { listSetupOperations } from './operations.ts';
import type { Pass } from './pass.ts';

/** `earlierEnd` stops when it knows the end to within this share of the run, which takes five tries. */
const END_PRECISION_SHARE = 1 / 32;
/** The shares of the run that `laterStart` cuts from its beginning. */
const START_CUT_SHARES = [0.75, 0.5, 0.25];
/** A gap is not worth a try if it is below this share of the run, or below this many milliseconds. */
const GAP_MIN = { share: 1 / 50, ms: 5 };
/** The shares of a gap that `shorterGaps` removes. */
const GAP_CUT_SHARES = [1, 0.75, 0.5, 0.25];
/** The limits for all gaps that `lessIdle` tries. */
const GAP_LIMITS_MS = [300, 1000, 3000];
/** The units to which `rounderTimes` rounds. */
const ROUND_UNITS_MS = [1000, 500, 100, 50, 10, 5, 1];
/**
 * On real nodes, a fault takes time to begin and to end. An operation that is planned this far from the start or end of
 * a fault really happens on the intended side of it.
 */
export const MARGIN_MS = 250;

/**
 * Ends the test earlier. The run stays the same until its new end, so a binary search finds the first end after the
 * failure. The cursor holds the latest end that was too early.
 */
export const earlierEnd: Pass = function* (scenario, [knownTooEarlyMs = 0]) {
  const { timeLimitMs } = scenario;
  const precisionMs = Math.max(1, timeLimitMs * END_PRECISION_SHARE);
  let tooEarlyMs = knownTooEarlyMs;
  while (timeLimitMs - tooEarlyMs > precisionMs) {
    const middleMs = Math.round((tooEarlyMs + timeLimitMs) / 2);
    yield { scenario: endedAt(scenario, middleMs), cursor: [tooEarlyMs] };
    // The caller asks for another offer only if this offer did not fail.
    tooEarlyMs = middleMs;
  }
};

/** Cuts off the beginning. Most failures need only the last few seconds, and every later try is then cheap. */
export const laterStart: Pass = function* (scenario) {
  const { operations, faults, timeLimitMs } = scenario;
  for (const share of START_CUT_SHARES) {
    const tail = startedAt(scenario, Math.floor(timeLimitMs * share));
    // A cut that removes only idle time is left to `shorterGaps`.
    const removesSomething =
      tail.faults.length < faults.length || tail.operations?.length !== operations?.length;
    if (removesSomething) yield { scenario: tail };
  }
};

/** Shortens one gap between two moments, the longest gap first. Everything after the gap moves earlier. */
export const shorterGaps: Pass = function* (scenario) {
  const moments = listMoments(scenario);
  const gapMinMs = Math.max(GAP_MIN.ms, GAP_MIN.share * scenario.timeLimitMs);
  const gaps = moments
    .map((endMs, index) => ({ endMs, lengthMs: endMs - (index === 0 ? 0 : moments[index - 1]) }))
    .filter(({ lengthMs }) => lengthMs >= gapMinMs)
    .sort((a, b) => b.lengthMs - a.lengthMs);
  for (const { endMs, lengthMs } of gaps) {
    for (const share of GAP_CUT_SHARES) {
      // A whole gap is removed exactly, so that its two moments coincide.
      const cutMs = share === 1 ? lengthMs : Math.floor(lengthMs * share);
      yield { scenario: mapTimes(scenario, (ms) => (ms >= endMs ? ms - cutMs : ms)) };
    }
  }
};

/** Shortens all long gaps at once. This pass is for real nodes, where one try for each gap would take too long. */
export const lessIdle: Pass = (scenario) =>
  scenario.operations === undefined
    ? []
    : GAP_LIMITS_MS.map((gapMaxMs) => ({ scenario: withShortGaps(scenario, gapMaxMs) }));

/**
 * Rounds times down: first all of them to the same unit, and then each moment alone. The cursor holds the next unit for
 * the first stage, and the next moment for the second stage.
 */
export const rounderTimes: Pass = function* (scenario, [firstUnitIndex = 0, firstMomentIndex = 0]) {
  for (const [unitIndex, unitMs] of ROUND_UNITS_MS.entries().drop(firstUnitIndex))
    yield { scenario: mapTimes(scenario, (ms) => roundDown(ms, unitMs)), cursor: [unitIndex + 1] };
  for (const [momentIndex, momentMs] of listMoments(scenario).entries().drop(firstMomentIndex)) {
    for (const unitMs of ROUND_UNITS_MS) {
      const rounded = mapTimes(scenario, (ms) => (ms === momentMs ? roundDown(ms, unitMs) : ms));
      yield { scenario: rounded, cursor: [ROUND_UNITS_MS.length, momentIndex] };
    }
  }
};

function roundDown(ms: number, unitMs: number): number {
  return Math.floor(ms / unitMs) * unitMs;
}

/**
 * The same operations and faults in the same order, at whole milliseconds, with no gap above `gapMaxMs`. A gap that the
 * order depends on, such as between a fault and the next operation, is widened to at least `MARGIN_MS`.
 */
export function withShortGaps(scenario: Scenario, gapMaxMs: number): Scenario {
  const { faults, operations = [] } = scenario;
  const faultEnds = new Set(faults.map(({ end }) => end));
  const faultEdges = new Set([...faultEnds, ...faults.map(({ start }) => start)]);
  const invocations = new Set(operations.map(({ at }) => at));
  const setupEndMs = listSetupOperations(operations).at(-1)?.at;

  // The start of a fault has no margin before it: a write is often lost only if the kill follows it at once.
  const needsMargin = (fromMs: number, toMs: number): boolean => {
    const isOperationAfterEdge = faultEdges.has(fromMs) && invocations.has(toMs);
    const isHealingAfterOperation = invocations.has(fromMs) && faultEnds.has(toMs);
    return fromMs === setupEndMs || isOperationAfterEdge || isHealingAfterOperation;
  };
  const beginsIdle = !faultEdges.has(0) && !invocations.has(0);

  const newTimeByOldTime = new Map<number, number>();
  let previousMs = 0;
  let newMs = 0;
  for (const momentMs of listMomentsWithoutLimit(scenario)) {
    // A cluster is ready when its run begins, so the idle time before the first moment can be very short.
    const longestMs = previousMs === 0 && beginsIdle ? MARGIN_MS : gapMaxMs;
    const shortestMs = momentMs > previousMs && needsMargin(previousMs, momentMs) ? MARGIN_MS : 0;
    newMs += Math.max(Math.min(momentMs - previousMs, longestMs), shortestMs);
    newTimeByOldTime.set(momentMs, Math.round(newMs));
    previousMs = momentMs;
  }
  // The run ends with its last operation or fault. The time limit only leaves room for operations that begin late.
  const timeLimitMs = Math.round(newMs) + scenario.operationTimeoutMs;
  return { ...mapTimes(scenario, (ms) => newTimeByOldTime.get(ms) ?? timeLimitMs), timeLimitMs };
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

/** Each moment once, in order. */
function listMoments(scenario: Scenario): number[] {
  return [...new Set(listTimes(scenario))].sort((a, b) => a - b);
}

/** Time 0, and the moments of the operations and faults. */
function listMomentsWithoutLimit(scenario: Scenario): number[] {
  return listMoments({ ...scenario, timeLimitMs: 0 });
}
