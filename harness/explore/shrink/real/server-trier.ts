/**
 * Makes the runs of shrinking (tries.ts) for a real server or node program. One run is a *try*. The tries of a
 * server share a cluster, each with a new prefix for its keys (evaluate/kept-cluster.ts). A try is *fresh* if it is the
 * first on its cluster. Node programs never share a cluster.
 */
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { RunRecord } from '../../../store/reporter.ts';
import type { KeptCluster } from '../../evaluate/kept-cluster.ts';
import {
  canShareServer,
  hasLeftClusterHealthy,
  hasOnlyKeyedOperations,
} from '../../evaluate/sharing-rules.ts';
import type { Trier, Try } from './try-runner.ts';
import type { TryStore } from './try-store.ts';

export class ServerTrier implements Trier {
  readonly #store: TryStore;
  readonly #kept: KeptCluster;
  readonly #signal: AbortSignal;
  /** False once sharing a cluster has turned out not to work for this system. */
  #mayShare = true;

  constructor(store: TryStore, kept: KeptCluster, signal: AbortSignal) {
    this.#store = store;
    this.#kept = kept;
    this.#signal = signal;
  }

  async attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    const isShared = this.#mayShare && canShareServer(this.#store.testbed.target, scenario.variant);
    if (needsFresh || !isShared) await this.#kept.release();
    const { tried, record } = await this.#store.run(scenario, isShared ? this.#kept.runtime : undefined);
    const isFresh = this.#kept.runs <= 1;
    if (!hasLeftClusterHealthy(record) || !hasOnlyKeyedOperations(record)) await this.#kept.releaseQuietly();
    // If nothing succeeds on a used cluster, the system probably refuses the keys with their longer prefix.
    const refusesPrefix = !isFresh && hasOnlyFailedOperations(record);
    if (!refusesPrefix || this.#signal.aborted) return { ...tried, isFresh };
    this.#mayShare = false;
    return this.attempt(scenario, true);
  }
}

function hasOnlyFailedOperations({ results }: RunRecord): boolean {
  const counts = Object.values(results.counts);
  return counts.length > 0 && counts.every(({ ok }) => ok === 0);
}
