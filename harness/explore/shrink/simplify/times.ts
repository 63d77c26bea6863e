/** The passes for times: an earlier end, a later start, shorter gaps and rounder numbers. timeline.ts has the terms. */
import type { Pass } from './pass.ts';
import { endedAt, listMoments, mapTimes, startedAt, withShortGaps } from './timeline.ts';

/** `earlierEnd` stops when it knows the end to within this share of the run, which takes five tries. */
const END_PRECISION_SHARE = 1 / 32;
const START_CUT_SHARES = [0.75, 0.5, 0.25];
/** A gap is not worth a try if it is below this share of the run, or below this many milliseconds. */
const GAP_MIN = { share: 1 / 50, ms: 5 };
const GAP_CUT_SHARES = [1, 0.75, 0.5, 0.25];
const GAP_LIMITS_MS = [300, 1000, 3000];
const ROUND_UNITS_MS = [1000, 500, 100, 50, 10, 5, 1];

/** A binary search for the first end after the failure. The cursor holds the latest end that was too early. */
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

/** Rounds all times to the same unit, and then each moment alone. The cursor holds the place in both stages. */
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
