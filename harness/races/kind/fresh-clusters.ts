/** Starts further copies of the application, with new databases, on which the search confirms its anomalies. */
import { HarnessError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { NotStarted, startUnlessAborted } from '../../cluster/not-started.ts';
import { assertHealthy } from '../../run/cluster-health.ts';
import type { StartedRun } from '../../run/test-request.ts';
import { abandonAfterInterrupt } from './interrupt.ts';

export class FreshClusters {
  readonly #run: StartedRun;
  /** For each cluster so far: a promise that settles when the cluster has stopped. */
  readonly #uses: Promise<unknown>[] = [];

  constructor(run: StartedRun) {
    this.#run = run;
  }

  use<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    const result = this.#runOnNewCluster(this.#uses.length + 1, work);
    this.#uses.push(result);
    return result;
  }

  /** Waits until all clusters have stopped. A search that was abandoned after Ctrl-C has not waited for that. */
  async awaitStopped(): Promise<void> {
    await Promise.allSettled(this.#uses);
  }

  async #runOnNewCluster<T>(clusterNumber: number, work: (cluster: Cluster) => Promise<T>): Promise<T> {
    const { runtime, clusterPlan, signal, log } = this.#run;
    const runId = `${clusterPlan.runId}-fresh${clusterNumber}`;
    // Without a directory, the cluster keeps no logs.
    const cluster = runtime.create({ ...clusterPlan, runId, directory: '', progress: () => undefined });
    try {
      await startUnlessAborted(cluster, signal).catch((error: unknown) => {
        throw error instanceof NotStarted ? explainFailedSecondStart(error) : error;
      });
      await assertHealthy(cluster);
      return await abandonAfterInterrupt(work(cluster), signal);
    } finally {
      await log.attempt('A fresh cluster could not be stopped', () => cluster.stop());
    }
  }
}

/** The target is not to blame, since the first cluster has started. A fresh cluster keeps no logs to point to. */
function explainFailedSecondStart(error: NotStarted): HarnessError {
  const { node, exit } = error.trouble.failure ?? {};
  const reason = exit?.message === undefined ? error.message : `${node} ended with ${exit.message}`;
  return new HarnessError(`a second cluster did not start beside the first: ${reason}`, { cause: error });
}
