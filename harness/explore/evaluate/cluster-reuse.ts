/**
 * Decides which runs of a search get the cluster of the run before (kept-cluster.ts), so that the budget goes to faults
 * and not to starts.
 *
 * A failure on a used cluster counts like any other, because a rerun would often miss it. So what could make it false
 * is ruled out first. The earlier runs must have passed, under faults that destroy no data and that every claim covers.
 * And the client must keep the keys of runs apart, which a short trial shows once for each workload: it reads an
 * earlier run's keys with a new prefix before it writes anything, so the checkers would reject any old data. A client
 * that mixes keys up fails every trial. So if only the first of two trials fails, the system is to blame.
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
import { findWorkload } from '../../run/target/load-target.ts';
import { createGenerator } from '../../run/operations.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Workload } from '../../run/target/workload.ts';
import type { Testbed } from '../../run/testbed.ts';
import { type WrittenRun, writeRun } from '../../run/write-run.ts';
import { markKnown } from './evaluate.ts';
import { KeptCluster, SINGLE_USE, UNPREPARED, leftClean, mayKeep, usedOnlyKeys } from './kept-cluster.ts';
import { outcomeOfRun } from './real-evaluator.ts';

/** Data and logs add up on a cluster, and some bugs show only on a young one. */
const RUNS_MAX = 12;
/** The old keys that a trial reads, the time of its load, and its time limit, which only ends a trial that hangs. */
const TRIAL = { keys: 4, loadMs: 700, limitMs: 20_000 };

interface ReuseRequest {
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  /** Gets the run of a trial that did not pass. */
  readonly store: string;
  /** The faults of the whole search. */
  readonly parts: readonly NemesisPart[];
  readonly observer: Pick<RunObserver, 'phase'>;
  readonly signal: AbortSignal;
}

/** The latest run on the kept cluster. */
interface LatestRun {
  readonly scenario: Scenario;
  readonly keys: readonly Json[];
}

/** Why a trial did not pass. */
interface TrialProblem {
  readonly summary: string;
  /** Absent if the trial could not be made. */
  readonly directory?: string;
  /** Whether a check has found a violation that the user has not listed as known. */
  readonly isViolation: boolean;
}

export class ClusterReuse {
  /** A sentence for each workload whose trials did not pass. */
  readonly notes: string[] = [];
  /** Describes a violation in a trial for which the client is not to blame. The search must not pass then. */
  doubt: string | undefined;
  readonly #request: ReuseRequest;
  readonly #scratch = mkdtempSync(join(tmpdir(), 'splitbrain-search-'));
  readonly #kept: KeptCluster;
  /** For each workload that has had its trial, whether that passed. */
  readonly #trials = new Map<string, boolean>();
  /** An interruption closes the search while its run still needs the cluster to heal the faults. */
  readonly #enqueue = oneAtATime();
  #latest: LatestRun | undefined;

  constructor(request: ReuseRequest) {
    this.#request = request;
    const prepared = [...collectAbilities(request.parts)].filter((ability) => !UNPREPARED.includes(ability));
    this.#kept = new KeptCluster(request.runtime, this.#scratch, prepared);
  }

  /** @param perform makes the scenario's run on the runtime that it is given */
  run(scenario: Scenario, perform: (runtime: Runtime) => Promise<WrittenRun>): Promise<WrittenRun> {
    return this.#enqueue(async () => {
      if (!this.#mayShare(scenario)) {
        await this.#release();
        return perform(this.#request.runtime);
      }
      await this.#testLatestWorkload();
      if (this.#trials.get(scenario.workload) !== true) await this.#release();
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

  /** Stops the last cluster, after the run that has it. */
  close(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#release();
      rmSync(this.#scratch, { recursive: true, force: true });
    });
  }

  #mayShare({ workload, variant, faults }: Scenario): boolean {
    const { testbed, runtime } = this.#request;
    const { target, families } = testbed;
    if (findKind(target, runtime).name !== 'server' || !mayKeep(target, variant)) return false;
    const parts = listScheduledFamilies(faults, families);
    const abilities = collectAbilities(parts);
    return (
      this.#trials.get(workload) !== false &&
      findWorkload(target, workload).finalGenerator !== undefined &&
      !SINGLE_USE.some((ability) => abilities.has(ability)) &&
      !parts.some(({ family }) => family.asks === 'membership')
    );
  }

  async #keepOrRelease(scenario: Scenario, { directory, record }: WrittenRun): Promise<void> {
    const { testbed, observer } = this.#request;
    const hasPassed = record.results.valid === true;
    if (!hasPassed)
      await this.#kept
        .saveDisks(directory)
        .catch((error: unknown) => observer.phase(`the nodes' data could not be saved: ${messageOf(error)}`));
    // A fault can have late effects, such as a failover. They must not count against a claim that excepts that fault.
    const families = scenario.faults.map(({ plan }) => plan.family);
    const isCovered = testbed.target.claims.every((claim) => isClaimed(claim, families, scenario.claims));
    const isYoung = this.#kept.runs < RUNS_MAX;
    if (hasPassed && isCovered && isYoung && leftClean(record) && usedOnlyKeys(record))
      this.#latest = { scenario, keys: listFirstKeys(record.history) };
    else await this.#release();
  }

  async #testLatestWorkload(): Promise<void> {
    const latest = this.#latest;
    if (latest === undefined || this.#trials.has(latest.scenario.workload)) return;
    const { observer } = this.#request;
    const { workload } = latest.scenario;
    observer.phase(
      `checking that the workload ${workload} can use the cluster again, with new keys`,
      'routine',
    );
    const problem = await this.#findProblem(latest);
    this.#trials.set(workload, problem === undefined);
    if (problem === undefined) return;
    // The directory comes before the check's summary, because the terminal shortens long lines.
    const { summary, directory, isViolation } = problem;
    const see = directory === undefined ? '' : ` (see ${fromHere(directory)})`;
    if (isViolation && (await this.#findProblem(latest)) === undefined)
      this.doubt ??=
        `The system may have a rare bug${see}. A short run of the workload ${workload} failed on a used cluster ` +
        `without faults, and then passed with other keys. ${summary}`;
    else
      this.notes.push(
        `Each run of the workload ${workload} had a fresh cluster, because a short run with new keys on a used ` +
          `cluster did not pass${see}. The client may not use its whole \`key\`, or the system has a bug: ${summary}`,
      );
    await this.#release();
  }

  /** Makes a trial. Undefined if it passes. */
  async #findProblem(latest: LatestRun): Promise<TrialProblem | undefined> {
    const problem = await this.#runTrial(latest).catch((error: unknown) => {
      if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
      // The wrapping error names a directory that is about to be removed.
      const summary = messageOf(error.cause instanceof HarnessError ? error.cause : error);
      return { summary, isViolation: false };
    });
    this.#request.signal.throwIfAborted();
    return problem;
  }

  async #runTrial({ scenario, keys }: LatestRun): Promise<TrialProblem | undefined> {
    const { testbed, store, signal } = this.#request;
    const workloads = [readFirst(findWorkload(testbed.target, scenario.workload), keys, scenario.nodes)];
    const {
      habits: _habits,
      audit: _audit,
      steps: _steps,
      known,
      operations: _operations,
      ...load
    } = scenario;
    const { record, directory } = await writeRun(
      { ...load, faults: [], timeLimitMs: TRIAL.limitMs, progressLimitMs: 0 },
      { ...testbed, target: { ...testbed.target, workloads } },
      { store: join(this.#scratch, 'trials'), runtime: this.#kept.runtime, reporters: [], signal },
    );
    // The checks count, and not the verdict: a claim may need an event that so short a run lacks.
    const { checks, summary } = record.results;
    const check = checks.find(({ valid }) => valid === false) ?? checks.find(({ valid }) => valid !== true);
    if (check === undefined && leftClean(record)) return undefined;
    const kept = join(store, testbed.target.name, basename(directory));
    cpSync(directory, kept, { recursive: true });
    return {
      summary: check === undefined ? summary : `${check.checker}: ${check.summary}`,
      directory: kept,
      isViolation: check?.valid === false && markKnown(outcomeOfRun(record), known).isKnown !== true,
    };
  }

  /** A cluster that cannot be stopped is reaped at the next start, and must not cost the result. */
  async #release(): Promise<void> {
    this.#latest = undefined;
    await this.#kept.release().catch(() => undefined);
  }
}

function listFirstKeys(history: History): Json[] {
  const keys = new Map<string, Json>();
  for (const entry of history) {
    if (isClient(entry) && entry.type === 'ok' && entry.key !== undefined)
      keys.set(canonical(entry.key), entry.key);
    if (keys.size === TRIAL.keys) break;
  }
  return [...keys.values()];
}

/** The workload of a trial: the final reads of these keys, and then a short load, which shows if keys collide. */
function readFirst(workload: Workload, keys: readonly Json[], nodes: readonly string[]): Workload {
  return {
    ...workload,
    generator(options) {
      const reads = createGenerator(workload, 'finalGenerator', {
        ...options,
        keys,
        nodes,
        clientNodes: nodes,
      });
      const load = timeLimit(TRIAL.loadMs, createGenerator(workload, 'generator', options));
      return reads === undefined ? load : phases(reads, load);
    },
  };
}
