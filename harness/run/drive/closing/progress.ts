/**
 * Tests liveness: after all faults are healed, the largest minority that the system can lose is removed, and the other
 * nodes must complete the workload's `progressGenerator` within a time limit. The clients' usual operations pause
 * meanwhile, because a failure among hundreds of operations is hard to read.
 */
import { type Json, isJsonObject } from '../../../base/json.ts';
import { createRandom } from '../../../base/random.ts';
import { timeLimit } from '../../../generator/index.ts';
import type { ProgressStart } from '../../../history/progress.ts';
import type { NodeId } from '../../../node/program.ts';
import {
  countMinority,
  listRemovalFamilies,
  pickRemovalFamily,
  planRemoval,
  sparesSameNodes,
} from './removal.ts';
import { createGenerator } from '../../operations.ts';
import type { LiveRun } from '../live-run.ts';
import { type Removal, heal, whileRemoved } from './heal.ts';
import { canProveProgress } from './plan.ts';

/** How long a node may take to report its status. A removed node may never respond, so the wait is short. */
const STATUS_TIMEOUT_MS = 500;

export async function testProgress(run: LiveRun): Promise<void> {
  const { plan, target, workload, schedule, families = [], observer } = run.request;
  const { nodes, concurrency, progressLimitMs: limitMs = 0 } = plan;
  // Progress is claimed only for a majority of a healthy cluster, which is picked from the original nodes.
  const isWhole = run.isHealthy && run.problems.length === 0 && run.hasOriginalMembers;
  if (limitMs === 0 || !isWhole || !canProveProgress(target, workload)) return;
  const generator = createGenerator(workload, 'progressGenerator', { concurrency });
  if (generator === undefined) return;

  const random = createRandom(plan.seed).fork('progress');
  const family = pickRemovalFamily(listRemovalFamilies(families, target), random);
  // If the schedule's faults always hit the last nodes, the removal hits those nodes too.
  const candidates = schedule.some(sparesSameNodes) ? nodes.toReversed() : random.shuffle(nodes);
  // If no fault type can take nodes away, all nodes stay, and the nemesis skips the fault.
  const taken = candidates.slice(0, family === undefined ? 0 : countMinority(target, nodes.length));
  const away = nodes.filter((node) => taken.includes(node));
  const alone = nodes.filter((node) => !taken.includes(node));
  const start: ProgressStart = {
    alone,
    away,
    kind: away.length === 0 ? null : (family?.name ?? null),
    limitMs,
  };

  observer.phase(`checking that ${alone.join(' ')} make progress without the other nodes`, 'routine');
  const work = async ({ id, isConfirmed }: Removal): Promise<void> => {
    await run.interpret(timeLimit(limitMs, generator));
    if (run.clientsStopped.aborted) return;
    await run.faults.heal(id, {
      confirmed: away.length === 0 || isConfirmed,
      nodes: await fetchStatuses(run),
    });
  };
  await whileRemoved(run, planRemoval(family?.name ?? 'none', away, alone), work, start);
  await heal(run);
}

/** The checker quotes these statuses if the nodes made no progress. A node that does not respond has null. */
async function fetchStatuses({ cluster, request }: LiveRun): Promise<Record<NodeId, Json>> {
  const fetchStatus = async (node: NodeId): Promise<[NodeId, Json]> => {
    const reply = await cluster.call(node, '_/status', {}, STATUS_TIMEOUT_MS);
    return [node, reply.kind === 'answer' ? omitFields(request.target.unrecorded ?? [], reply.body) : null];
  };
  return Object.fromEntries(await Promise.all(cluster.nodes.map(fetchStatus)));
}

/** Omits these fields at any depth, because one status can contain the statuses of several replicas. */
function omitFields(fields: readonly string[], value: Json): Json {
  if (Array.isArray(value)) return value.map((item: Json) => omitFields(fields, item));
  if (!isJsonObject(value)) return value;
  const kept = Object.entries(value).filter(([field]) => !fields.includes(field));
  return Object.fromEntries(kept.map(([field, inner]) => [field, omitFields(fields, inner)]));
}
