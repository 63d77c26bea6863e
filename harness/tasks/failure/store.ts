/**
 * Stores a failure: its run directory with the reports, and `repro.json` with its test. They are written before
 * shrinking and again after it, so they exist even if the user stops the command early.
 */
import { messageOf } from '../../base/errors.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import { type WriteRunOptions, type WrittenRun, writeRun } from '../../run/write-run.ts';
import { findKind } from '../../run/kind.ts';
import type { Testbed } from '../../run/testbed.ts';
import { asListOrRecipe } from '../../repro/run/recipe.ts';
import { type ReproDraft, type Repro, writeRepro } from '../../repro/run/repro.ts';
import { loadRunRepro } from '../../repro/run/run-repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { UnfinishedRun } from '../../run/run.ts';
import { createRun } from '../../run/new-run.ts';
import { reporters } from '../../stock/reports.ts';
import { loadRun, loadShrunkRun } from '../../store/load.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { type CheckResult, type Diagnosis, findDecidingCheck } from '../../store/results.ts';
import { noteFacts } from '../../store/running.ts';
import { saveRun, saveWarnings } from '../../store/save.ts';
import { type Watch, withProgress } from '../common/cluster-steps.ts';
import { finishRun } from '../common/recheck.ts';

export interface FailureContext {
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  /** In the simulator: the pool that shrinks, and that records a run which kills its process. */
  readonly evaluator?: Evaluator;
  readonly watch: Watch;
}

export interface FoundFailure extends Pick<Repro, 'scenario' | 'failure' | 'fails' | 'shrunk'> {
  readonly directory?: string | undefined;
  /** Absent if the run is not stored, or if the harness could not perform it. */
  readonly record?: RunRecord | undefined;
}

export interface StoredFailure extends Omit<FoundFailure, 'shrunk'> {
  readonly directory: string;
  /** The path to replay. */
  readonly file: string;
  /** Whether the stored run repeats one that was made in memory. */
  readonly isRerun?: boolean;
}

export type Destination = Pick<WriteRunOptions, 'store' | 'run' | 'command' | 'invocation' | 'wasChecked'>;
type StoredRunFields = Pick<StoredFailure, 'directory' | 'record'>;

/** Time limit for checks in a pool process. A hanging checker must time out before the pool kills the process. */
const POOL_CHECK_MS = 30_000;
/** After an interruption, a run that ends within this time still gets its report. */
const INTERRUPT_GRACE_MS = 3000;

/** The fields of a repro that say where its scenario has just failed. */
export async function locateFailure(runtime: Runtime): Promise<Pick<Repro, 'runtime' | 'setup'>> {
  return { runtime: runtime.name, setup: await runtime.identify?.() };
}

/** A real run already has its directory. A simulated run that was made in memory is run again to get one. */
export async function storeFailure(
  { scenario, failure, directory }: FoundFailure,
  destination: Destination,
  context: FailureContext,
): Promise<StoredFailure> {
  const runtimeFields = await locateFailure(context.runtime);
  if (directory !== undefined) {
    const record = await loadRun(directory);
    const repro = { scenario: asListOrRecipe(scenario, record.history), failure, ...runtimeFields };
    return { scenario, failure, directory, record, file: keepRepro(directory, repro) };
  }
  const killsProcess = isFatal(failure.kind);
  const wasChecked = !killsProcess && findKind(context.testbed.target).isSlowToSimulate === true;
  const written = await storeSimulated(scenario, { ...destination, wasChecked }, context, { killsProcess });
  const file = keepRepro(written.directory, { scenario, failure, ...runtimeFields });
  return { scenario, failure, ...written, file, isRerun: true };
}

/** Simulates the run again, with a directory. If it would crash or block this process, the pool records it. */
export function storeSimulated(
  scenario: Scenario,
  destination: Destination,
  { testbed, evaluator, watch }: FailureContext,
  { killsProcess = false } = {},
): Promise<StoredRunFields> {
  return withProgress('saving the failing run', watch, async () => {
    const run = destination.run ?? createRun(destination.store, testbed.target.name, scenario.seed);
    const { directory } = run;
    if (!killsProcess) {
      const options = { ...destination, run, reporters, signal: delayAbort(watch.signal) };
      return writeRun(scenario, testbed, options).catch((error: unknown) => {
        if (error instanceof UnfinishedRun) return { directory };
        throw error;
      });
    }
    try {
      const written = { ...destination, run, checkLimitMs: POOL_CHECK_MS };
      const failure = (await evaluator?.evaluate(scenario, { written }))?.failure;
      if (failure !== undefined && isFatal(failure.kind)) noteFacts(directory, { fatal: failure });
      return await writeReports(directory, await finishRun(directory));
    } catch (error) {
      watch.observer.phase(`the report could not be written: ${messageOf(error)}`);
      return { directory };
    }
  });
}

function delayAbort(signal: AbortSignal): AbortSignal {
  const delayed = new AbortController();
  const abortSoon = (): void => void setTimeout(() => delayed.abort(), INTERRUPT_GRACE_MS).unref();
  if (signal.aborted) abortSoon();
  // Listens on a derived signal, so that the listeners of many runs do not pile up on the caller's signal.
  else AbortSignal.any([signal]).addEventListener('abort', abortSoon);
  return delayed.signal;
}

/** Writes `repro.json`, and returns the path to replay: the run's directory if the file does not fit on the disk. */
export function keepRepro(directory: string, repro: ReproDraft): string {
  try {
    return writeRepro(directory, repro);
  } catch (error) {
    process.stderr.write(`note: ${messageOf(error)}\n`);
    return directory;
  }
}

export function failedChecks(checks: readonly CheckResult[]): string[] {
  return checks.filter(({ valid }) => valid === false).map(({ checker }) => checker);
}

/**
 * Writes a failing run's results and reports again, with the `repro.json` that is in its directory now.
 *
 * @param diagnosis replaces the one in the results
 * @param reruns for each other run of the same scenario, the checks that failed in it
 */
export async function updateReports(
  { directory, record }: WrittenRun,
  diagnosis: Diagnosis | undefined,
  reruns: readonly (readonly string[])[] = [],
): Promise<WrittenRun> {
  const { diagnosis: _replaced, ...before } = record.results;
  const failure = findDecidingCheck(before, false);
  if (failure === undefined) return { directory, record };
  const same = reruns.filter((failed) => failed.includes(failure.kind)).length;
  const replays = { runs: reruns.length, same };
  const results = { ...before, ...(diagnosis && { diagnosis }), ...(reruns.length > 0 && { replays }) };
  const files = { ...loadRunRepro(directory, record), ...(await loadShrunkRun(directory, results)) };
  return await writeReports(directory, { ...record, results, ...files });
}

async function writeReports(directory: string, record: RunRecord): Promise<WrittenRun> {
  for (const line of saveWarnings(await saveRun(directory, record, reporters)))
    process.stderr.write(`note: ${line}\n`);
  return { directory, record };
}
