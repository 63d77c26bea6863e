/** The two ways in which a command makes runs: one at a time into the store, or many in an evaluator. */
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { requireDeterminism } from '../../explore/evaluate/determinism.ts';
import { type WriteRunOptions, type WrittenRun, writeRun } from '../../run/write-run.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { createRun } from '../../run/new-run.ts';
import { reporters } from '../../stock/reports.ts';
import type { Watch } from './cluster-steps.ts';
import { reportRunAways } from './run-away-report.ts';

/** Makes a run in this process, with its progress and all reports. Rejects like `writeRun`. */
export function runAndStore(
  scenario: Scenario,
  testbed: Testbed,
  options: Omit<WriteRunOptions, 'reporters'>,
  watch: Watch,
): Promise<WrittenRun> {
  const run = options.run ?? createRun(options.store, testbed.target.name, scenario.seed);
  reportRunAways(run.directory);
  return writeRun(scenario, testbed, { ...options, ...watch, run, reporters }).finally(() =>
    watch.observer.end(),
  );
}

/** Rejects with a UsageError if two runs of the scenario differ. */
export async function verifyDeterminism(scenario: Scenario, testbed: Testbed, watch: Watch): Promise<void> {
  watch.observer.phase('simulating the run twice to check that it is deterministic', 'routine');
  watch.observer.phase(await requireDeterminism(scenario, testbed, watch.signal));
}

/** Closes the evaluator after the work, or as soon as the signal aborts, so that nobody waits for runs in progress. */
export async function withEvaluator<T>(
  evaluator: Evaluator,
  signal: AbortSignal | undefined,
  work: (evaluator: Evaluator) => Promise<T>,
): Promise<T> {
  const close = (): void => void evaluator.close();
  signal?.addEventListener('abort', close);
  try {
    return await work(evaluator);
  } finally {
    signal?.removeEventListener('abort', close);
    await evaluator.close();
  }
}
