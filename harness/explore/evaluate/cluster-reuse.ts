/**
 * Decides which runs of a search on a real server get the cluster of the previous run (kept-cluster.ts), so that the
 * time goes to faults and not to starts. Each run on a reused cluster has a new prefix for its keys.
 *
 * A failure on a reused cluster is reported like any other, because a rerun would often miss it. So whatever could make
 * such a failure false is ruled out beforehand:
 *
 * - The earlier runs on the cluster must have passed, under faults that destroy no data and that every claim covers.
 * - The client must keep the keys of different runs apart. A *key test* checks that once for each workload. It is a
 *   short run without faults that reads an earlier run's keys, under a new prefix, before it writes anything. If the
 *   client ignores the prefix, the reads return old data, and the checkers reject them.
 *
 * A client that mixes keys up fails every key test. So if a key test fails and its repetition passes, the system is to
 * blame.
 */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { type Json, canonical } from '../../base/json.ts';
import { oneAtATime } from '../../base/settle.ts';
import { fromHere } from '../../base/shell.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { phases, timeLimit } from '../../generator/index.ts';
import { type History, isClient } from '../../history/operation.ts';
import { isClaimed } from '../../run/checks/claims.ts';
import type { RunObserver } from '../../run/drive/request.ts';
import { type NemesisPart, collectAbilities } from '../../run/faults/nemesis-spec.ts';
import { listScheduledFamilies } from '../../run/faults/schedule.ts';
import { findKind } from '../../run/kind.ts';
import { createGenerator } from '../../run/operations.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import type { Workload } from '../../run/target/workload.ts';
import type { Testbed } from '../../run/testbed.ts';
import { type WrittenRun, writeRun } from '../../run/write-run.ts';
import { markKnown } from './evaluate.ts';
import {
  KeptCluster,
  SINGLE_USE_ABILITIES,
  ON_DEMAND_ABILITIES,
  canShareServer,
  hasLeftClusterHealthy,
  hasOnlyKeyedOperations,
} from './kept-cluster.ts';
import { summarizeRecord } from './real-evaluator.ts';

/** A cluster is replaced after this many runs: data and logs pile up, and some bugs show only on a young cluster. */
const RUNS_PER_CLUSTER_MAX = 12;
const KEY_TEST = {
  /** The number of the earlier run's keys that the test reads. */
  keys: 4,
  /** How long the workload runs after these reads. */
  loadMs: 700,
  /** This limit only ends a test that hangs. */
  timeLimitMs: 20_000,
};

interface ReuseRequest {
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  /** The directory of stored runs. The run of a key test is stored there only if it did not pass. */
  readonly store: string;
  /** The faults that any run of the search may have. */
  readonly parts: readonly NemesisPart[];
  readonly observer: Pick<RunObserver, 'phase'>;
  readonly signal: AbortSignal;
}

/** The latest run on the kept cluster, with a few keys that it has used. */
interface PreviousRun {
  readonly scenario: Scenario;
  readonly keys: readonly Json[];
}

/** Why a key test did not pass. */
interface KeyTestProblem {
  readonly summary: string;
  /** The stored run. Absent if the harness could not make the run. */
  readonly directory?: string;
  /** Whether a check has found a violation that the user has not listed as known. */
  readonly isViolation: boolean;
}

export class ClusterReuse {
  /** A sentence for the user about each workload that cannot share a cluster, because its key test did not pass. */
  readonly notes: string[] = [];
  /** Describes a violation in a key test for which the system is to blame. If it is set, the search must not pass. */
  unknownReason: string | undefined;
  readonly #request: ReuseRequest;
  readonly #scratchDirectory = mkdtempSync(join(tmpdir(), 'splitbrain-search-'));
  readonly #kept: KeptCluster;
  /** By the name of each workload that has had its key test: whether the test passed. */
  readonly #keyTestPassed = new Map<string, boolean>();
  /** Makes `close` wait for the current run. After an interruption, that run still needs the cluster to heal faults. */
  readonly #enqueue = oneAtATime();
  /** Undefined while no cluster is kept. */
  #previousRun: PreviousRun | undefined;

  constructor(request: ReuseRequest) {
    this.#request = request;
    const abilities = [...collectAbilities(request.parts)].filter(
      (ability) => !ON_DEMAND_ABILITIES.includes(ability),
    );
    this.#kept = new KeptCluster(request.runtime, this.#scratchDirectory, abilities);
  }

  /** Calls `perform` with the runtime on which it must run the scenario, and returns that run. */
  run(scenario: Scenario, perform: (runtime: Runtime) => Promise<WrittenRun>): Promise<WrittenRun> {
    return this.#enqueue(async () => {
      if (!this.#mayShare(scenario)) {
        await this.#release();
        return perform(this.#request.runtime);
      }
      await this.#testPreviousWorkload();
      if (this.#keyTestPassed.get(scenario.workload) !== true) await this.#release();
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

  /** Waits for the current run, and then stops the kept cluster. */
  close(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#release();
      rmSync(this.#scratchDirectory, { recursive: true, force: true });
    });
  }

  /** Whether this scenario may run on a cluster that other runs use before or after it. */
  #mayShare({ workload, variant, faults }: Scenario): boolean {
    const { testbed, runtime } = this.#request;
    const { target, families } = testbed;
    if (findKind(target, runtime).name !== 'server' || !canShareServer(target, variant)) return false;
    if (this.#keyTestPassed.get(workload) === false) return false;
    // A key test reads the old keys with the workload's final operations.
    if (findWorkload(target, workload).finalGenerator === undefined) return false;
    const parts = listScheduledFamilies(faults, families);
    const abilities = collectAbilities(parts);
    const changesMembers = parts.some(({ family }) => family.asks === 'membership');
    return !changesMembers && !SINGLE_USE_ABILITIES.some((ability) => abilities.has(ability));
  }

  async #keepOrRelease(scenario: Scenario, { directory, record }: WrittenRun): Promise<void> {
    const { testbed, observer } = this.#request;
    if (record.results.valid !== true) {
      await this.#kept
        .saveDisks(directory)
        .catch((error: unknown) => observer.phase(`the nodes' data could not be saved: ${messageOf(error)}`));
      await this.#release();
      return;
    }
    // A fault can have effects during the next run, such as a failover. A claim that excludes the fault must not be
    // judged under those effects.
    const families = scenario.faults.map(({ plan }) => plan.family);
    const claimsCoverFaults = testbed.target.claims.every((claim) =>
      isClaimed(claim, families, scenario.claims),
    );
    const isHarmless = claimsCoverFaults && hasLeftClusterHealthy(record) && hasOnlyKeyedOperations(record);
    if (isHarmless && this.#kept.runs < RUNS_PER_CLUSTER_MAX)
      this.#previousRun = { scenario, keys: listFirstKeys(record.history) };
    else await this.#release();
  }

  /** Makes the key test for the workload of the previous run, unless that workload has had its test. */
  async #testPreviousWorkload(): Promise<void> {
    const previous = this.#previousRun;
    if (previous === undefined || this.#keyTestPassed.has(previous.scenario.workload)) return;
    const { observer } = this.#request;
    const { workload } = previous.scenario;
    observer.phase(
      `checking that the workload ${workload} can use the cluster again, with new keys`,
      'routine',
    );
    const problem = await this.#findKeyTestProblem(previous);
    this.#keyTestPassed.set(workload, problem === undefined);
    if (problem === undefined) return;
    const { summary, directory, isViolation } = problem;
    // In the messages, the directory comes before the check's summary, because the terminal shortens long lines.
    const seeDirectory = directory === undefined ? '' : ` (see ${fromHere(directory)})`;
    const isSystemToBlame = isViolation && (await this.#findKeyTestProblem(previous)) === undefined;
    if (isSystemToBlame)
      this.unknownReason ??=
        `The system may have a rare bug${seeDirectory}. A short run of the workload ${workload} failed on a used ` +
        `cluster without faults, and then passed with other keys. ${summary}`;
    else
      this.notes.push(
        `Each run of the workload ${workload} had a fresh cluster, because a short run with new keys on a used ` +
          `cluster did not pass${seeDirectory}. The client may not use its whole \`key\`, or the system has a bug: ` +
          summary,
      );
    await this.#release();
  }

  /** Like `#runKeyTest`, but a run that the harness could not make counts as a problem too. */
  async #findKeyTestProblem(previous: PreviousRun): Promise<KeyTestProblem | undefined> {
    const problem = await this.#runKeyTest(previous).catch((error: unknown) => {
      if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
      // Prefer the cause, because the error that wraps it names a directory that is about to be removed.
      const summary = messageOf(error.cause instanceof HarnessError ? error.cause : error);
      return { summary, isViolation: false };
    });
    this.#request.signal.throwIfAborted();
    return problem;
  }

  /** Undefined if the test passes. */
  async #runKeyTest(previous: PreviousRun): Promise<KeyTestProblem | undefined> {
    const { testbed, store, signal } = this.#request;
    const { scenario } = previous;
    const workloads = [toKeyTestWorkload(findWorkload(testbed.target, scenario.workload), previous)];
    const { record, directory } = await writeRun(
      toKeyTestScenario(scenario),
      { ...testbed, target: { ...testbed.target, workloads } },
      {
        store: join(this.#scratchDirectory, 'key-tests'),
        runtime: this.#kept.runtime,
        reporters: [],
        signal,
      },
    );
    // The checks count, and not the run's verdict: a claim may need an event that such a short run lacks.
    const { checks, summary } = record.results;
    const worstCheck =
      checks.find(({ valid }) => valid === false) ?? checks.find(({ valid }) => valid !== true);
    if (worstCheck === undefined && hasLeftClusterHealthy(record)) return undefined;
    const storedDirectory = join(store, testbed.target.name, basename(directory));
    cpSync(directory, storedDirectory, { recursive: true });
    return {
      summary: worstCheck === undefined ? summary : `${worstCheck.checker}: ${worstCheck.summary}`,
      directory: storedDirectory,
      isViolation:
        worstCheck?.valid === false && markKnown(summarizeRecord(record), scenario.known).isKnown !== true,
    };
  }

  /** An error here must not lose the search's result. The next start of splitbrain removes what is left running. */
  async #release(): Promise<void> {
    this.#previousRun = undefined;
    await this.#kept.release().catch(() => undefined);
  }
}

/** The first few keys on which an operation succeeded. */
function listFirstKeys(history: History): Json[] {
  const keysByText = new Map<string, Json>();
  for (const entry of history) {
    const isSuccess = isClient(entry) && entry.type === 'ok';
    if (isSuccess && entry.key !== undefined) keysByText.set(canonical(entry.key), entry.key);
    if (keysByText.size === KEY_TEST.keys) break;
  }
  return [...keysByText.values()];
}

/** The same cluster and clients under plain load, without faults and without the phases that follow faults. */
function toKeyTestScenario(scenario: Scenario): Scenario {
  const {
    habits: _habits,
    audit: _audit,
    steps: _steps,
    known: _known,
    operations: _operations,
    ...plain
  } = scenario;
  return { ...plain, faults: [], timeLimitMs: KEY_TEST.timeLimitMs, progressLimitMs: 0 };
}

/** Reads the previous run's keys, and then runs the workload for a moment, which shows whether keys collide. */
function toKeyTestWorkload(workload: Workload, { keys, scenario: { nodes } }: PreviousRun): Workload {
  return {
    ...workload,
    generator(options) {
      const reads = createGenerator(workload, 'finalGenerator', {
        ...options,
        keys,
        nodes,
        clientNodes: nodes,
      });
      const load = timeLimit(KEY_TEST.loadMs, createGenerator(workload, 'generator', options));
      return reads === undefined ? load : phases(reads, load);
    },
  };
}
