/**
 * Runs the candidates of real.ts, which shrinks a failure on real clusters. One run of one candidate is a *try*. Tries
 * have temporary directories and no reports.
 *
 * Starting a cluster often takes longer than a try, so tries share a cluster where that is possible
 * (evaluate/kept-cluster.ts). A server gets new keys for each try, and an application has its data restored. What
 * earlier tries leave behind could still cause a failure or hide it. So each try says whether its cluster was *fresh*,
 * and this file gives up sharing when it sees signs that sharing changes the results.
 */
import { cpSync, existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { type Json, canonical } from '../../base/json.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { readAccesses } from '../../run/checks/evidence/statements.ts';
import { type Kind, findKind } from '../../run/kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { writeRun, type WrittenRun } from '../../run/write-run.ts';
import { RUN_FILES, discardDisks } from '../../store/directory.ts';
import type { RunRecord } from '../../store/reporter.ts';
import type { Outcome } from '../evaluate/evaluate.ts';
import {
  KeptCluster,
  canRestoreApplication,
  canShareServer,
  hasLeftClusterHealthy,
  hasOnlyKeyedOperations,
} from '../evaluate/kept-cluster.ts';
import { summarizeRecord } from '../evaluate/real-evaluator.ts';
import { HARNESS_FAILURE_OUTCOME } from '../explore.ts';
import { pickProblem } from './clues.ts';
import { listGuesses } from './guesses.ts';
import type { Trier, Try } from './real.ts';

/** After this many failures on a shared application that a fresh start did not repeat, sharing only wastes tries. */
const UNCONFIRMED_FAILURES_MAX = 2;

const faultPlansShape = z.array(z.object({ family: z.string(), kind: z.string(), parameters: z.json() }));

/** Reads a finished run of this scenario as a try on a fresh cluster, with the guesses that its failure suggests. */
export async function readTry(
  scenario: Scenario,
  { directory, record }: WrittenRun,
  kind: Kind['name'],
  runtime: Runtime,
): Promise<Try> {
  const { history, results } = record;
  const outcome = summarizeRecord(record);
  const check = results.checks.find(({ checker }) => checker === outcome.failure?.kind);
  const problem = pickProblem(check?.problems ?? []);
  const tried = { outcome, guesses: [], hasJudged: (check?.examined?.judged ?? 0) > 0, isFresh: true };
  if (check === undefined || problem === undefined) return tried;
  const accesses = await readAccesses(directory, record);
  const injectedPlans = readInjectedPlans(directory);
  const run = { scenario, history, checker: check.checker, problem, accesses, injectedPlans };
  return { ...tried, guesses: listGuesses(run, kind, runtime) };
}

/** The faults as they were injected, with the nodes that they hit. Empty if the run's directory does not say. */
function readInjectedPlans(directory: string): FaultPlan[] {
  const file = join(directory, RUN_FILES.faults);
  return existsSync(file) ? (faultPlansShape.safeParse(readJson(file)).data ?? []) : [];
}

interface RestoredTry {
  readonly tried: Try;
  /**
   * The changed tables and the counts of the operations' outcomes, as text that is equal for equal runs. Undefined if
   * the run changed no data, or if the data was not restored.
   */
  readonly effect: string | undefined;
}

export class ClusterTrier implements Trier {
  readonly #testbed: Testbed;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #scratchDirectory = mkdtempSync(join(tmpdir(), 'splitbrain-shrink-'));
  readonly #kept: KeptCluster;
  readonly #kind: Kind['name'];
  /** The directory of each try that has failed. The report will show the try with which shrinking ends. */
  readonly #failedDirectories = new Map<Outcome, string>();
  /** False once sharing a cluster has turned out not to work for this system. */
  #mayShare = true;
  /** Whether an application has had the test of `#tryApplication` that a run repeats after a restore. */
  #isRestoreTested = false;
  /** The scenario of the latest try, if that try failed on a shared application. A fresh start should confirm it. */
  #awaitingConfirmation: Scenario | undefined;
  #unconfirmedFailures = 0;

  constructor(testbed: Testbed, runtime: Runtime, signal: AbortSignal) {
    this.#testbed = testbed;
    this.#runtime = runtime;
    this.#signal = signal;
    this.#kept = new KeptCluster(runtime, this.#scratchDirectory);
    this.#kind = findKind(testbed.target, runtime).name;
  }

  async attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    try {
      return this.#kind === 'application'
        ? await this.#tryApplication(scenario, needsFresh)
        : await this.#tryServer(scenario, needsFresh);
    } catch (error) {
      await this.#releaseQuietly();
      if (!(error instanceof HarnessError)) throw error;
      // Prefer the cause, because the error that wraps it names a directory that is about to be removed.
      const reason = messageOf(error.cause instanceof HarnessError ? error.cause : error);
      return { outcome: { ...HARNESS_FAILURE_OUTCOME, unknown: reason }, guesses: [], isFresh: true };
    }
  }

  /** Copies the directory of the try that failed with this outcome. Returns false if there is no such try. */
  copyFailedRun(outcome: Outcome, destination: string): boolean {
    const directory = this.#failedDirectories.get(outcome);
    if (directory !== undefined) cpSync(directory, destination, { recursive: true });
    return directory !== undefined;
  }

  /** Stops the shared cluster, and removes the directories of all tries. */
  async close(): Promise<void> {
    await this.#kept
      .release()
      .finally(() => rmSync(this.#scratchDirectory, { recursive: true, force: true }));
  }

  /** Also serves node programs, which never share a cluster. */
  async #tryServer(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    const isShared = this.#mayShare && canShareServer(this.#testbed.target, scenario.variant);
    if (needsFresh || !isShared) await this.#kept.release();
    const { tried, record } = await this.#run(scenario, isShared ? this.#kept.runtime : this.#runtime);
    const isFresh = this.#kept.runs <= 1;
    if (!hasLeftClusterHealthy(record) || !hasOnlyKeyedOperations(record)) await this.#releaseQuietly();
    // If nothing succeeds on a used cluster, the system probably refuses the keys with their longer prefix.
    const refusesPrefix = !isFresh && hasOnlyFailedOperations(record);
    if (!refusesPrefix || this.#signal.aborted) return { ...tried, isFresh };
    this.#mayShare = false;
    return this.#tryServer(scenario, true);
  }

  async #tryApplication(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    const mayShare = this.#mayShare && !needsFresh;
    if (!mayShare || !canRestoreApplication(this.#testbed.target, scenario))
      return this.#tryFreshApplication(scenario);
    const first = await this.#runAndRestore(scenario);
    if (this.#isRestoreTested || first.effect === undefined) return first.tried;
    // What instances keep in memory, such as a cache, could hide every later failure. So the first run that changes
    // data is repeated after the restore, and must have the same effect.
    const second = await this.#runAndRestore(scenario);
    if (second.effect === undefined && second.tried.outcome.valid === false) return second.tried;
    this.#isRestoreTested = true;
    if (second.effect !== first.effect) this.#mayShare = false;
    return first.tried;
  }

  async #tryFreshApplication(scenario: Scenario): Promise<Try> {
    await this.#kept.release();
    const { tried } = await this.#run(scenario, this.#runtime);
    if (scenario === this.#awaitingConfirmation && tried.outcome.valid !== false) this.#unconfirmedFailures++;
    if (this.#unconfirmedFailures >= UNCONFIRMED_FAILURES_MAX) this.#mayShare = false;
    this.#awaitingConfirmation = undefined;
    return tried;
  }

  /** Runs on the shared application, and then restores it. After a failure, the application is stopped instead. */
  async #runAndRestore(scenario: Scenario): Promise<RestoredTry> {
    const { tried, record } = await this.#run(scenario, this.#kept.runtime);
    const { valid, counts } = record.results;
    this.#awaitingConfirmation = valid === false ? scenario : undefined;
    const shouldRestore = valid !== false && hasLeftClusterHealthy(record);
    const changedTables = shouldRestore ? await this.#kept.restore() : undefined;
    if (shouldRestore && changedTables === undefined) this.#mayShare = false;
    if (changedTables === undefined) await this.#releaseQuietly();
    const effect = changedTables?.length ? canonical([changedTables, counts] as unknown as Json) : undefined;
    // The log of changes adds triggers to the database, so even the first run on a shared application is not fresh.
    return { tried: { ...tried, isFresh: false }, effect };
  }

  /** Makes one run. Its directory is kept only if the run fails. */
  async #run(scenario: Scenario, runtime: Runtime): Promise<{ tried: Try; record: RunRecord }> {
    const store = join(this.#scratchDirectory, 'store');
    try {
      const run = await writeRun(scenario, this.#testbed, {
        store,
        runtime,
        reporters: [],
        signal: this.#signal,
      });
      const tried = await readTry(scenario, run, this.#kind, this.#runtime);
      if (tried.outcome.valid === false) {
        const directory = join(this.#scratchDirectory, `failed-${this.#failedDirectories.size}`);
        discardDisks(run.directory, scenario.nodes);
        renameSync(run.directory, directory);
        this.#failedDirectories.set(tried.outcome, directory);
      }
      return { tried, record: run.record };
    } finally {
      rmSync(store, { recursive: true, force: true });
    }
  }

  /** An error here must not lose the try's result. The next start of splitbrain removes what is left running. */
  #releaseQuietly(): Promise<void> {
    return this.#kept.release().catch(() => undefined);
  }
}

function hasOnlyFailedOperations({ results }: RunRecord): boolean {
  const counts = Object.values(results.counts);
  return counts.length > 0 && counts.every(({ ok }) => ok === 0);
}
