/**
 * Plans one fault for a run in *steps*, each of which is a fault, a wait until some node serves, and a few operations.
 * The steps of simulated runs (step-faults.ts) and of real runs (draw-real-steps.ts) know which fault they want,
 * such as "kill n2". But the user may have limited the search to some fault types and kinds. So a step *requests* its
 * fault, and gets it only if the search allows it.
 *
 * In the faults of steps, the cluster's first node is a placeholder. The run replaces it by the node that serves.
 */
import type { JsonObject } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { mergeParameters } from '../../run/script/schedule.ts';

/** When a fault of a step is healed. With neither field, the next step heals it. */
export interface FaultDuration {
  /** The fault is healed after this time, within its own step. With 0, a kill is an immediate restart. */
  readonly lastsMs?: number;
  /** The fault is healed after this many steps. */
  readonly lastsSteps?: number;
}

export interface StepFault extends FaultDuration {
  readonly plan: FaultPlan;
  /** True if the fault hits exactly the planned nodes, so that the first node is not a placeholder. */
  readonly keepsNodes?: boolean;
}

export interface PlanningContext {
  /** The search's fault types with their allowed kinds. */
  readonly parts: readonly NemesisPart[];
  /** All nodes. The first is the placeholder. */
  readonly nodes: readonly NodeId[];
  readonly random: Random;
}

/** For example, `{ family: 'kill', kind: 'one', exactKind: 'n2' }` kills n2 if the search allows `kill:one`. */
export interface FaultRequest {
  readonly family: string;
  /** The kind that the search must allow, such as `one`. */
  readonly kind: string;
  /** What the family plans in place of `kind`. It usually names the nodes, as in `n2` or `n1>n2/n1>n3`. */
  readonly exactKind?: string;
  /** Selects the nodes for a family that can be aimed, such as `all`. */
  readonly aim?: string;
  /** Parameters that replace those which the family picks at random. */
  readonly parameters?: JsonObject;
}

/** Returns the requested fault, or an empty list if the search does not allow its kind. */
export function planIfAllowed(
  { parts, nodes, random }: PlanningContext,
  request: FaultRequest,
  duration: FaultDuration = {},
): StepFault[] {
  const { kind, exactKind = kind, aim, parameters } = request;
  const part = parts.find(({ family, kinds }) => family.name === request.family && kinds.includes(kind));
  if (part === undefined) return [];
  const plan = part.family.plan(exactKind, nodes, random, aim);
  const merged = parameters === undefined ? plan.parameters : mergeParameters(plan.parameters, parameters);
  // The run replaces the placeholder only in the parameters. So if `exactKind` is a list of nodes, and not a kind that
  // the family declares, the plan gets the general kind.
  const isDeclaredKind = Object.hasOwn(part.family.kinds, exactKind);
  return [{ plan: { ...plan, kind: isDeclaredKind ? exactKind : kind, parameters: merged }, ...duration }];
}
