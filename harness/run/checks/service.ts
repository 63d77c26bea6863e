/**
 * Judges whether the system served its clients well enough for a pass to mean something. Checkers can only judge the
 * operations that succeeded, so a system that fails every request violates nothing. verdicts.ts makes such a run
 * `unknown`, for one of three reasons:
 *
 * - Some operation was *stalled* (clients tried it, and it never succeeded) for most of the run. This rule counts time
 *   and not operations: a slow machine serves fewer operations, but it serves them all the time.
 * - Some operation was nearly always refused, for example by a rate limit (refusals.ts).
 * - Nothing succeeded after the first fault began.
 */
import type { History } from '../../history/operation.ts';
import { listRecoveryWaits } from '../../history/recovery.ts';
import { countSuccesses, listDividingFaults, sumSuccesses } from '../../history/service/phases.ts';
import { ServiceRecord } from '../../history/service/record.ts';
import {
  type Stall,
  listEndedStalls,
  listOpenStalls,
  stallThresholdMs,
} from '../../history/service/stalls.ts';
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { FaultRecord, Service, TestPlan } from '../../store/results.ts';
import { describeExcessiveRefusals } from './refusals.ts';

/** Each operation (`read`, `write`, …) must have been free of stalls for this share of the time limit. */
const SERVED_SHARE_MIN = 1 / 3;

export interface ServiceRequest {
  readonly plan: Pick<
    TestPlan,
    'timeLimitMs' | 'intervalMs' | 'operationTimeoutMs' | 'stallMs' | 'recoveryLimitMs' | 'steps'
  >;
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  readonly mayFail: readonly string[] | undefined;
}

export interface ServiceJudgement {
  readonly service: Service;
  /** Present if the service was too poor for a pass: the reason and the remedy, as a clause. */
  readonly unknownReason?: string | undefined;
}

export function judgeService(run: ServiceRequest): ServiceJudgement {
  const { plan, history } = run;
  const plannedEndNs = plan.timeLimitMs * NANOS_PER_MS;
  // A run is prolonged while it waits for the system to recover, and each wait records the new limit.
  const endNs = listRecoveryWaits(history).at(-1)?.value.limit ?? plannedEndNs;
  const hadFaults = listDividingFaults(run.faults).length > 0;
  const record = new ServiceRecord(run.mayFail);
  for (const entry of history) record.add(entry);
  const successes = sumSuccesses(countSuccesses(history, run.faults).values());
  const service = {
    successes,
    stalledNs: Math.max(...sumStalledTimes(record, plan, endNs).values()),
    prolongedNs: plan.steps === undefined ? Math.round(endNs - plannedEndNs) : 0,
  };

  const stall = describeExcessiveStall(record, plan, endNs);
  if (stall !== undefined) {
    const remedy = hadFaults
      ? 'give the system fewer faults, or more time between them'
      : 'see the errors of those operations';
    return { service, unknownReason: `the run tested too little: ${stall}; ${remedy}` };
  }
  const refusals = describeExcessiveRefusals(record);
  if (refusals !== undefined) return { service, unknownReason: refusals };
  if (!hadFaults || successes.during + successes.between + successes.after > 0) return { service };
  const unknownReason = 'no operation succeeded after the first fault began; let the clients run for longer';
  return { service, unknownReason };
}

/** Names an operation that was stalled for too much of a run that ends at `endNs`. Undefined if none was. */
export function describeExcessiveStall(
  record: ServiceRecord,
  plan: ServiceRequest['plan'],
  endNs: number,
): string | undefined {
  // A run in steps has no planned length, so its actual length counts.
  const plannedNs = plan.steps === undefined ? plan.timeLimitMs * NANOS_PER_MS : endNs;
  for (const [activity, stalledNs] of sumStalledTimes(record, plan, endNs)) {
    if (endNs - stalledNs >= SERVED_SHARE_MIN * plannedNs) continue;
    const times = `${formatDuration(stalledNs / NANOS_PER_MS)} of ${formatDuration(endNs / NANOS_PER_MS)}`;
    return `no ${activity?.f ?? 'operation'} succeeded for ${times}`;
  }
  return undefined;
}

/** The time before `endNs` for which each operation was stalled. The key `undefined` stands for all operations. */
function sumStalledTimes(
  record: ServiceRecord,
  plan: ServiceRequest['plan'],
  endNs: number,
): Map<Stall['activity'], number> {
  const thresholdMs = plan.stallMs ?? stallThresholdMs(plan);
  const measureNs = ({ sinceNs, untilNs }: Stall): number => Math.max(0, Math.min(untilNs, endNs) - sinceNs);
  // A run in steps has no planned length and waits out the stall after each fault, so a stall that has ended is normal.
  const ended = plan.steps === undefined ? listEndedStalls(record, thresholdMs) : [];
  // Failures that last to the end of the run always count, even if they are too short to be a stall.
  const stalls = [
    ...ended.filter((stall) => measureNs(stall) >= thresholdMs * NANOS_PER_MS),
    ...listOpenStalls(record, 0),
  ];
  // A run without a recovery limit, such as a list of operations, gets no time to make up for its stalls. So only the
  // longest period counts in which no operation at all succeeded.
  if (plan.recoveryLimitMs === undefined)
    return new Map([[undefined, Math.max(0, ...stalls.filter(({ activity }) => !activity).map(measureNs))]]);
  const totals = new Map<Stall['activity'], number>([[undefined, 0]]);
  for (const stall of stalls)
    totals.set(stall.activity, (totals.get(stall.activity) ?? 0) + measureNs(stall));
  return totals;
}
