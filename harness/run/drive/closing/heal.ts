/** Heals the cluster for the closing phase, and takes a minority of its nodes away again for a while. */
import type { JsonObject } from '../../../base/json.ts';
import type { FaultPlan } from '../../../cluster/fault.ts';
import { UNHEALTHY } from '../../../history/recovery.ts';
import { findProblemAfterHealing } from '../../cluster-health.ts';
import type { Script } from '../../script/script.ts';
import type { LiveRun } from '../live-run.ts';
import { Loop } from '../loop/loop.ts';

/** The time that a change of the cluster's members gets to finish after all faults are healed. */
const SETTLE_LIMIT_MS = 10_000;

/**
 * Heals all active faults, and checks that all members are then running and connected. If the system is to blame for an
 * unhealthy member, the history gets an entry for the checkers. Otherwise the run gets a problem.
 */
export async function heal(run: LiveRun): Promise<void> {
  run.request.observer.phase('healing all faults', 'routine');
  await run.faults.healAll();
  if (run.stopped.aborted) return;
  const membership = await run.ledger.settleMembers(SETTLE_LIMIT_MS);
  const unhealthy = await findProblemAfterHealing(run.cluster, run.ledger.members(), {
    isHealed: run.nemesis.inForce.length === 0,
    limitMs: run.request.plan.recoveryLimitMs ?? 0,
    signal: run.stopped,
    hasCrashed: (node) => run.earlyStopper.hasCrashed(node),
  });
  // A run that was cut short meanwhile has not had its time to recover.
  if (run.cut !== undefined) return;
  run.isHealthy = unhealthy === undefined;
  const hasSameNodes = run.ledger.members().toSorted().join() === run.cluster.nodes.toSorted().join();
  run.hasOriginalMembers = membership?.pending !== true && hasSameNodes;
  if (unhealthy === undefined) run.nemesis.confirmAllHealed();
  else if (unhealthy.blamesSystem)
    run.recordMarker(UNHEALTHY, { nodes: unhealthy.nodes, why: unhealthy.why });
  else
    run.addProblem(
      'The cluster was not whole after all faults were healed',
      `${unhealthy.why}; see the nodes' logs.`,
    );
}

export interface Removal {
  readonly id: number;
  /** Whether a probe has seen that the nodes are away. */
  readonly isConfirmed: boolean;
}

/**
 * Injects a removal (removal.ts), calls `sendDemands`, and heals the removal. Returns the result of `sendDemands`, or
 * undefined if the clients were stopped first.
 *
 * @param details fields for the removal's entry in the history; without them, the removal gets no entry
 */
export async function whileRemoved<Result>(
  run: LiveRun,
  plan: FaultPlan,
  sendDemands: (removal: Removal) => Promise<Result>,
  details?: JsonObject,
): Promise<Result | undefined> {
  const id = run.nextFaultId++;
  const script: Script = {
    faults: [
      { id, plan, start: [], end: [{ for: 'demands' }], ...(details ? { details } : { isUnrecorded: true }) },
    ],
    end: [{ for: 'healed', id }],
  };
  let sent: Promise<Result> | undefined;
  const send = (): Promise<Result> =>
    sendDemands({ id, isConfirmed: run.faults.active.get(id)?.logged?.record.confirmed === true });
  await new Loop(run).play(script, { awaitCondition: () => (sent = run.faults.awaitIdle().then(send)) });
  return sent;
}
