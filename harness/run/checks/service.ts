/**
 * Judges whether the system served its clients well enough for a pass to mean something. Checkers can only judge the
 * operations that succeeded, so a system that fails every request violates nothing. verdicts.ts makes such a run
 * `unknown`, for one of three reasons:
 *
 * - Some operation was *stalled* (clients tried it, and it never succeeded) for most of the run. This rule counts time
 *   and not operations: a slow machine serves fewer operations, but it serves them all the time.
 * - Some operation was nearly always refused, for example by a rate limit (refusals.ts).
 * - Nothing succeeded after the first fault began.
 *
 * Most runs have a planned length, which is prolonged if the system needs time to recover. A *run in steps*
 * (`plan.steps`) has none: it injects a fault, waits until the system serves again, sends a few operations, and
 * repeats.
 */
import { type History, isClient } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { waitsIn } from '../../history/recovery.ts';
import { Stalls, type Streak, stallThresholdMs } from '../../history/stalls.ts';
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { FaultRecord, Service, TestPlan } from '../../store/results.ts';
import { describeExcessiveRefusals } from './refusals.ts';

/** Each operation (`read`, `write`, …) must have been free of stalls for this share of the time limit. */
const SERVED_SHARE_MIN = 1 / 3;
/** `Stalls` (history/stalls.ts) has this in place of an operation's name for periods in which nothing succeeded. */
const ALL_OPERATIONS = undefined;

export interface ServiceRequest {
  readonly plan: Pick<
    TestPlan,
    'timeLimitMs' | 'intervalMs' | 'operationTimeoutMs' | 'stallMs' | 'recoveryLimitMs' | 'steps'
  >;
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  /** The workload's list of operations that a healthy system may refuse for a long time. */
  readonly mayFail: readonly string[] | undefined;
}

export interface ServiceJudgement {
  /** The measurements, which are stored with the run's results. */
  readonly service: Service;
  /** Present if the service was too poor for a pass: the reason and the remedy, as a clause. */
  readonly unknownReason?: string | undefined;
}

interface Stall {
  /** The name of the stalled operation, or `ALL_OPERATIONS`. */
  readonly operation: string | undefined;
  /** The total time for which it was stalled. */
  readonly stalledNs: number;
}

export function judgeService(run: ServiceRequest): ServiceJudgement {
  const { plan, history } = run;
  const plannedEndNs = plan.timeLimitMs * NANOS_PER_MS;
  // A run is prolonged while it waits for the system to recover, and each wait records the new limit.
  const endNs = waitsIn(history).at(-1)?.value.limit ?? plannedEndNs;
  // The progress check injects a fault of its own, which does not count, because it comes after the workload.
  const confirmedFaults = run.faults.filter(({ family, confirmed }) => confirmed && family !== PROGRESS);
  const hadFaults = confirmedFaults.length > 0;
  const stalls = new Stalls(plan.stallMs ?? stallThresholdMs(plan), run.mayFail);
  for (const entry of history) stalls.add(entry);
  const successes = countSuccessesByPhase(history, confirmedFaults);
  const service = {
    successes,
    stalledNs: Math.max(...sumStalledTimes(stalls, plan, endNs).values()),
    prolongedNs: plan.steps === undefined ? Math.round(endNs - plannedEndNs) : 0,
  };

  const stall = findExcessiveStall(stalls, plan, endNs);
  if (stall !== undefined) return { service, unknownReason: describeStall(stall, { endNs, hadFaults }) };
  const refusals = describeExcessiveRefusals(history, run.mayFail);
  if (refusals !== undefined) return { service, unknownReason: refusals };
  if (!hadFaults || successes.during + successes.between + successes.after > 0) return { service };
  const unknownReason = 'no operation succeeded after the first fault began; let the clients run for longer';
  return { service, unknownReason };
}

function describeStall(
  { operation, stalledNs }: Stall,
  { endNs, hadFaults }: { readonly endNs: number; readonly hadFaults: boolean },
): string {
  const what = operation === ALL_OPERATIONS ? 'operation' : operation;
  const stalledTime = formatDuration(stalledNs / NANOS_PER_MS);
  const totalTime = formatDuration(endNs / NANOS_PER_MS);
  const remedy = hadFaults
    ? 'give the system fewer faults, or more time between them'
    : 'see the errors of those operations';
  return `the run tested too little: no ${what} succeeded for ${stalledTime} of ${totalTime}; ${remedy}`;
}

/**
 * Returns an operation that was stalled for too much of a run that ends at `endNs`, or undefined if there is none. A
 * live run also calls this, to decide whether it needs more time (phases/recovery.ts).
 */
export function findExcessiveStall(
  stalls: Stalls,
  plan: ServiceRequest['plan'],
  endNs: number,
): Stall | undefined {
  // A run in steps has no planned length, so its actual length counts.
  const plannedNs = plan.steps === undefined ? plan.timeLimitMs * NANOS_PER_MS : endNs;
  for (const [operation, stalledNs] of sumStalledTimes(stalls, plan, endNs)) {
    const servedNs = endNs - stalledNs;
    if (servedNs < SERVED_SHARE_MIN * plannedNs) return { operation, stalledNs };
  }
  return undefined;
}

/** Returns the nanoseconds of stalls before `endNs`, by operation name. The Map always has `ALL_OPERATIONS`. */
function sumStalledTimes(
  stalls: Stalls,
  plan: ServiceRequest['plan'],
  endNs: number,
): Map<Stall['operation'], number> {
  const thresholdNs = (plan.stallMs ?? stallThresholdMs(plan)) * NANOS_PER_MS;
  // A streak is a series of failures without a success.
  const measureNs = ({ since, until }: Streak): number => Math.max(0, Math.min(until, endNs) - since);
  // A run in steps waits out the stall after each of its faults, so a stall that has ended is normal there.
  const pastStalls =
    plan.steps === undefined ? stalls.ended.filter((streak) => measureNs(streak) >= thresholdNs) : [];
  // Failures that last to the end of the run always count, even if they are too short to be a stall.
  const streaks = [...pastStalls, ...stalls.open];

  // A run without a recovery limit, such as one of an older release, gets no extra time to make up for its stalls. So
  // the rule is milder: only the longest period counts in which no operation at all succeeded.
  if (plan.recoveryLimitMs === undefined) {
    const outagesNs = streaks.filter(({ f }) => f === ALL_OPERATIONS).map(measureNs);
    return new Map([[ALL_OPERATIONS, Math.max(0, ...outagesNs)]]);
  }
  const totals = new Map<Stall['operation'], number>([[ALL_OPERATIONS, 0]]);
  for (const streak of streaks) totals.set(streak.f, (totals.get(streak.f) ?? 0) + measureNs(streak));
  return totals;
}

/**
 * Counts the successful operations before the first fault, during a fault, between two faults, and after the last.
 *
 * @param faults in the order of their starts
 */
function countSuccessesByPhase(history: History, faults: readonly FaultRecord[]): Service['successes'] {
  const successes = { before: 0, during: 0, between: 0, after: 0 };
  let begunFaultCount = 0;
  let allHealedNs = 0;
  for (const entry of history) {
    if (entry.type !== 'ok' || !isClient(entry)) continue;
    while (begunFaultCount < faults.length && faults[begunFaultCount].start <= entry.time) {
      // A fault without an end was never healed.
      allHealedNs = Math.max(allHealedNs, faults[begunFaultCount].end ?? Infinity);
      begunFaultCount++;
    }
    if (begunFaultCount === 0) successes.before++;
    else if (entry.time < allHealedNs) successes.during++;
    else if (begunFaultCount < faults.length) successes.between++;
    else successes.after++;
  }
  return successes;
}
