/**
 * Finds the stalls of one operation, or of all together. Faults test nothing during a stall, so the run heals
 * them early, and the verdict adds up the stalled time.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { ServiceRecord } from './record.ts';
import { Activity, type Streak, type Tally, measureStreakNs } from './tally.ts';

/** One operation's streak needs this many attempts to count, because a few failures in a row are normal. */
const ATTEMPTS_MIN = 10;
/** Extra time that a healthy system gets to respond again, after one fault or one timeout. */
const SLACK_MS = 2000;

export interface Stall {
  /** Undefined for all operations together. */
  readonly activity: Activity | undefined;
  readonly sinceNs: number;
  /** The end of the latest attempt, or the success that has ended the stall. */
  readonly untilNs: number;
}

/** How long a streak must last to be a stall. That is longer than any single fault of a run with this interval. */
export function stallThresholdMs(plan: {
  readonly intervalMs: number;
  readonly operationTimeoutMs: number;
}): number {
  return Math.max(plan.intervalMs, plan.operationTimeoutMs) + SLACK_MS;
}

/** The streaks of at least this length that no success has ended yet. */
export function listOpenStalls({ total, activities }: ServiceRecord, minMs: number): Stall[] {
  return [total, ...activities].flatMap((tally) =>
    tally.failing ? toStall(tally, tally.failing, minMs) : [],
  );
}

export function listEndedStalls({ endedStreaks }: ServiceRecord, minMs: number): Stall[] {
  return endedStreaks.flatMap(({ tally, streak, endedNs }) => toStall(tally, streak, minMs, endedNs));
}

function toStall(
  tally: Tally,
  streak: Streak,
  minMs: number,
  untilNs = streak.latest.completion.time,
): Stall[] {
  const activity = tally instanceof Activity ? tally : undefined;
  const hasEnoughAttempts = activity === undefined || streak.count >= ATTEMPTS_MIN;
  const isLong = measureStreakNs(streak) >= minMs * NANOS_PER_MS;
  return hasEnoughAttempts && isLong ? [{ activity, sinceNs: streak.sinceNs, untilNs }] : [];
}
