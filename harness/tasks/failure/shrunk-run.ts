/** Stores the shrunk run inside the directory of the original run, so that a report can show its logs and messages. */
import { cpSync, existsSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Diagnosed } from '../../explore/diagnose/diagnose.ts';
import { callsAt, toHistory } from '../../history/operation.ts';
import type { Testbed } from '../../run/testbed.ts';
import { writeRun } from '../../run/write-run.ts';
import { RUN_FILES, discardDisks, makeDirectory } from '../../store/directory.ts';
import { findHeadline } from '../../store/headline.ts';
import { loadRun } from '../../store/load.ts';
import type { Diagnosis } from '../../store/results.ts';
import type { Runtime } from '../../cluster/cluster.ts';

/** CI pipelines upload every failure, so a shrunk run above these sizes is stored without its trace of messages. */
const TRACED_MAX = { operations: 500, simulatedMs: 300_000, bytes: 10e6 };

function clearShrunkDirectory(runDirectory: string): string {
  const directory = join(runDirectory, RUN_FILES.shrunk);
  rmSync(directory, { recursive: true, force: true });
  return directory;
}

/** For a replay that has the same history as its stored run. */
export function copyShrunkRun(from: string, to: string): void {
  const directory = join(from, RUN_FILES.shrunk);
  if (existsSync(directory)) cpSync(directory, clearShrunkDirectory(to), { recursive: true });
}

/** Simulates the shrunk run once more, with a directory. */
export async function storeSimulatedShrunkRun(
  runDirectory: string,
  { scenario, outcome }: Diagnosed,
  { testbed, runtime }: { readonly testbed: Testbed; readonly runtime: Runtime },
): Promise<void> {
  const directory = clearShrunkDirectory(runDirectory);
  makeDirectory(directory);
  const run = { directory, runId: `${testbed.target.name}-shrunk`, started: new Date().toISOString() };
  const isSmall =
    outcome.operations <= TRACED_MAX.operations && outcome.simulatedMs <= TRACED_MAX.simulatedMs;
  const trace = isSmall && runtime.isOpaque !== true;
  await writeRun(scenario, testbed, { store: runDirectory, run, reporters: [], trace, wasChecked: true });
  discardDisks(directory, scenario.nodes);
  const file = join(directory, RUN_FILES.trace);
  if (trace && statSync(file).size > TRACED_MAX.bytes) rmSync(file);
}

/**
 * A real run cannot be repeated exactly, so this copies the attempt that failed. Undefined if it has no problem to
 * show.
 */
export async function storeRealShrunkRun(
  runDirectory: string,
  { outcome }: Diagnosed,
): Promise<Diagnosis | undefined> {
  const directory = clearShrunkDirectory(runDirectory);
  if (outcome.directory === undefined) return undefined;
  cpSync(outcome.directory, directory, { recursive: true });
  const { plan, results, history } = await loadRun(directory);
  const { checker, problem } = findHeadline(results) ?? {};
  if (checker === undefined || problem === undefined || results.startedMs === undefined) return undefined;
  const citedIndices = [
    ...(problem.operations ?? []),
    ...(problem.culprit === undefined ? [] : [problem.culprit]),
  ];
  return {
    runtime: plan.runtime,
    operations: outcome.operations,
    nodes: plan.nodes.length,
    concurrency: plan.concurrency,
    checker,
    problem,
    history: toHistory(callsAt(citedIndices, history)),
    faults: results.faults,
    startedMs: results.startedMs,
  };
}
