/**
 * Makes the runs of shrinking (tries.ts) for a real application. One run is a *try*. Tries share one running
 * application, whose data is restored after each try (evaluate/snapshot.ts).
 *
 * What the instances keep in memory, such as a cache, is not restored, and can hide a failure or cause one. So sharing
 * ends for good at any of these signs:
 *
 * - The data cannot be restored.
 * - The first try that changes data has another effect when it is repeated after the restore.
 * - Several tries have failed on the shared application, but not when they were repeated after a fresh start.
 */
import { type Json, canonical } from '../../../base/json.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { KeptCluster } from '../../evaluate/kept-cluster.ts';
import { canRestoreApplication, hasLeftClusterHealthy } from '../../evaluate/sharing-rules.ts';
import type { Trier, Try } from './try-runner.ts';
import type { TryStore } from './try-store.ts';

/** After this many failures on a shared application that a fresh start did not repeat, sharing only wastes tries. */
const UNCONFIRMED_FAILURES_MAX = 2;

interface RestoredTry {
  readonly tried: Try;
  /**
   * The tables of the changed rows and the counts of the operations' outcomes, as text that is equal for equal runs.
   * Undefined if the run changed no data, or if the data was not restored.
   */
  readonly effect: string | undefined;
}

export class ApplicationTrier implements Trier {
  readonly #store: TryStore;
  readonly #kept: KeptCluster;
  #mayShare = true;
  /** Whether a try has been repeated after a restore, to compare the effects. */
  #isRestoreTested = false;
  /** The scenario of the latest try, if that try failed on a shared application. A fresh start should confirm it. */
  #awaitingConfirmation: Scenario | undefined;
  #unconfirmedFailures = 0;

  constructor(store: TryStore, kept: KeptCluster) {
    this.#store = store;
    this.#kept = kept;
  }

  attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    const wantsShared = this.#mayShare && !needsFresh;
    return wantsShared && canRestoreApplication(this.#store.testbed.target, scenario)
      ? this.#tryShared(scenario)
      : this.#tryFresh(scenario);
  }

  async #tryFresh(scenario: Scenario): Promise<Try> {
    await this.#kept.release();
    const { tried } = await this.#store.run(scenario);
    if (scenario === this.#awaitingConfirmation && tried.outcome.valid !== false) this.#unconfirmedFailures++;
    if (this.#unconfirmedFailures >= UNCONFIRMED_FAILURES_MAX) this.#mayShare = false;
    this.#awaitingConfirmation = undefined;
    return tried;
  }

  async #tryShared(scenario: Scenario): Promise<Try> {
    const first = await this.#runAndRestore(scenario);
    if (this.#isRestoreTested || first.effect === undefined) return first.tried;
    const repetition = await this.#runAndRestore(scenario);
    // A repetition that fails is what shrinking looks for. It has no effect to compare, so a later try is tested.
    if (repetition.tried.outcome.valid === false) return repetition.tried;
    this.#isRestoreTested = true;
    if (repetition.effect !== first.effect) this.#mayShare = false;
    return first.tried;
  }

  /** Runs on the shared application, and then restores it. If that is not possible, the application is stopped. */
  async #runAndRestore(scenario: Scenario): Promise<RestoredTry> {
    const run = await this.#store.run(scenario, this.#kept.runtime);
    // The log of changes adds triggers to the database, so even the first run on a shared application is not fresh.
    const tried = { ...run.tried, isFresh: false };
    const { valid, counts } = run.record.results;
    this.#awaitingConfirmation = valid === false ? scenario : undefined;
    if (valid === false || !hasLeftClusterHealthy(run.record)) {
      await this.#kept.releaseQuietly();
      return { tried, effect: undefined };
    }
    const changedTables = await this.#kept.restore();
    if (changedTables === undefined) {
      this.#mayShare = false;
      await this.#kept.releaseQuietly();
      return { tried, effect: undefined };
    }
    // The counts are plain data. They need the cast only because an interface is never assignable to `Json`.
    const effect =
      changedTables.length > 0 ? canonical([changedTables, counts] as unknown as Json) : undefined;
    return { tried, effect };
  }
}
