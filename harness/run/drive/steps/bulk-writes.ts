/**
 * Some steps of a simulated run in steps (loop.ts) add *bulk writes*, to provoke work that a node does only rarely,
 * such as a compaction or a snapshot. The next fault can then hit the node in the middle of that work.
 *
 * The harness knows no storage engine, so it recognises rare work as *new activity*: something that a node does to a
 * file, and that the first few writes did not cause. The simulator reports such activity (`Cluster.record`).
 */
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Load } from './load.ts';

/** The first `baseline` writes show what the nodes normally do to their files. A series ends after `max` writes. */
const WRITES = { baseline: 5, max: 300 };
/** A series also ends after this time, so that a system with slow writes does not spend its whole run on one step. */
const LIMIT_MS = 10_000;

export class BulkWrites {
  readonly #cluster: Cluster;
  readonly #load: Load;
  /** Whether a series has reached `WRITES.max`. Later series are then skipped, because they would be wasted too. */
  #hasGivenUp = false;

  constructor(cluster: Cluster, load: Load) {
    this.#cluster = cluster;
    this.#load = load;
  }

  /** Writes at the serving node until some node shows new activity, and returns that node. Undefined if none does. */
  async provokeNewActivity(servingNode: NodeId): Promise<NodeId | undefined> {
    const { record, time } = this.#cluster;
    if (this.#hasGivenUp || this.#load.addData === undefined) return undefined;
    const deadlineNs = time.now() + LIMIT_MS * NANOS_PER_MS;
    const baseline = new Set<string>();
    let activeNode: NodeId | undefined;
    let writes = 0;
    record?.watch(({ node, what, file }) => {
      const activity = `${what} ${file}`;
      if (writes < WRITES.baseline) baseline.add(activity);
      else if (!baseline.has(activity)) activeNode ??= node;
    });
    const needsMoreWrites = (): boolean =>
      activeNode === undefined && time.now() < deadlineNs && writes < WRITES.max;
    while (needsMoreWrites() && (await this.#load.addData(servingNode))) writes++;
    record?.watch(undefined);
    this.#hasGivenUp = writes === WRITES.max;
    return activeNode;
  }
}
