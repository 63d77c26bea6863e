/**
 * Decides whether a run has met the requirement `FAILOVER`. Most bugs of a replicated system show only after another
 * node has taken over, so a run without a failover proves little. Only held faults count, whose `hold` says how the
 * wait for the failover ended.
 */
import { formatDuration } from '../../base/time.ts';
import { NO_LEADER } from '../../cluster/fault.ts';
import { listRequestedFaults } from '../../history/faults.ts';
import type { History } from '../../history/operation.ts';
import type { FaultRecord, Hold, Shown } from '../../store/results.ts';
import type { Target } from '../target/target.ts';
import { FAILOVER, NO_TAKEOVER, SKIPPED_WITHOUT_LEADER } from './requirements.ts';

interface AttackedRun {
  readonly plan: { readonly nodes: readonly string[] };
  readonly target: Pick<Target, 'mayMiss'>;
  readonly history: History;
  readonly faults: readonly FaultRecord[];
}

export function collectFailoverEvidence({ plan, target, history, faults }: AttackedRun): Shown {
  // A target that needs all of these nodes is not expected to fail over.
  const needsAllNodes = target.mayMiss?.(plan.nodes.length) === 0;
  if (needsAllNodes && hasAttackedLeader(faults, plan.nodes)) return { met: [FAILOVER] };
  const attacks = listAttacks(faults);
  // If the leader is unknown, it is enough that the system has served without each node, since one of them led.
  const survived = attacks.filter(({ isReached }) => isReached);
  if (attacks.some(showsFailover) || haveHitEach(survived, plan.nodes)) return { met: [FAILOVER] };
  const missed = attacks.find(({ isReached }) => !isReached);
  if (missed !== undefined) return { met: [], obstacles: { [FAILOVER]: describeMissedFailover(missed) } };
  const lackedLeader = listRequestedFaults(history).some(({ whySkipped }) => whySkipped === NO_LEADER);
  return { met: [], obstacles: lackedLeader ? { [FAILOVER]: SKIPPED_WITHOUT_LEADER } : {} };
}

/** Whether the leader was attacked, with whatever outcome. Further attacks would then add no evidence. */
export function hasAttackedLeader(faults: readonly FaultRecord[], nodes: readonly string[]): boolean {
  const attacks = listAttacks(faults);
  const hasHitLeader = attacks.some(({ leader, isObserved }) => leader !== undefined || isObserved === true);
  return hasHitLeader || haveHitEach(attacks, nodes);
}

function listAttacks(faults: readonly FaultRecord[]): Hold[] {
  return faults.flatMap(({ confirmed, hold }) => (confirmed && hold?.event === FAILOVER ? hold : []));
}

/** A successor counts even if it serves only after the healing, because the checkers then see its data. */
function showsFailover({ leader, successor, isReached, isObserved }: Hold): boolean {
  return isObserved === true || (leader !== undefined && (isReached || successor !== undefined));
}

function haveHitEach(attacks: readonly Hold[], nodes: readonly string[]): boolean {
  const victims = attacks.flatMap((attack) => attack.victims);
  return victims.length > 0 && nodes.every((node) => victims.includes(node));
}

function describeMissedFailover({ leader, victims, waitedMs }: Hold): string {
  const victim = leader === undefined ? victims.join(' ') : `the leader ${leader}`;
  return `${NO_TAKEOVER} from ${victim} within ${formatDuration(waitedMs)}`;
}
