/** Runs the candidates of real.ts on real clusters. Their directories are temporary, and have no reports. */
import { cpSync, existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { type Json, canonical, defined } from '../../base/json.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { readAccesses } from '../../run/checks/evidence/statements.ts';
import { type Kind, findKind } from '../../run/kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { RUN_FILES, discardDisks } from '../../store/directory.ts';
import type { RunRecord } from '../../store/reporter.ts';
import type { Outcome } from '../evaluate/evaluate.ts';
import { KeptCluster, leftClean, mayKeep, mayRestore, usedOnlyKeys } from '../evaluate/kept-cluster.ts';
import { outcomeOfRun } from '../evaluate/real-evaluator.ts';
import { writeRun, type WrittenRun } from '../../run/write-run.ts';
import { UNMADE } from '../explore.ts';
import type { Testbed } from '../../run/testbed.ts';
import { pickProblem } from './excerpt.ts';
import { listLeads } from './leads.ts';
import type { Trier, Try } from './real.ts';

/** After this many failures that a fresh start did not repeat, a kept application is no longer worth its tries. */
const UNCONFIRMED_MAX = 2;

const plansShape = z.array(z.object({ family: z.string(), kind: z.string(), parameters: z.json() }));

/** A finished run of this scenario as a try on a fresh cluster. */
export async function tryOf(
  scenario: Scenario,
  { directory, record }: WrittenRun,
  kind: Kind['name'],
  runtime: Runtime,
): Promise<Try> {
  const { history, results } = record;
  const outcome = outcomeOfRun(record);
  const check = results.checks.find(({ checker }) => checker === outcome.failure?.kind);
  const problem = pickProblem(check?.problems ?? []);
  const tried = { outcome, leads: [], hasJudged: (check?.examined?.judged ?? 0) > 0, isFresh: true };
  if (check === undefined || problem === undefined) return tried;
  const accesses = await readAccesses(directory, record);
  const run = { scenario, history, checker: check.checker, problem, accesses, struck: struckIn(directory) };
  return { ...tried, leads: listLeads(run, kind, runtime) };
}

function struckIn(directory: string): FaultPlan[] {
  const file = join(directory, RUN_FILES.faults);
  return existsSync(file) ? (plansShape.safeParse(readJson(file)).data ?? []) : [];
}

export class Tries implements Trier {
  readonly #testbed: Testbed;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #scratch = mkdtempSync(join(tmpdir(), 'splitbrain-shrink-'));
  readonly #kept: KeptCluster;
  readonly #kind: Kind['name'];
  /** The directories of the tries that have failed. The report shows the try that shrinking ends with. */
  readonly #failedRuns = new Map<Outcome, string>();
  /** False once the system has refused the longer keys of a used cluster, or an undo has not served. */
  #mayReuse = true;
  /** Whether a run has repeated after an undo. */
  #isUndoTested = false;
  /** The scenario of the latest try, if that failed on a kept application. */
  #suspect: Scenario | undefined;
  #unconfirmed = 0;

  constructor(testbed: Testbed, runtime: Runtime, signal: AbortSignal) {
    this.#testbed = testbed;
    this.#runtime = runtime;
    this.#signal = signal;
    this.#kept = new KeptCluster(runtime, this.#scratch);
    this.#kind = findKind(testbed.target, runtime).name;
  }

  async attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    try {
      const attempt = this.#kind === 'application' ? this.#tryApplication : this.#tryServer;
      return await attempt(scenario, needsFresh);
    } catch (error) {
      await this.#release();
      if (!(error instanceof HarnessError)) throw error;
      // The wrapping error names a directory that is about to be removed.
      const unknown = messageOf(error.cause instanceof HarnessError ? error.cause : error);
      return { outcome: { ...UNMADE, unknown }, leads: [], isFresh: true };
    }
  }

  /** Copies the directory of the try with this outcome. False if no try has failed with it. */
  copyFailedRun(outcome: Outcome, to: string): boolean {
    const directory = this.#failedRuns.get(outcome);
    if (directory !== undefined) cpSync(directory, to, { recursive: true });
    return directory !== undefined;
  }

  /** Stops the last cluster. */
  async close(): Promise<void> {
    await this.#kept.release().finally(() => rmSync(this.#scratch, { recursive: true, force: true }));
  }

  readonly #tryServer = async (scenario: Scenario, needsFresh: boolean): Promise<Try> => {
    const keeps = this.#mayReuse && mayKeep(this.#testbed.target, scenario.variant);
    if (needsFresh || !keeps) await this.#kept.release();
    const { tried, record } = await this.#run(scenario, keeps);
    const isFresh = this.#kept.runs <= 1;
    if (!leftClean(record) || !usedOnlyKeys(record)) await this.#release();
    const counts = Object.values(record.results.counts);
    const isRefused = !isFresh && counts.length > 0 && counts.every(({ ok }) => ok === 0);
    if (!isRefused || this.#signal.aborted) return { ...tried, isFresh };
    this.#mayReuse = false;
    return this.#tryServer(scenario, true);
  };

  /** The log of changes adds triggers to the database, so even the first run on a kept application is not fresh. */
  readonly #tryApplication = async (scenario: Scenario, needsFresh: boolean): Promise<Try> => {
    if (needsFresh || !this.#mayReuse || !mayRestore(this.#testbed.target, scenario)) {
      await this.#kept.release();
      const { tried } = await this.#run(scenario, false);
      if (scenario === this.#suspect && tried.outcome.valid !== false)
        this.#mayReuse &&= ++this.#unconfirmed < UNCONFIRMED_MAX;
      this.#suspect = undefined;
      return tried;
    }
    const first = await this.#runAndUndo(scenario);
    if (this.#isUndoTested || first.effect === undefined) return first.tried;
    // What instances remember could hide every failure. So the first run that has written must repeat after its undo.
    const again = await this.#runAndUndo(scenario);
    if (again.effect === undefined && again.tried.outcome.valid === false) return again.tried;
    this.#isUndoTested = true;
    this.#mayReuse &&= again.effect === first.effect;
    return first.tried;
  };

  /** `effect` has the run's outcomes and the tables that it changed, if it changed any and was undone. */
  async #runAndUndo(scenario: Scenario): Promise<{ tried: Try; effect?: string }> {
    const { tried, record } = await this.#run(scenario, true);
    const { valid, counts } = record.results;
    this.#suspect = valid === false ? scenario : undefined;
    const isClean = valid !== false && leftClean(record);
    const tables = isClean ? await this.#kept.restore() : undefined;
    if (isClean && tables === undefined) this.#mayReuse = false;
    if (tables === undefined) await this.#release();
    const effect = tables?.length ? canonical([tables, counts] as unknown as Json) : undefined;
    return { tried: { ...tried, isFresh: false }, ...defined({ effect }) };
  }

  async #run(scenario: Scenario, keeps: boolean): Promise<{ tried: Try; record: RunRecord }> {
    const store = join(this.#scratch, 'store');
    const runtime = keeps ? this.#kept.runtime : this.#runtime;
    try {
      const run = await writeRun(scenario, this.#testbed, {
        store,
        runtime,
        reporters: [],
        signal: this.#signal,
      });
      const tried = await tryOf(scenario, run, this.#kind, this.#runtime);
      if (tried.outcome.valid === false) {
        const directory = join(this.#scratch, `failed-${this.#failedRuns.size}`);
        discardDisks(run.directory, scenario.nodes);
        renameSync(run.directory, directory);
        this.#failedRuns.set(tried.outcome, directory);
      }
      return { tried, record: run.record };
    } finally {
      rmSync(store, { recursive: true, force: true });
    }
  }

  /** A cluster that cannot be stopped is reaped at the next start, and must not cost the result. */
  #release(): Promise<void> {
    return this.#kept.release().catch(() => undefined);
  }
}
