/**
 * Derives a scenario from the history of its run, so that a replay or shrinking can start from what the run has really
 * done. A scenario may leave three things to the run, which `withRecordedOperations` replaces with their results:
 *
 * - Without `operations`, the workload's generator produces the operations. Final operations are never listed.
 * - With `steps`, the run chooses the times and nodes of its faults as it goes.
 * - A run may pause its faults to wait for a failover or for the system's recovery, which moves all later faults.
 */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { findFailedStart } from '../../history/external/startup.ts';
import { faultSpans, listRequestedFaults } from '../../history/faults.ts';
import type { History, Operation } from '../../history/operation.ts';
import { PROGRESS, PROGRESS_STOP } from '../../history/progress.ts';
import { findAudit, listRecoveryWaits } from '../../history/recovery.ts';
import { type ScheduledFault, groupSteps } from '../../run/script/schedule.ts';
import { listRecordedOperations } from '../../run/operations.ts';
import { type Scenario, withoutAudit, withoutGenerator } from './scenario.ts';

/** Returns the scenario that best repeats a run on real nodes, given the history of that run. */
export function toRealReplay(scenario: Scenario, history: History): Scenario {
  if (!findRunTraits(scenario).hasClients) return scenario;
  // A run in steps stays in steps. A list would name this run's leaders, but the replay may elect other leaders.
  // Only the faults that never began are dropped.
  if (scenario.steps !== undefined) return withoutFaultsAfter(Infinity, scenario, history);
  // A run that never recovered keeps its generator, because a list would end before the wait for recovery does.
  const hasNeverRecovered = listRecoveryWaits(history).some(({ value }) => value.stuck !== undefined);
  return hasNeverRecovered ? scenario : withRecordedOperations(scenario, history);
}

/**
 * Returns the scenario with only the faults that had begun by `timeNs` in the history. With `Infinity`, it drops only
 * the faults that never began. A scenario in steps is made to take every step that remains.
 */
export function withoutFaultsAfter(timeNs: number, scenario: Scenario, history: History): Scenario {
  const begunIds = new Set(faultSpans(history).flatMap(({ id, start }) => (start <= timeNs ? id : [])));
  const faults = scenario.faults.filter(({ id }) => begunIds.has(id));
  const { steps } = scenario;
  return { ...scenario, faults, ...(steps && { steps: { ...steps, stepsMin: groupSteps(faults).length } }) };
}

/** Makes the audit remove a minority under every seed if it did so in the history, and otherwise under none. */
function withRecordedAudit(scenario: Scenario, history: History): Scenario {
  const { audit } = scenario;
  const auditResult = findAudit(history)?.value;
  if (audit === undefined || auditResult === undefined) return withoutAudit(scenario);
  return { ...scenario, audit: { ...audit, removalShare: auditResult.hadRemoval ? 1 : 0 } };
}

/**
 * Returns the scenario with the recorded operations of its run in place of the workload's generator. If waits have
 * moved the faults and the time limit, both get their actual times, so that the operations meet the same faults again.
 */
export function withRecordedOperations(scenario: Scenario, history: History): Scenario {
  // These fields let a run wait or choose, and the recorded times replace them.
  const {
    stallMs: _stallMs,
    toleratedMs: _toleratedMs,
    overtimes: _overtimes,
    recoveryLimitMs: _recoveryLimitMs,
    steps: _steps,
    ...fixed
  } = withoutGenerator(withRecordedAudit(scenario, history));
  // No fault and no operation has had a part in a failed start, so the run only needs the shortest time limit.
  if (findFailedStart(history) !== undefined)
    return { ...fixed, faults: [], operations: [], timeLimitMs: 1, progressLimitMs: 0 };

  const endNs = findEndOfWorkloadNs(scenario, history);
  const recorded = listRecordedOperations(history, scenario.concurrency, endNs);
  // If the scenario had a list that ended early, the final operations may have begun before `endNs`. They must not join
  // the list: shrinking would move them into a fault, or ahead of the time that the system gets to settle.
  const operations =
    scenario.operations === undefined ? recorded : recorded.slice(0, scenario.operations.length);
  if (!mayWait(scenario)) return { ...fixed, operations };
  const timeLimitMs = Math.ceil(endNs / NANOS_PER_MS);
  return { ...fixed, timeLimitMs, faults: listRecordedFaults(scenario, history, timeLimitMs), operations };
}

/** Whether the times of the faults depend on events in the run, such as a failover or the end of an injection. */
function mayWait({ steps, recoveryLimitMs = 0, faults }: Scenario): boolean {
  const waits = ({ until, trigger, keepsLength }: ScheduledFault): boolean =>
    Boolean(until ?? trigger ?? keepsLength);
  return steps !== undefined || recoveryLimitMs > 0 || faults.some(waits);
}

/** The time just after the workload's ordinary operations ended in the history. */
function findEndOfWorkloadNs(scenario: Scenario, history: History): number {
  const lastWait = listRecoveryWaits(history).at(-1);
  const hasBegunFaults = listRequestedFaults(history).some(({ family }) => family !== PROGRESS);
  // A run in steps has no planned end.
  const plannedNs = scenario.steps === undefined ? scenario.timeLimitMs * NANOS_PER_MS : 0;
  const hasKeptItsTimes = !hasBegunFaults && lastWait === undefined && plannedNs > 0;
  if (!mayWait(scenario) || hasKeptItsTimes) return plannedNs;
  if (lastWait !== undefined) return Math.max(lastWait.time, lastWait.value.limit);
  // A run with a recovery limit ends its workload with a wait for recovery. This run has none, so it was stopped early,
  // and has no final operations. In any other run, the final operations follow the last healing of a fault.
  const wasStoppedEarly = (scenario.recoveryLimitMs ?? 0) > 0;
  const isHealing = ({ f }: Operation): boolean => f.startsWith('stop-') && f !== PROGRESS_STOP;
  const lastEntry = wasStoppedEarly ? history.at(-1) : history.findLast(isHealing);
  return Math.max(plannedNs, (lastEntry?.time ?? 0) + 1);
}

/**
 * The scenario's faults that the nemesis was asked for, with their actual times and aims. None ends after the limit. A
 * fault that was skipped stays, because the attempt takes time, and so shifts the rest of the run.
 */
function listRecordedFaults(scenario: Scenario, history: History, timeLimitMs: number): ScheduledFault[] {
  const faultsById = new Map(scenario.faults.map((fault) => [fault.id, fault]));
  return listRequestedFaults(history).flatMap(({ id, kind, parameters, start, stop }) => {
    const { plan, standIn } = faultsById.get(id) ?? {};
    if (plan === undefined) return [];
    const times = { start: start / NANOS_PER_MS, end: Math.min(stop / NANOS_PER_MS, timeLimitMs) };
    const aimed = { ...plan, kind: typeof kind === 'string' ? kind : plan.kind, parameters };
    return [{ id, ...times, ...defined({ standIn }), plan: aimed }];
  });
}
