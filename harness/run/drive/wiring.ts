/**
 * Creates the larger parts of a run for `LiveRun` (live-run.ts). The nemesis, the waits for recovery and the triggers
 * know nothing of each other or of the run's request. Each function here translates the request and the parts that
 * exist already into the options of one further part.
 */
import type { Time } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import { Instances } from '../application/instances.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { Triggers } from '../faults/trigger-watch.ts';
import { type FaultState, ServiceRecord } from '../phases/audit/service-record.ts';
import { Recovery, type RecoveryOptions } from '../phases/recovery.ts';
import { createRemovalFamily } from '../phases/removal.ts';
import { listRepeatable } from '../target/define-workload.ts';
import type { Failovers } from './failovers.ts';
import type { DriveRequest } from './request.ts';

/** Milliseconds between two probes of a node whose state triggers a fault. A simulated probe costs no real time. */
const TRIGGER_POLL_MS = { real: 20, simulated: 3 };

/** The parts of a run that exist before its nemesis. `LiveRun` explains each of them. */
interface BaseParts {
  readonly request: DriveRequest;
  readonly cluster: Cluster;
  readonly time: Time;
  readonly isSimulated: boolean;
  readonly instances: Instances | undefined;
  readonly serviceRecord: ServiceRecord | undefined;
  readonly ledger: FaultLedger;
  readonly failovers: Failovers;
}

/** Undefined unless the system is an application. */
export function createInstances(
  { workload, plan, target }: DriveRequest,
  cluster: Cluster,
): Instances | undefined {
  const application = cluster.system?.application;
  return application && new Instances(application, workload, plan.operationTimeoutMs, target.allowedErrors);
}

/** Undefined if the plan has no audit. */
export function createServiceRecord(
  { workload, plan }: DriveRequest,
  faults: FaultState,
): ServiceRecord | undefined {
  const { mayFail = [] } = workload;
  const repeatable = listRepeatable(workload);
  return plan.audit && new ServiceRecord({ mayFail, repeatable, inherited: workload.repeatable }, faults);
}

export function createNemesis(parts: BaseParts): Nemesis {
  const { request, cluster, time, isSimulated, instances, ledger, failovers } = parts;
  const { plan, schedule, runtime } = request;
  const scheduledFamilies = request.nemesis.map(({ family }) => family);
  const removalFamily = createRemovalFamily([...scheduledFamilies, ...(request.families ?? [])]);
  const nemesis: Nemesis = new Nemesis({
    families: [...scheduledFamilies, removalFamily],
    schedule,
    ledger,
    time,
    abilities: runtime.abilities,
    lacks: () => cluster.lacks,
    probesAside: plan.probesAside,
    // A simulated run does not skip the faults that need two nodes, because that would change stored runs.
    isSingleNode: () => !isSimulated && ledger.members().length === 1,
    whyNotKill: (nodes, restarts) => {
      // A device serves also while it is offline, so its operations do not show whether it has recovered.
      if (request.workload.background?.devices) return undefined;
      return instances?.whyNotKill(nodes, nemesis.records, restarts, time.now());
    },
    pace: failovers.pace,
    isLeaderless: () => !failovers.leaders.hasSeenLeader,
    onInjected: failovers.onInjected.bind(failovers),
    onHealing: failovers.onHealing.bind(failovers),
    onRecordChanged: (index, record) => request.onFacts?.({ faults: { [index]: record } }),
  });
  return nemesis;
}

export function createRecovery(
  { request, time, isSimulated, instances, serviceRecord, ledger, failovers }: BaseParts,
  { nemesis, record, report }: Pick<RecoveryOptions, 'nemesis' | 'record' | 'report'>,
): Recovery {
  return new Recovery({
    plan: request.plan,
    mayFail: request.workload.mayFail,
    nemesis,
    pace: failovers.pace,
    // A simulated application has no slow start, because loading code takes no virtual time.
    startsCold: instances !== undefined && !isSimulated && request.schedule.length > 0,
    instances,
    hasStoppedWorking: serviceRecord?.hasStoppedWorking.bind(serviceRecord),
    startMembers: (lags) => {
      // If a start fails, the healing phase tries again and reports it.
      const starting = ledger.settleMembers(0).catch(() => undefined);
      return starting.then(() => instances?.delayOtherInstances(lags, time));
    },
    record,
    report,
  });
}

export function createTriggers({ request, cluster, time, isSimulated }: BaseParts): Triggers {
  const { plan, schedule } = request;
  const roleTimeoutMs = plan.followsLeader === true ? plan.operationTimeoutMs : undefined;
  const pollMs = isSimulated ? TRIGGER_POLL_MS.simulated : TRIGGER_POLL_MS.real;
  return new Triggers(schedule, cluster, time, pollMs, roleTimeoutMs);
}
