/**
 * Plans removals. An ordinary family, such as `partition` or `pause`, takes the nodes away. The removal wraps it in a
 * family of its own, `progress`, so that its record can be told from the faults of the schedule.
 */
import type { Fault, FaultFamily, FaultPlan } from '../../../cluster/fault.ts';
import { isJsonObject } from '../../../base/json.ts';
import type { Random } from '../../../base/random.ts';
import { PROGRESS } from '../../../history/progress.ts';
import type { NodeId } from '../../../node/program.ts';
import { isClaimed } from '../../checks/claims.ts';
import type { Target } from '../../target/target.ts';
import type { NemesisFamily } from '../../faults/nemesis.ts';
import type { ScheduledFault } from '../../script/schedule.ts';

/** The parameters of a removal: the nodes that are taken `away`, and the nodes that are left `alone` to serve. */
type Removal = { readonly away: readonly NodeId[]; readonly alone: readonly NodeId[] };

/** @param familyName the ordinary family that takes the nodes away; it becomes the kind of the plan */
export function planRemoval(
  familyName: string,
  away: readonly NodeId[],
  alone: readonly NodeId[],
): FaultPlan {
  return { family: PROGRESS, kind: familyName, parameters: { away, alone } satisfies Removal };
}

/** The family for plans from `planRemoval`, which delegates to one of these families. A string from `aim` skips it. */
export function createRemovalFamily(families: readonly FaultFamily[]): NemesisFamily {
  return {
    name: PROGRESS,
    async aim({ kind, parameters }, ledger): Promise<Fault | string> {
      // Only `planRemoval` creates plans of this family.
      const { away, alone } = parameters as Removal;
      const family = families.find(({ name }) => name === kind);
      const plan = family?.takeAway?.(away, alone);
      const canRemove = family !== undefined && plan !== undefined && away.length > 0;
      if (!canRemove) return 'there is no minority to take away';
      const fault = await family.aim(plan, ledger);
      if (typeof fault === 'string') return fault;
      // A report would show `state`, such as "killed", in place of the description, which names the remaining nodes.
      const { state: _state, ...effect } = fault.effect ?? {};
      return {
        description: `${alone.join(' ')} left alone, ${fault.description}`,
        nodes: away,
        ...(fault.effect && { effect }),
        inject: () => fault.inject(),
        confirm: () => fault.confirm(),
        heal: () => fault.heal(),
      };
    },
  };
}

/**
 * The families that can take nodes away. The target must make all its claims also under such a family's faults.
 * Otherwise the removal would excuse a violation that the run's own faults have caused.
 */
export function listRemovalFamilies(
  families: readonly FaultFamily[],
  { claims, system }: Target,
): FaultFamily[] {
  return families.filter((family) => {
    if (family.takeAway === undefined) return false;
    // Kubernetes replaces a deleted pod at once, so a kill would not keep the node away.
    if (family.name === 'kill' && system?.kind === 'kubernetes') return false;
    return claims.every((claim) => isClaimed(claim, [family.name]));
  });
}

/**
 * Picks the family that removes the minority, by rendezvous hashing: each family gets its own random number, and the
 * highest wins. So adding a family changes only the runs in which it wins.
 */
export function pickRemovalFamily(families: readonly FaultFamily[], random: Random): FaultFamily | undefined {
  const scored = families.map((family) => ({ family, score: random.fork(family.name).next() }));
  return scored.sort((a, b) => b.score - a.score)[0]?.family;
}

/** The number of nodes that the target can lose from a cluster of this size. By default, a majority must remain. */
export function countMinority({ mayMiss }: Target, nodeCount: number): number {
  return mayMiss?.(nodeCount) ?? Math.ceil(nodeCount / 2) - 1;
}

/**
 * Whether the fault is aimed at `same-one` or `same-minority`. Such faults always hit the last nodes of the cluster, so
 * that lasting damage never adds up to a majority. A removal must then spare the other nodes too.
 */
export function sparesSameNodes({ plan: { kind, parameters } }: ScheduledFault): boolean {
  const aim = (isJsonObject(parameters) ? parameters['aim'] : undefined) ?? kind;
  return aim === 'same-one' || aim === 'same-minority';
}
