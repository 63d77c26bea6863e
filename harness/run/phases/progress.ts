/**
 * The progress phase, which tests liveness after safety. Once all faults are healed, the largest minority is taken away
 * for good. The majority that is left, whole and connected, must complete operations within a time limit.
 *
 * The workload says which operations prove progress (`Workload.progressGenerator`). A read that any node may serve
 * proves nothing, and some operations, such as a compare-and-set, may rightly fail for ever. The clients' usual
 * operations pause during the phase, since a failure that takes hundreds of operations to show is hard to read.
 *
 * This file picks the phase from the seed. drive/phases.ts performs it, and history/progress.ts defines how it is
 * recorded.
 */
import type { Cluster } from '../../cluster/cluster.ts';
import type { FaultFamily, FaultPlan } from '../../cluster/fault.ts';
import type { Generator } from '../../generator/generator.ts';
import { PROGRESS, type ProgressStart } from '../../history/progress.ts';
import { isJsonObject, type Json } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom } from '../../base/random.ts';
import { countMinority, drawTaker, keepsToLast, listTakers, planRemoval } from './removal.ts';
import type { TestPlan } from '../../store/results.ts';
import type { ScheduledFault } from '../faults/schedule.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import { createGenerator } from '../operations.ts';

const STATUS_TIMEOUT_MS = 500;

export interface ProgressRequest {
  readonly plan: TestPlan;
  readonly target: Target;
  readonly workload: Workload;
  readonly schedule: readonly ScheduledFault[];
  /** All families of faults that the runtime supports. One of them removes the minority. */
  readonly families?: readonly FaultFamily[];
}

export interface ProgressPlan {
  readonly start: ProgressStart;
  /** The fault that removes the minority. */
  readonly fault: FaultPlan;
  readonly generator: Generator;
}

/** Whether this target claims progress, and the workload can prove it. */
export function canProveProgress(target: Target, workload: Workload): boolean {
  const claimed = target.claims.some(({ checker }) => checker === PROGRESS);
  return claimed && workload.progressGenerator !== undefined;
}

/** The phase that the plan asks for; undefined when it asks for none, or the target does not claim progress. */
export function planProgress(request: ProgressRequest): ProgressPlan | undefined {
  const { plan, target, workload, schedule, families = [] } = request;
  const { nodes, concurrency, progressLimitMs: limitMs = 0 } = plan;
  if (limitMs === 0 || !canProveProgress(target, workload)) return undefined;
  const generator = createGenerator(workload, 'progressGenerator', { concurrency });
  if (generator === undefined) return undefined;
  const random = createRandom(plan.seed).fork('progress');
  const taker = drawTaker(listTakers(families, target), random);
  const minority = taker === undefined ? 0 : countMinority(target, nodes.length);
  const taken = new Set(
    (schedule.some(keepsToLast) ? nodes.toReversed() : random.shuffle(nodes)).slice(0, minority),
  );
  const away = nodes.filter((node) => taken.has(node));
  const alone = nodes.filter((node) => !taken.has(node));
  return {
    start: { alone, away, kind: away.length === 0 ? null : (taker?.name ?? null), limitMs },
    fault: planRemoval(taker?.name ?? 'none', away, alone),
    generator,
  };
}

/** Each node's status as the history records it; null for a node that does not answer. */
export async function fetchStatuses(
  cluster: Cluster,
  { unrecorded = [] }: Target,
): Promise<Record<NodeId, Json>> {
  const replies = await Promise.all(
    cluster.nodes.map((node) => cluster.call(node, '_/status', {}, STATUS_TIMEOUT_MS)),
  );
  return Object.fromEntries(
    cluster.nodes.map((node, index) => {
      const reply = replies[index];
      return [node, reply.kind === 'answer' ? without(unrecorded, reply.body) : null];
    }),
  );
}

/** Leaves these fields out at any depth, because a status can contain those of several replicas. */
function without(fields: readonly string[], value: Json): Json {
  if (Array.isArray(value)) return value.map((item: Json) => without(fields, item));
  if (!isJsonObject(value)) return value;
  const kept = Object.entries(value).filter(([field]) => !fields.includes(field));
  return Object.fromEntries(kept.map(([field, inner]) => [field, without(fields, inner)]));
}
