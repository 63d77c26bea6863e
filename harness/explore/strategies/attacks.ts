/**
 * Attacks on the leader. An attack is an ordinary cut, pause or kill that is held until another node has taken over
 * (run/faults/pace.ts), so claims, reports and shrinking treat it like any other fault. Tests and simulated searches
 * begin with one such attack. On real clusters, a search attacks in steps (draw-real-steps.ts).
 */
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import { FAILOVER, type Requirement } from '../../run/checks/requirements.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import type { Scenario } from '../../run/repro/scenario.ts';

const LEADER = 'leader';
/** Only a part with this kind may hit other nodes than the leader. The user may have named its kinds. */
const ANY_NODE = 'one';
/** The families that can take the leader away. A cut comes first, because its victim goes on serving. */
const FAMILIES = ['partition', 'pause', 'kill', 'power'];
const FIRST_ATTACK_MS = 400;

export interface AttackRequest {
  readonly parts: readonly NemesisPart[];
  readonly nodes: readonly NodeId[];
  /** Whether the target has a `leads` function. If not, an attack that finds no leader takes each node in turn. */
  readonly namesLeader?: boolean;
  readonly hasNoElections?: boolean | undefined;
}

export interface Attacks {
  readonly faults: ScheduledFault[];
  /** The planned time at which the last fault has ended, and the system has had a rest. */
  readonly endMs: number;
}

/** The parts with which the leader can be attacked. Empty if no other node could take over. */
export function listAttackParts({ parts, nodes, hasNoElections }: AttackRequest): NemesisPart[] {
  if (nodes.length < 2 || hasNoElections === true) return [];
  return FAMILIES.flatMap((name) =>
    parts.filter(({ family, kinds }) => family.name === name && kinds.includes(LEADER)),
  );
}

/** A user who names the seeds has chosen the faults. If those runs have no attack, a pass needs no attack. */
export function dropUnplannedAttack(
  requirements: readonly Requirement[],
  draw: (run: number) => Pick<Scenario, 'faults' | 'steps'>,
  runs: number,
): readonly Requirement[] {
  if (!requirements.includes(FAILOVER)) return requirements;
  for (let run = 0; run < runs; run++) if (attacksLeader(draw(run))) return requirements;
  return requirements.filter((requirement) => requirement !== FAILOVER);
}

/**
 * Whether the run can meet the requirement `FAILOVER`. Only steps on real nodes have `stepsMin`, and hold their faults.
 */
export function attacksLeader({ faults, steps }: Pick<Scenario, 'faults' | 'steps'>): boolean {
  return steps?.stepsMin === undefined
    ? hasFirstAttacks(faults)
    : faults.some(({ keepsLength }) => !keepsLength);
}

export function hasFirstAttacks(faults: readonly ScheduledFault[]): boolean {
  return faults.some(
    ({ until, plan }) => until !== undefined && until.unitMs === undefined && plan.kind === LEADER,
  );
}

/**
 * The attack that a pass needs (run/checks/requirements.ts). It is repeated for each node if the leader may stay
 * unknown. Empty if the leader cannot be attacked.
 */
export function planFirstAttacks(request: AttackRequest, limitMs: number, random: Random): Attacks {
  const part = listAttackParts(request).at(0);
  if (part === undefined) return { faults: [], endMs: 0 };
  const count = request.namesLeader === true ? 1 : request.nodes.length;
  const stepMs = Math.min(FIRST_ATTACK_MS, Math.floor(limitMs / (2 * count + 2)));
  const faults = Array.from({ length: count }, (_, id) => ({
    id,
    start: (2 * id + 1) * stepMs,
    end: (2 * id + 2) * stepMs + 1,
    ...planAttack(part, request, id, random),
  }));
  return { faults, endMs: (2 * count + 1) * stepMs };
}

/** @param turn the number of earlier attacks */
export function planAttack(
  { family, kinds }: NemesisPart,
  { nodes, namesLeader }: Omit<AttackRequest, 'parts'>,
  turn: number,
  random: Random,
): Pick<ScheduledFault, 'plan' | 'until' | 'standIn'> {
  const plan = family.plan(LEADER, nodes, random);
  return {
    plan,
    until: { event: 'failover' },
    ...(namesLeader !== true && kinds.includes(ANY_NODE) && { standIn: turn }),
  };
}

/** The first faults, and then those of the later ones that begin before `limitMs`. */
export function followWith(
  first: Attacks,
  later: readonly ScheduledFault[],
  limitMs: number,
): ScheduledFault[] {
  const moved = later
    .map((fault) => ({
      ...fault,
      start: fault.start + first.endMs,
      end: Math.min(limitMs, fault.end + first.endMs),
    }))
    .filter(({ start }) => start < limitMs);
  return [...first.faults, ...moved].map((fault, id) => ({ ...fault, id }));
}
