/** Runs the candidates of real.ts on real clusters. Their directories are temporary, and have no reports. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { asItRan, type Scenario } from '../../run/repro/scenario.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { KeptCluster, leftClean, mayKeep } from '../evaluate/kept-cluster.ts';
import { outcomeOfRun } from '../evaluate/real-evaluator.ts';
import { writeRun, type WrittenRun } from '../../run/write-run.ts';
import { UNMADE } from '../explore.ts';
import type { Testbed } from '../../run/testbed.ts';
import { pickProblem, realLeadsOf } from './clues.ts';
import type { Trier, Try } from './real.ts';

const plansShape = z.array(z.object({ family: z.string(), kind: z.string(), parameters: z.json() }));

/** A finished run of this scenario as a try on a fresh cluster. */
export function tryOf(given: Scenario, { directory, record }: WrittenRun): Try {
  const { history, results } = record;
  const outcome = outcomeOfRun(record);
  const check = results.checks.find(({ checker }) => checker === outcome.failure?.kind);
  const problem = pickProblem(check?.problems ?? []);
  const scenario = asItRan(given, history);
  const leads =
    problem === undefined
      ? []
      : realLeadsOf({ scenario, history, problem, struck: struckIn(directory) }, given);
  const hasJudged = (check?.examined?.judged ?? 0) > 0;
  return { outcome, leads, hasJudged, isFresh: true };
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
  /** False once the system has refused the longer keys of a used cluster. */
  #takesPrefix = true;

  constructor(testbed: Testbed, runtime: Runtime, signal: AbortSignal) {
    this.#testbed = testbed;
    this.#runtime = runtime;
    this.#signal = signal;
    this.#kept = new KeptCluster(runtime, this.#scratch);
  }

  async attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    const keeps = this.#takesPrefix && mayKeep(this.#testbed.target, scenario.variant);
    const store = join(this.#scratch, 'store');
    let isClean = false;
    try {
      if (needsFresh || !keeps) await this.#kept.release();
      const runtime = keeps ? this.#kept.runtime : this.#runtime;
      const options = { store, runtime, reporters: [], signal: this.#signal };
      const run = await writeRun(scenario, this.#testbed, options);
      isClean = leftClean(run.record);
      const isFresh = !this.#kept.wasUsed;
      const counts = Object.values(run.record.results.counts);
      const isRefused = !isFresh && counts.length > 0 && counts.every(({ ok }) => ok === 0);
      if (!isRefused || this.#signal.aborted) return { ...tryOf(scenario, run), isFresh };
      this.#takesPrefix = false;
    } catch (error) {
      if (!(error instanceof HarnessError)) throw error;
      // The wrapping error names a directory that is about to be removed.
      const unknown = messageOf(error.cause instanceof HarnessError ? error.cause : error);
      return { outcome: { ...UNMADE, unknown }, leads: [], isFresh: true };
    } finally {
      rmSync(store, { recursive: true, force: true });
      // A cluster that cannot be stopped is reaped at the next start, and must not cost the result.
      if (!isClean) await this.#kept.release().catch(() => undefined);
    }
    return this.attempt(scenario, true);
  }

  /** Stops the last cluster. */
  async close(): Promise<void> {
    await this.#kept.release().finally(() => rmSync(this.#scratch, { recursive: true, force: true }));
  }
}
