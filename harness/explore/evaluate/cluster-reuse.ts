/**
 * Decides which runs of a search on a real server get the cluster of the previous run (kept-cluster.ts), so that the
 * time goes to faults and not to starts. Each run on a reused cluster has a new prefix for its keys.
 *
 * A failure on a reused cluster is reported like any other, because a rerun would often miss it. So whatever could make
 * such a failure false is ruled out beforehand:
 *
 * - The earlier runs on the cluster must have passed, under faults that destroy no data and that every claim covers.
 * - The client must keep the keys of different runs apart. A short *key test* (key-test.ts) checks that once for each
 *   workload, after its first run. A workload whose test does not pass gets a fresh cluster for each run.
 *
 * A client that mixes keys up fails every key test. So a failure that does not repeat is a bug of the system.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { oneAtATime } from '../../base/settle.ts';
import { fromHere } from '../../base/shell.ts';
import { saveRun, withNote } from '../../store/save.ts';
import { removeSecretData } from '../../store/run-secrets.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { isClaimed } from '../../run/checks/claims.ts';
import type { RunObserver } from '../../run/drive/request.ts';
import { type NemesisPart, collectAbilities } from '../../run/script/nemesis-spec.ts';
import { listScheduledFamilies } from '../../run/script/schedule.ts';
import { findKind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { WrittenRun } from '../../run/write-run.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { KeptCluster } from './kept-cluster.ts';
import { type KeyTestResult, type PreviousRun, listFirstKeys, runKeyTest } from './key-test.ts';
import {
  ON_DEMAND_ABILITIES,
  SINGLE_USE_ABILITIES,
  canShareServer,
  hasLeftClusterHealthy,
  hasOnlyKeyedOperations,
} from './sharing-rules.ts';

/** A cluster is replaced after this many runs: data and logs pile up, and some bugs show only on a young cluster. */
const RUNS_PER_CLUSTER_MAX = 12;

interface ReuseRequest {
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  /** The directory of stored runs. The run of a key test is stored there only if it did not pass. */
  readonly store: string;
  readonly parts: readonly NemesisPart[];
  readonly observer: Pick<RunObserver, 'phase'>;
  readonly signal: AbortSignal;
}

export class ClusterReuse {
  /** A sentence for the user about each workload that cannot share a cluster, because its key test did not pass. */
  readonly notes: string[] = [];
  /** Describes a violation in a key test for which the system is to blame. If it is set, the search must not pass. */
  unknownReason: string | undefined;
  readonly #request: ReuseRequest;
  readonly #scratchDirectory = mkdtempSync(join(tmpdir(), 'splitbrain-search-'));
  readonly #kept: KeptCluster;
  readonly #keyTests = new Map<string, 'passed' | 'not-passed'>();
  /** Makes `close` wait for the current run. After an interruption, that run still needs the cluster to heal faults. */
  readonly #enqueue = oneAtATime();
  #previousRun: PreviousRun | undefined;

  constructor(request: ReuseRequest) {
    this.#request = request;
    const abilities = [...collectAbilities(request.parts).difference(new Set(ON_DEMAND_ABILITIES))];
    this.#kept = new KeptCluster(request.runtime, this.#scratchDirectory, abilities);
  }

  run(scenario: Scenario, perform: (runtime: Runtime) => Promise<WrittenRun>): Promise<WrittenRun> {
    return this.#enqueue(async () => {
      if (!this.#mayShare(scenario)) {
        await this.#release();
        return perform(this.#request.runtime);
      }
      await this.#runPendingKeyTest();
      // A workload that is not tested yet gets a fresh cluster. That cluster is then kept for the workload's key test.
      if (this.#keyTests.get(scenario.workload) !== 'passed') await this.#release();
      try {
        const run = await perform(this.#kept.runtime);
        await this.#keepOrRelease(scenario, run);
        return run;
      } catch (error) {
        await this.#release();
        throw error;
      }
    });
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#release();
      rmSync(this.#scratchDirectory, { recursive: true, force: true });
    });
  }

  #mayShare({ workload, variant, faults }: Scenario): boolean {
    const { testbed, runtime } = this.#request;
    const { target, families } = testbed;
    if (findKind(target, runtime).name !== 'server' || !canShareServer(target, variant)) return false;
    if (this.#keyTests.get(workload) === 'not-passed') return false;
    // A key test reads the old keys with the workload's final operations.
    if (findWorkload(target, workload).finalGenerator === undefined) return false;
    const parts = listScheduledFamilies(faults, families);
    const abilities = collectAbilities(parts);
    const changesMembers = parts.some(({ family }) => family.asks === 'membership');
    return !changesMembers && !SINGLE_USE_ABILITIES.some((ability) => abilities.has(ability));
  }

  async #keepOrRelease(scenario: Scenario, { directory, record }: WrittenRun): Promise<void> {
    const hasPassed = record.results.valid === true;
    if (!hasPassed) await this.#saveDisks({ directory, record });
    const mayKeep = hasPassed && this.#isSafeToReuse(scenario, record);
    if (mayKeep && this.#kept.runs < RUNS_PER_CLUSTER_MAX)
      this.#previousRun = { scenario, keys: listFirstKeys(record.history) };
    else await this.#release();
  }

  async #saveDisks({ directory, record }: WrittenRun): Promise<void> {
    const { observer } = this.#request;
    await this.#kept
      .saveDisks(directory)
      .catch((error: unknown) => observer.phase(`the nodes' data could not be saved: ${messageOf(error)}`));
    // Each removal of secret data is noted in the stored results, from which the reports are written again later.
    for (const note of removeSecretData(directory)) await saveRun(directory, withNote(record, note), []);
  }

  #isSafeToReuse(scenario: Scenario, record: RunRecord): boolean {
    // A fault can have effects during the next run, such as a failover. A claim that does not hold under that fault
    // must not be judged under those effects.
    const families = scenario.faults.map(({ plan }) => plan.family);
    const claimsCoverFaults = this.#request.testbed.target.claims.every((claim) =>
      isClaimed(claim, families, scenario.claims),
    );
    return claimsCoverFaults && hasLeftClusterHealthy(record) && hasOnlyKeyedOperations(record);
  }

  async #runPendingKeyTest(): Promise<void> {
    const previous = this.#previousRun;
    if (previous === undefined || this.#keyTests.has(previous.scenario.workload)) return;
    const { workload } = previous.scenario;
    const status = `checking that the workload ${workload} can use the cluster again, with new keys`;
    this.#request.observer.phase(status, 'routine');
    const { runtime } = this.#kept;
    const context = { ...this.#request, runtime, scratchDirectory: this.#scratchDirectory };
    const result = await runKeyTest(previous, context);
    this.#keyTests.set(workload, result.kind === 'passed' ? 'passed' : 'not-passed');
    if (result.kind === 'passed') return;

    // A faulty client fails the repetition too. A test that could not be run has no directory, and is not repeated.
    const repetition = result.directory === undefined ? undefined : await runKeyTest(previous, context);
    if (repetition?.kind !== 'passed') {
      this.notes.push(describeNoReuse(workload, result));
    } else if (result.kind === 'violation') {
      this.unknownReason ??= describeRareBug(workload, result);
    } else {
      // The first test lacked only a verdict, as after a stall.
      this.#keyTests.set(workload, 'passed');
    }
    await this.#release();
  }

  async #release(): Promise<void> {
    this.#previousRun = undefined;
    await this.#kept.releaseQuietly();
  }
}

type FailedKeyTest = Exclude<KeyTestResult, { kind: 'passed' }>;

function describeRareBug(workload: string, { summary, directory }: FailedKeyTest): string {
  return (
    `The system may have a rare bug${formatSeeDirectory(directory)}. A short run of the workload ${workload} failed ` +
    `on a used cluster without faults, and then passed with other keys. ${summary}`
  );
}

function describeNoReuse(workload: string, { summary, directory }: FailedKeyTest): string {
  return (
    `Each run of the workload ${workload} had a fresh cluster, because a short run with new keys on a used ` +
    `cluster did not pass${formatSeeDirectory(directory)}. The client may not use its whole \`key\`, or the ` +
    `system has a bug: ${summary}`
  );
}

/** This goes before the check's summary in a message, because the terminal shortens long lines. */
function formatSeeDirectory(directory: string | undefined): string {
  return directory === undefined ? '' : ` (see ${fromHere(directory)})`;
}
