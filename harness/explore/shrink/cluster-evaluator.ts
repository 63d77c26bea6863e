/**
 * Makes the runs of shrinking on real clusters, in a temporary directory and without reports. Only the directories of
 * runs that fail are kept, because the report will show the run with which shrinking ends.
 *
 * Starting a cluster often takes longer than a run, so runs share a cluster (evaluate/kept-cluster.ts). On a server,
 * each gets a new prefix for its keys. An application has its data restored after each, but not what its instances keep
 * in memory. Node programs never share a cluster. Sharing ends permanently in each of these cases:
 *
 * - Nothing succeeds on a used server, which probably refuses the keys with their longer prefix.
 * - An application's data cannot be restored.
 * - The first run that changes that data has another effect when it is repeated after the restore.
 * - Several runs have failed on the shared application, but not when they were repeated after a fresh start.
 */
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { oneAtATime } from '../../base/settle.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { type Kind, findKind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { writeRun } from '../../run/write-run.ts';
import { discardDisks } from '../../store/directory.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { KeptCluster } from '../evaluate/kept-cluster.ts';
import {
  canRestoreApplication,
  canShareServer,
  hasLeftClusterHealthy,
  hasOnlyKeyedOperations,
} from '../evaluate/sharing-rules.ts';
import { HARNESS_FAILURE_OUTCOME } from '../explore.ts';
import { readOutcome } from './read-run.ts';
import type { TryEvaluator, TryOptions, TryOutcome } from './runner.ts';

/** After this many failures on a shared application that a fresh start did not repeat, sharing only wastes runs. */
const UNCONFIRMED_FAILURES_MAX = 2;

export class ClusterEvaluator implements TryEvaluator {
  readonly width = 1;

  readonly #directory = mkdtempSync(join(tmpdir(), 'splitbrain-shrink-'));
  readonly #testbed: Testbed;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #kind: Kind['name'];
  readonly #kept: KeptCluster;
  /** Makes `close` wait for the current run. After an interruption, that run still needs the cluster to heal faults. */
  readonly #enqueue = oneAtATime();
  #failedCount = 0;
  #mayShare = true;
  #isRestoreTested = false;
  /** The latest scenario that has failed on a shared application, until a fresh start has repeated it. */
  #awaitingConfirmation: Scenario | undefined;
  #unconfirmedFailures = 0;

  constructor(testbed: Testbed, runtime: Runtime, signal: AbortSignal) {
    this.#testbed = testbed;
    this.#runtime = runtime;
    this.#signal = signal;
    this.#kind = findKind(testbed.target, runtime).name;
    this.#kept = new KeptCluster(runtime, this.#directory);
  }

  /** A run that the harness could not make has `harnessFailed`. Rejects with a UsageError if the target looks wrong. */
  evaluate(scenario: Scenario, { needsFreshCluster = false }: TryOptions = {}): Promise<TryOutcome> {
    return this.#enqueue(async () => {
      try {
        return await this.#runOnSuitableCluster(scenario, needsFreshCluster);
      } catch (error) {
        await this.#kept.releaseQuietly();
        if (!(error instanceof HarnessError)) throw error;
        // Prefer the cause, because the error that wraps it names a directory that is about to be removed.
        const reason = messageOf(error.cause instanceof HarnessError ? error.cause : error);
        return { ...HARNESS_FAILURE_OUTCOME, unknown: reason };
      }
    });
  }

  close(): Promise<void> {
    const removeRuns = (): void => rmSync(this.#directory, { recursive: true, force: true });
    return this.#enqueue(() => this.#kept.release().finally(removeRuns));
  }

  #runOnSuitableCluster(scenario: Scenario, needsFresh: boolean): Promise<TryOutcome> {
    const { target } = this.#testbed;
    const isApplication = this.#kind === 'application';
    if (this.#mayShare && isApplication && !needsFresh && canRestoreApplication(target, scenario))
      return this.#runOnSharedApplication(scenario);
    if (this.#mayShare && !isApplication && canShareServer(target, scenario.variant))
      return this.#runOnSharedServer(scenario, needsFresh);
    return this.#runAlone(scenario);
  }

  async #runAlone(scenario: Scenario): Promise<TryOutcome> {
    await this.#kept.release();
    const { outcome } = await this.#run(scenario, this.#runtime);
    const failedOnlyWhenShared = scenario === this.#awaitingConfirmation && outcome.valid !== false;
    if (failedOnlyWhenShared) this.#unconfirmedFailures++;
    if (this.#unconfirmedFailures >= UNCONFIRMED_FAILURES_MAX) this.#mayShare = false;
    this.#awaitingConfirmation = undefined;
    return outcome;
  }

  async #runOnSharedServer(scenario: Scenario, needsFresh: boolean): Promise<TryOutcome> {
    if (needsFresh) await this.#kept.release();
    const { outcome, record } = await this.#run(scenario, this.#kept.runtime);
    const isShared = this.#kept.runs > 1;
    if (!hasLeftClusterHealthy(record) || !hasOnlyKeyedOperations(record)) await this.#kept.releaseQuietly();
    const counts = Object.values(record.results.counts);
    const refusesPrefix = isShared && counts.length > 0 && counts.every(({ ok }) => ok === 0);
    if (!refusesPrefix || this.#signal.aborted) return { ...outcome, isShared };
    this.#mayShare = false;
    return this.#runAlone(scenario);
  }

  /** The first run that changes data is made twice, to test that restoring the data is enough to repeat a run. */
  async #runOnSharedApplication(scenario: Scenario): Promise<TryOutcome> {
    const first = await this.#runAndRestore(scenario);
    if (this.#isRestoreTested || first.effect === undefined) return first.outcome;
    const repetition = await this.#runAndRestore(scenario);
    // A failure is what shrinking looks for. The failed run has no effect to compare, so a later run makes the test.
    if (repetition.outcome.valid === false) return repetition.outcome;
    this.#isRestoreTested = true;
    if (!isDeepStrictEqual(repetition.effect, first.effect)) this.#mayShare = false;
    return first.outcome;
  }

  /** `effect` is equal for equal runs. It is absent if the run changed no data, or if the data was not restored. */
  async #runAndRestore(scenario: Scenario): Promise<{ outcome: TryOutcome; effect?: object }> {
    const { record, ...run } = await this.#run(scenario, this.#kept.runtime);
    // Restoring needs triggers in the database, so even the first run on a shared application is not a fresh run.
    const outcome = { ...run.outcome, isShared: true };
    this.#awaitingConfirmation = outcome.valid === false ? scenario : undefined;
    const isRestorable = outcome.valid !== false && hasLeftClusterHealthy(record);
    const changedRows = isRestorable ? await this.#kept.restore() : undefined;
    if (changedRows === undefined) {
      if (isRestorable) this.#mayShare = false;
      await this.#kept.releaseQuietly();
      return { outcome };
    }
    if (changedRows.length === 0) return { outcome };
    return { outcome, effect: { changedRows, counts: record.results.counts } };
  }

  async #run(scenario: Scenario, runtime: Runtime): Promise<{ outcome: TryOutcome; record: RunRecord }> {
    const store = join(this.#directory, 'store');
    try {
      const options = { store, runtime, reporters: [], signal: this.#signal };
      const run = await writeRun(scenario, this.#testbed, options);
      const outcome = await readOutcome(run, this.#kind);
      if (outcome.valid !== false) return { outcome, record: run.record };
      const directory = join(this.#directory, `failed-${this.#failedCount++}`);
      discardDisks(run.directory, scenario.nodes);
      renameSync(run.directory, directory);
      return { outcome: { ...outcome, directory }, record: run.record };
    } finally {
      rmSync(store, { recursive: true, force: true });
    }
  }
}
