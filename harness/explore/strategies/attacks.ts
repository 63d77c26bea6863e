/**
 * Plans the attacks on the leader with which tests and simulated searches begin, because a pass needs a failover. An
 * attack is an ordinary partition, pause, kill or power loss, so claims, reports and shrinking treat it like any other
 * fault. The schedule's clock stops until another node has taken over, which is why the planned times can be so short.
 */
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';

const LEADER_KIND = 'leader';
const ANY_NODE_KIND = 'one';
/** The fault types that can take the leader away. A partition is preferred, because its victim goes on serving. */
const ATTACK_FAMILIES = ['partition', 'pause', 'kill', 'power'];
/** The planned length of an attack, and of the rest before and after it, unless the time limit is too short. */
const SLOT_MS_MAX = 400;

export interface AttackRequest {
  readonly parts: readonly NemesisPart[];
  readonly nodes: readonly NodeId[];
  /** Whether the target has a `leads` function. If not, the leader may stay unknown, and each node is attacked. */
  readonly namesLeader?: boolean;
  readonly hasNoElections?: boolean | undefined;
}

export interface Attacks {
  readonly faults: ScheduledFault[];
  readonly endMs: number;
}

/** The faults with which the leader can be attacked, the preferred first. Empty if no other node could take over. */
export function listAttackParts({ parts, nodes, hasNoElections }: AttackRequest): NemesisPart[] {
  if (nodes.length < 2 || hasNoElections === true) return [];
  return ATTACK_FAMILIES.flatMap((name) =>
    parts.filter(({ family, kinds }) => family.name === name && kinds.includes(LEADER_KIND)),
  );
}

/** The time is divided into equal slots: rest, attack, rest, and so on. Undefined if no attack is possible. */
export function planFirstAttacks(
  request: AttackRequest,
  limitMs: number,
  random: Random,
): Attacks | undefined {
  const part = listAttackParts(request).at(0);
  if (part === undefined) return undefined;
  const knowsLeader = request.namesLeader === true;
  const attackCount = knowsLeader ? 1 : request.nodes.length;
  const slotCount = 2 * attackCount + 1;
  // One more slot stays free, so that the attacks end before the time limit.
  const slotMs = Math.min(SLOT_MS_MAX, Math.floor(limitMs / (slotCount + 1)));
  // If an attack finds no leader, it hits the node with the index `standIn`. The user's kinds must allow that.
  const needsStandIn = !knowsLeader && part.kinds.includes(ANY_NODE_KIND);
  const faults = Array.from({ length: attackCount }, (_, id): ScheduledFault => {
    const slot = 2 * id + 1;
    return {
      id,
      start: slot * slotMs,
      // The extra millisecond puts the end after the start even if `slotMs` is 0.
      end: (slot + 1) * slotMs + 1,
      plan: part.family.plan(LEADER_KIND, request.nodes, random),
      until: { event: 'failover' },
      ...(needsStandIn && { standIn: id }),
    };
  });
  return { faults, endMs: slotCount * slotMs };
}

export function hasFirstAttacks(faults: readonly ScheduledFault[]): boolean {
  return faults.some(({ until, plan }) => until !== undefined && plan.kind === LEADER_KIND);
}
