/**
 * Fetches the status of each node program at the end of the progress phase (progress.ts). drive/phases.ts records the
 * statuses in the history, so that the checker `progress` can describe the nodes if they made no progress.
 */
import { isJsonObject, type Json } from '../../base/json.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import type { Target } from '../target/target.ts';

/** How long a node may take to report its status. A removed node may never respond, so the wait is short. */
const STATUS_TIMEOUT_MS = 500;

/**
 * Returns each node's status, without the fields that the target marks as `unrecorded`. The status of a node that does
 * not respond is null.
 */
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
      return [node, reply.kind === 'answer' ? omitFields(unrecorded, reply.body) : null];
    }),
  );
}

/** Omits these fields at any depth, because one status can contain the statuses of several replicas. */
function omitFields(fields: readonly string[], value: Json): Json {
  if (Array.isArray(value)) return value.map((item: Json) => omitFields(fields, item));
  if (!isJsonObject(value)) return value;
  const kept = Object.entries(value).filter(([field]) => !fields.includes(field));
  return Object.fromEntries(kept.map(([field, inner]) => [field, omitFields(fields, inner)]));
}
