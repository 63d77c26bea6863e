/**
 * Runs the scenarios that real.ts proposes while it shrinks a failure on real clusters. One run is a *try*.
 *
 * Starting a cluster often takes longer than a try, so tries share a cluster where that is possible. What earlier tries
 * leave behind could cause a failure or hide it. So each try says whether its cluster was *fresh*, and the caller can
 * ask for a fresh cluster. Servers and applications share in different ways, and each have their own class
 * (server-trier.ts and application-trier.ts). This class owns the cluster and the files, and turns a failure of the
 * harness into an outcome.
 */
import { HarnessError, messageOf } from '../../../base/errors.ts';
import type { Runtime } from '../../../cluster/cluster.ts';
import { findKind } from '../../../run/kind.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { Testbed } from '../../../run/testbed.ts';
import type { Outcome } from '../../evaluate/evaluate.ts';
import { KeptCluster } from '../../evaluate/kept-cluster.ts';
import { HARNESS_FAILURE_OUTCOME } from '../../explore.ts';
import { ApplicationTrier } from './application-trier.ts';
import { ServerTrier } from './server-trier.ts';
import type { Trier, Try } from './try-runner.ts';
import { TryStore } from './try-store.ts';

export class ClusterTrier implements Trier {
  readonly #store: TryStore;
  readonly #kept: KeptCluster;
  readonly #trier: Trier;

  constructor(testbed: Testbed, runtime: Runtime, signal: AbortSignal) {
    this.#store = new TryStore(testbed, runtime, signal);
    this.#kept = new KeptCluster(runtime, this.#store.directory);
    this.#trier =
      findKind(testbed.target, runtime).name === 'application'
        ? new ApplicationTrier(this.#store, this.#kept)
        : new ServerTrier(this.#store, this.#kept, signal);
  }

  async attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    try {
      return await this.#trier.attempt(scenario, needsFresh);
    } catch (error) {
      await this.#kept.releaseQuietly();
      if (!(error instanceof HarnessError)) throw error;
      // Prefer the cause, because the error that wraps it names a directory that is about to be removed.
      const reason = messageOf(error.cause instanceof HarnessError ? error.cause : error);
      return { outcome: { ...HARNESS_FAILURE_OUTCOME, unknown: reason }, guesses: [], isFresh: true };
    }
  }

  /** Copies the directory of the try that failed with this outcome. Returns false if there is no such try. */
  copyFailedRun(outcome: Outcome, destination: string): boolean {
    return this.#store.copyFailedRun(outcome, destination);
  }

  /** Stops the shared cluster, and removes the directories of all tries. */
  async close(): Promise<void> {
    await this.#kept.release().finally(() => this.#store.removeAll());
  }
}
