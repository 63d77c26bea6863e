/**
 * Finds the faults that shrinking has added to a failing run. Shrinking mostly removes faults, but it also adds a delay
 * that widens a race, and tries other kinds of a fault family. The original run failed without those faults, so no
 * report may call them the cause of the failure.
 */
import { isJsonObject } from '../../base/json.ts';
import { type FaultPlan, plannedAim } from '../../cluster/fault.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';

/**
 * The families whose kinds do different things although they have no `aim` parameter. In other families without that
 * parameter, the kind only chooses the nodes: `kill:one` is a simpler form of `kill:leader`.
 */
const FAMILIES_WITH_DISTINCT_KINDS = ['hunt', 'scenario', 'membership'];

/** Returns the faults of a shrunk run that are not simpler forms of any original fault, each as `family:kind`. */
export function listAddedFaults(
  shrunk: readonly ScheduledFault[],
  original: readonly ScheduledFault[],
): string[] {
  const isOriginal = (plan: FaultPlan): boolean => original.some((fault) => isSimplerForm(plan, fault.plan));
  const added = shrunk.filter(({ plan }) => !isOriginal(plan));
  return [...new Set(added.map(({ plan }) => `${plan.family}:${plan.kind}`))];
}

function isSimplerForm(shrunk: FaultPlan, original: FaultPlan): boolean {
  if (shrunk.family !== original.family) return false;
  const kindMatters =
    plannedAim(shrunk) !== undefined || FAMILIES_WITH_DISTINCT_KINDS.includes(shrunk.family);
  if (kindMatters && shrunk.kind !== original.kind) return false;
  return !isStrongerDelay(shrunk, original);
}

/**
 * Whether the shrunk fault delays for longer than the original, or delays a larger share of the statements. Most runs
 * of an application have delays of their own, which shrinking only makes milder. So a stronger delay was added.
 */
function isStrongerDelay(shrunk: FaultPlan, original: FaultPlan): boolean {
  const hasGrown = (name: 'delayMs' | 'share'): boolean => {
    const after = readParameter(shrunk, name);
    const before = readParameter(original, name);
    return after !== undefined && before !== undefined && after > before;
  };
  const isDelay = (readParameter(shrunk, 'delayMs') ?? 0) > 0;
  return isDelay && (hasGrown('delayMs') || hasGrown('share'));
}

function readParameter({ parameters }: FaultPlan, name: 'delayMs' | 'share'): number | undefined {
  const value = isJsonObject(parameters) ? parameters[name] : undefined;
  return typeof value === 'number' ? value : undefined;
}
