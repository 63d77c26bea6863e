/**
 * Decides what the runs of a search must show together before the search can pass. A run that tests nothing does not
 * fail either, so the absence of failures is not enough. A *requirement* is a string such as `workload kv`, and
 * run/checks/requirements.ts tells which requirements a run has met.
 */
import {
  FAILOVER,
  type Requirement,
  listRequiredFaults,
  underFaultRequirement,
} from '../../run/checks/requirements.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { hasFirstAttacks } from './attacks.ts';
import { type SearchSpace, type Strategy, listParts } from './strategy.ts';

/**
 * @param nemesis the value of `--nemesis`, or undefined if the search uses its default faults
 * @param faultlessWorkloads the workloads whose claims hold only without faults
 * @param couldHaveFaults also true if the claims have ruled out every fault, because such a search must not pass
 */
export function listRequirements(
  space: SearchSpace,
  strategy: Strategy,
  nemesis: string | undefined,
  faultlessWorkloads: readonly string[] = [],
  couldHaveFaults = listParts(space).length > 0,
): readonly Requirement[] {
  const needsFaults = couldHaveFaults && faultlessWorkloads.length < space.workloads.length;
  const faults = needsFaults ? listRequiredFaults(nemesis) : [];

  const requireWorkload = (name: string): Requirement => {
    const needsFault = faults.length > 0 && !faultlessWorkloads.includes(name);
    return needsFault ? underFaultRequirement(`workload ${name}`) : `workload ${name}`;
  };
  const workloads = strategy.hasFewRuns ? space.workloads.map(requireWorkload) : [];

  // A user who chooses the faults asks for a failover only if the system is known to have a leader.
  const expectsFailover = nemesis === undefined || space.attacks?.namesLeader === true;
  const requirements = [
    ...new Set([...faults, ...listLongFaults(space)]),
    ...(expectsFailover ? [FAILOVER] : []),
    ...workloads,
  ];
  return dropUnplannedAttack(requirements, (index) => strategy.draw(String(index + 1)), strategy.cycleLength);
}

/** Brief faults say nothing about devices that come back after a long time. So devices need each type of long fault. */
function listLongFaults({ hasDevices, parts }: SearchSpace): Requirement[] {
  if (hasDevices !== true) return [];
  const longParts = parts.filter(({ family }) => family.lastsMs !== undefined);
  return longParts.flatMap(({ family }) => listRequiredFaults(family.name));
}

/** Drops `FAILOVER` if no run attacks the leader, as may happen when the user names the seeds. */
export function dropUnplannedAttack(
  requirements: readonly Requirement[],
  draw: (runIndex: number) => Pick<Scenario, 'faults' | 'steps'>,
  runCount: number,
): readonly Requirement[] {
  if (!requirements.includes(FAILOVER)) return requirements;
  for (let index = 0; index < runCount; index++) if (attacksLeader(draw(index))) return requirements;
  return requirements.filter((requirement) => requirement !== FAILOVER);
}

function attacksLeader({ faults, steps }: Pick<Scenario, 'faults' | 'steps'>): boolean {
  // A run in steps on real nodes (draw-steps.ts) is the only sort of run that has `stepsMin`. It holds each fault
  // until a failover, unless the fault is marked to keep its planned length.
  const hasRealSteps = steps?.stepsMin !== undefined;
  return hasRealSteps ? faults.some(({ keepsLength }) => !keepsLength) : hasFirstAttacks(faults);
}
