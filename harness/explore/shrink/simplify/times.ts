/** Shrinking passes for times: an earlier end, a later start, shorter gaps, rounder numbers. */
import type { Scenario } from '../../../run/repro/scenario.ts';
import { withLate } from './cluster.ts';
import { preparing } from './operations.ts';
import type { Cursor, Pass, Simplification } from './pass.ts';
import { listTimes } from '../size.ts';

/** Precision to which the end is searched, as a share of the whole run. */
const RESOLUTION = 1 / 32;
/** A gap is not shortened if it is below this share of the run, or below this many milliseconds. */
const GAP_LEAST = { share: 1 / 50, ms: 5 };
/** Factors by which a gap is shortened. */
const GAP_PARTS = [0, 0.25, 0.5, 0.75];
/** Shares of the run that are cut from its beginning. */
const START_PARTS = [0.75, 0.5, 0.25];
const UNITS_MS = [1000, 500, 100, 50, 10, 5, 1];
/** The longest idle times that are tried on real nodes. */
const IDLE_MS = [300, 1000, 3000];
/** On real nodes a fault takes time to begin and to end. An operation this far from that moment stays on its side. */
export const MARGIN_MS = 250;

/** Ends the test earlier. The run is the same until then, so a binary search finds the first end after the failure. */
export const earlierEnd: Pass = function* (scenario, [from = 0]) {
  const limit = scenario.timeLimitMs;
  let low = from;
  while (limit - low > Math.max(1, limit * RESOLUTION)) {
    const middle = Math.round((low + limit) / 2);
    yield { scenario: endedAt(scenario, middle), cursor: [low] };
    low = middle;
  }
};

/** Cuts off the beginning. Most failures need only the last few seconds, and every later try is then cheap. */
export const laterStart: Pass = function* (scenario) {
  const { operations, faults, timeLimitMs } = scenario;
  for (const part of START_PARTS) {
    const rest = startedAt(scenario, Math.floor(timeLimitMs * part));
    // A cut that removes nothing is left to `shorterGaps`.
    if (rest.faults.length < faults.length || rest.operations?.length !== operations?.length)
      yield { scenario: rest };
  }
};

/** Shortens the gap between two events, the longest gap first. */
export const shorterGaps: Pass = function* (scenario) {
  const times = momentsOf(scenario);
  const gaps = times
    .map((end, index) => ({ end, length: end - (times[index - 1] ?? 0) }))
    .filter(({ length }) => length >= Math.max(GAP_LEAST.ms, GAP_LEAST.share * scenario.timeLimitMs))
    .sort((a, b) => b.length - a.length);
  for (const { end, length } of gaps) {
    for (const part of GAP_PARTS) {
      const sooner = part === 0 ? length : Math.floor(length * (1 - part));
      const moved = mapTimes(scenario, (ms) => (ms >= end ? ms - sooner : ms));
      yield { scenario: moved };
    }
  }
};

/** Shortens all long gaps at once. For real nodes, where one try for each gap would take too long. */
export const lessIdle: Pass = (scenario) =>
  scenario.operations === undefined ? [] : IDLE_MS.map((ms) => ({ scenario: paced(scenario, ms) }));

/** The same steps in whole milliseconds, with no gap above `idleMs`, and with margins at the edges of faults. */
export function paced(scenario: Scenario, idleMs: number): Scenario {
  const { faults, operations = [] } = scenario;
  const ends = new Set(faults.map(({ end }) => end));
  const edges = new Set([...ends, ...faults.map(({ start }) => start)]);
  const invoked = new Set(operations.map(({ at }) => at));
  const prepared = preparing(operations).at(-1)?.at;
  const moved = new Map<number, number>();
  let [last, now] = [0, 0];
  for (const moment of momentsOf({ ...scenario, timeLimitMs: 0 })) {
    // No margin precedes the start of a fault: a write is often lost only if the kill follows it at once.
    const isAtEdge =
      last === prepared ||
      (edges.has(last) && invoked.has(moment)) ||
      (invoked.has(last) && ends.has(moment));
    // A cluster is ready when its run begins.
    const mostMs = last === 0 && !edges.has(0) && !invoked.has(0) ? MARGIN_MS : idleMs;
    now += Math.max(Math.min(moment - last, mostMs), isAtEdge && moment > last ? MARGIN_MS : 0);
    moved.set(moment, Math.round(now));
    last = moment;
  }
  // The run ends with its last step. The time limit only leaves room for steps that begin late.
  const timeLimitMs = Math.round(now) + scenario.operationTimeoutMs;
  return { ...mapTimes(scenario, (ms) => moved.get(ms) ?? timeLimitMs), timeLimitMs };
}

/** The time until the last planned step. */
export function lengthOf(scenario: Scenario): number {
  if (scenario.operations === undefined) return scenario.timeLimitMs;
  return Math.min(scenario.timeLimitMs, momentsOf({ ...scenario, timeLimitMs: 0 }).at(-1) ?? 0);
}

/** Rounds times: all at once, then one by one. */
export const rounderTimes: Pass = function* (scenario, from) {
  yield* together(scenario, from);
  const moments = momentsOf(scenario);
  const [, first = 0] = from;
  for (const [index, moment] of [...moments.entries()].slice(first)) {
    for (const unit of UNITS_MS) {
      const rounded = mapTimes(scenario, (ms) => (ms === moment ? floor(ms, unit) : ms));
      yield { scenario: rounded, cursor: [UNITS_MS.length, index] };
    }
  }
};

function* together(scenario: Scenario, [first = 0]: Cursor): Iterable<Simplification> {
  for (const [index, unit] of [...UNITS_MS.entries()].slice(first))
    yield { scenario: mapTimes(scenario, (ms) => floor(ms, unit)), cursor: [index + 1] };
}

function floor(ms: number, unit: number): number {
  return Math.floor(ms / unit) * unit;
}

/** The part of the scenario from this time on, moved to time 0. */
export function startedAt(scenario: Scenario, cutMs: number): Scenario {
  const { operations, faults } = scenario;
  const rest = {
    ...scenario,
    faults: faults.filter(({ end }) => end > cutMs),
    ...(operations && { operations: operations.filter(({ at }) => at >= cutMs) }),
  };
  return mapTimes(rest, (ms) => Math.max(0, ms - cutMs));
}

/** Ends the scenario at this time, and drops all later operations and faults. */
export function endedAt(scenario: Scenario, timeLimitMs: number): Scenario {
  const { operations, faults } = scenario;
  const cut = {
    ...withLimit(scenario, timeLimitMs),
    faults: faults
      .filter(({ start }) => start < timeLimitMs)
      .map((fault) => ({ ...fault, end: Math.min(fault.end, timeLimitMs) })),
  };
  return operations === undefined
    ? cut
    : { ...cut, operations: operations.filter(({ at }) => at < timeLimitMs) };
}

/** No message is late after the time limit. Otherwise a correct program could fail the phases that follow. */
function withLimit(scenario: Scenario, timeLimitMs: number): Scenario {
  const { late = [] } = scenario.settings;
  const ended = late.map((rule) => ({ ...rule, untilMs: Math.min(rule.untilMs, timeLimitMs) }));
  return withLate({ ...scenario, timeLimitMs }, ended);
}

/** Every planned time, once and in order. */
function momentsOf(scenario: Scenario): number[] {
  return [...new Set(listTimes(scenario))].sort((a, b) => a - b);
}

/** The same scenario with other times. No fault ends before it begins, whatever order the mapping gives. */
export function mapTimes(scenario: Scenario, change: (ms: number) => number): Scenario {
  const { operations, faults, timeLimitMs } = scenario;
  const moved = {
    ...withLimit(scenario, change(timeLimitMs)),
    faults: faults.map((fault) => {
      const start = change(fault.start);
      return { ...fault, start, end: Math.max(start, change(fault.end)) };
    }),
  };
  if (operations === undefined) return moved;
  return {
    ...moved,
    operations: operations.map((operation) => ({ ...operation, at: change(operation.at) })),
  };
}
