/** A simulated cluster without clients or faults, as one client sees it. Its spares run too. */
import { createRandom } from '../../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import type { ClientContext } from '../../../harness/client/client.ts';
import type { ClusterPlan } from '../../../harness/cluster/cluster.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';

export interface Simulated extends ClientContext, AsyncDisposable {
  readonly cluster: SimCluster;
}

export async function simulated(
  plan: Pick<ClusterPlan, 'nodes' | 'spares' | 'nodeModule' | 'options'>,
): Promise<Simulated> {
  const cluster = new SimCluster({
    runId: 'test',
    seed: '1',
    directory: '',
    progress: () => undefined,
    ...plan,
  });
  await cluster.start();
  for (const spare of cluster.spares) await cluster.restart(spare);
  return {
    cluster,
    process: 0,
    session: '0.0',
    node: cluster.nodes[0],
    nodes: [...cluster.nodes, ...cluster.spares],
    random: createRandom('client'),
    now: () => cluster.time.now() / NANOS_PER_MS,
    sleep: (ms) => cluster.time.sleep(ms),
    call: (...request) => cluster.call(...request),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}
