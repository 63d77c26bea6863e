/**
 * Plans the *progress phase*, which tests liveness. Once all faults are healed, the largest minority that the system
 * can lose is taken away for the whole phase (removal.ts). The remaining majority is healthy and connected, and must
 * complete operations within a time limit.
 *
 * The workload says which operations prove progress (`Workload.progressGenerator`). A read that any node may serve
 * proves nothing, and some operations, such as a compare-and-set, may rightly fail forever. The clients' usual
 * operations pause during the phase, because a failure among hundreds of operations is hard to read.
 *
 * This file picks the minority and the fault from the seed. drive/phases.ts performs the phase, and history/progress.ts
 * defines how it is recorded.
 */
import type { FaultFamily, FaultPlan } from '../../cluster/fault.ts';
import type { Generator } from '../../generator/generator.ts';
import { PROGRESS, type ProgressStart } from '../../history/progress.ts';
import { createRandom } from '../../base/random.ts';
import {
  countMinority,
  pickRemovalFamily,
  sparesSameNodes,
  listRemovalFamilies,
  planRemoval,
} from './removal.ts';
import type { TestPlan } from '../../store/results.ts';
import type { ScheduledFault } from '../faults/schedule.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import { createGenerator } from '../operations.ts';

/** The description of a run from which the phase is planned. */
export interface ProgressRequest {
  readonly plan: TestPlan;
  readonly target: Target;
  readonly workload: Workload;
  readonly schedule: readonly ScheduledFault[];
  /** All fault types that the runtime supports. One of them removes the minority. */
  readonly families?: readonly FaultFamily[];
}

export interface ProgressPlan {
  /** The value of the history's entry that begins the phase: which nodes are removed, and how. */
  readonly start: ProgressStart;
  /** The fault that removes the minority. */
  readonly fault: FaultPlan;
  /** Yields the operations that must succeed. */
  readonly generator: Generator;
}

/** Whether this target claims progress, and the workload can prove it. */
export function canProveProgress(target: Target, workload: Workload): boolean {
  const claimed = target.claims.some(({ checker }) => checker === PROGRESS);
  return claimed && workload.progressGenerator !== undefined;
}

/** Plans the phase. Undefined if the plan has no time for it, or if the target or the workload cannot show progress. */
export function planProgress(request: ProgressRequest): ProgressPlan | undefined {
  const { plan, target, workload, schedule, families = [] } = request;
  const { nodes, concurrency, progressLimitMs: limitMs = 0 } = plan;
  if (limitMs === 0 || !canProveProgress(target, workload)) return undefined;
  const generator = createGenerator(workload, 'progressGenerator', { concurrency });
  if (generator === undefined) return undefined;
  const random = createRandom(plan.seed).fork('progress');
  const family = pickRemovalFamily(listRemovalFamilies(families, target), random);
  // If no fault type can take nodes away, the phase runs with all nodes, and the nemesis skips its fault.
  const minoritySize = family === undefined ? 0 : countMinority(target, nodes.length);
  // If the schedule's faults always hit the last nodes, the removal hits those nodes too.
  const candidates = schedule.some(sparesSameNodes) ? nodes.toReversed() : random.shuffle(nodes);
  const taken = new Set(candidates.slice(0, minoritySize));
  const away = nodes.filter((node) => taken.has(node));
  const alone = nodes.filter((node) => !taken.has(node));
  return {
    start: { alone, away, kind: away.length === 0 ? null : (family?.name ?? null), limitMs },
    fault: planRemoval(family?.name ?? 'none', away, alone),
    generator,
  };
}
