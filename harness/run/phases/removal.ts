/**
 * Takes a minority of a healthy cluster away, so that the other nodes must do without it. The progress phase and the
 * audit do that after the schedule. Their faults have a family of their own, which sets their records apart.
 */
import type { Fault, FaultFamily, FaultPlan } from '../../cluster/fault.ts';
import { isJsonObject } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import { PROGRESS } from '../../history/progress.ts';
import type { NodeId } from '../../node/program.ts';
import { isClaimed } from '../checks/claims.ts';
import type { Target } from '../target/target.ts';
import type { NemesisFamily } from '../faults/nemesis.ts';
import type { ScheduledFault } from '../faults/schedule.ts';

type Removal = { readonly away: readonly NodeId[]; readonly alone: readonly NodeId[] };

/** @param taker the name of the family that takes the nodes away */
export function planRemoval(taker: string, away: readonly NodeId[], alone: readonly NodeId[]): FaultPlan {
  return { family: PROGRESS, kind: taker, parameters: { away, alone } satisfies Removal };
}

export function createRemovalFamily(takers: readonly FaultFamily[]): NemesisFamily {
  return {
    name: PROGRESS,
    async aim({ kind, parameters }, ledger): Promise<Fault | string> {
      const { away, alone } = parameters as Removal;
      const taker = takers.find(({ name }) => name === kind);
      const plan = taker?.takeAway?.(away, alone);
      if (taker === undefined || plan === undefined || away.length === 0)
        return 'there is no minority to take away';
      const fault = await taker.aim(plan, ledger);
      if (typeof fault === 'string') return fault;
      // Drop the minority's `state`. A report would show it instead of which nodes were left alone.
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

/** The families that can take nodes away. All claims must hold under them, so that a removal excuses nothing. */
export function listTakers(families: readonly FaultFamily[], { claims, system }: Target): FaultFamily[] {
  return families.filter((family) => {
    // Kubernetes replaces a deleted pod at once, so a kill would not leave the majority alone.
    if (family.takeAway === undefined || (family.name === 'kill' && system?.kind === 'kubernetes'))
      return false;
    return claims.every((claim) => isClaimed(claim, [family.name]));
  });
}

/**
 * Picks the family that removes the minority, by rendezvous hashing: each family gets its own random number, and the
 * highest wins. So adding a family changes only the runs in which it wins.
 */
export function drawTaker(takers: readonly FaultFamily[], random: Random): FaultFamily | undefined {
  const drawn = takers.map((family) => ({ family, draw: random.fork(family.name).next() }));
  return drawn.sort((a, b) => b.draw - a.draw)[0]?.family;
}

/** The number of nodes that the target can lose from a cluster of this size. */
export function countMinority({ mayMiss }: Target, nodes: number): number {
  return mayMiss?.(nodes) ?? Math.ceil(nodes / 2) - 1;
}

/** Whether the fault has the node spec `same-one` or `same-minority`. A removal must then spare the other nodes too. */
export function keepsToLast({ plan: { kind, parameters } }: ScheduledFault): boolean {
  const aim = (isJsonObject(parameters) ? parameters['aim'] : undefined) ?? kind;
  return aim === 'same-one' || aim === 'same-minority';
}
