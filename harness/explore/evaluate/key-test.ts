/**
 * A *key test* checks that runs on one cluster do not see each other's data, before a search relies on that. Each run
 * has its own prefix for its keys, but the user's client may ignore the prefix.
 *
 * The test is a short run without faults. It reads some keys of the previous run, under a new prefix, before it writes
 * anything. If the client ignores the prefix, the reads return old data, and the checkers reject them.
 */
import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { type Json, canonical } from '../../base/json.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { phases, timeLimit } from '../../generator/index.ts';
import { type History, isClient } from '../../history/operation.ts';
import { createGenerator } from '../../run/operations.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import type { Workload } from '../../run/target/workload.ts';
import type { Testbed } from '../../run/testbed.ts';
import { writeRun } from '../../run/write-run.ts';
import { markKnown } from './outcome.ts';
import { summarizeRecord } from './real-evaluator.ts';
import { hasLeftClusterHealthy } from './sharing-rules.ts';

const KEY_TEST = {
  keys: 4,
  loadMs: 700,
  /** This limit only ends a test that hangs. */
  timeLimitMs: 20_000,
};

/** These checks only count errors. A single stall can fail them in so short a run, so their failure shows no bug. */
const COUNTING_CHECKS: readonly string[] = ['errors', 'stats'];

export interface PreviousRun {
  readonly scenario: Scenario;
  readonly keys: readonly Json[];
}

interface KeyTestContext {
  readonly testbed: Testbed;
  /** Gives the test the cluster of the previous run. */
  readonly runtime: Runtime;
  readonly scratchDirectory: string;
  readonly store: string;
  readonly signal: AbortSignal;
}

export type KeyTestResult =
  | { readonly kind: 'passed' }
  /** A check has found a violation that the user has not listed as known. */
  | { readonly kind: 'violation'; readonly summary: string; readonly directory: string }
  /** The test did not pass for another reason. It has no stored run if the harness could not make the run. */
  | { readonly kind: 'inconclusive'; readonly summary: string; readonly directory?: string };

/** Rejects if the signal has aborted, because an interrupted test means nothing. */
export async function runKeyTest(previous: PreviousRun, context: KeyTestContext): Promise<KeyTestResult> {
  const result = await runAndJudge(previous, context).catch(toInconclusive);
  context.signal.throwIfAborted();
  return result;
}

async function runAndJudge({ scenario, keys }: PreviousRun, context: KeyTestContext): Promise<KeyTestResult> {
  const { testbed, runtime, scratchDirectory, store, signal } = context;
  const workloads = [toKeyTestWorkload(findWorkload(testbed.target, scenario.workload), keys, scenario)];
  const { record, directory: runDirectory } = await writeRun(
    toKeyTestScenario(scenario),
    { ...testbed, target: { ...testbed.target, workloads } },
    { store: join(scratchDirectory, 'key-tests'), runtime, reporters: [], signal },
  );
  // The checks count, and not the run's verdict: a claim may need an event that such a short run lacks.
  const { checks, summary } = record.results;
  const failedCheck = checks.find(
    ({ checker, valid }) => valid === false && !COUNTING_CHECKS.includes(checker),
  );
  const worstCheck = failedCheck ?? checks.find(({ valid }) => valid !== true);
  if (worstCheck === undefined && hasLeftClusterHealthy(record)) return { kind: 'passed' };

  const directory = join(store, testbed.target.name, basename(runDirectory));
  cpSync(runDirectory, directory, { recursive: true });
  if (worstCheck === undefined) return { kind: 'inconclusive', summary, directory };
  const isViolation =
    failedCheck !== undefined && markKnown(summarizeRecord(record), scenario.known).isKnown !== true;
  const checkSummary = `${worstCheck.checker}: ${worstCheck.summary}`;
  return { kind: isViolation ? 'violation' : 'inconclusive', summary: checkSummary, directory };
}

function toInconclusive(error: unknown): KeyTestResult {
  if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
  // Prefer the cause, because the error that wraps it names a directory that is about to be removed.
  const summary = messageOf(error.cause instanceof HarnessError ? error.cause : error);
  return { kind: 'inconclusive', summary };
}

export function listFirstKeys(history: History): Json[] {
  const keysByText = new Map<string, Json>();
  for (const entry of history) {
    const isSuccess = isClient(entry) && entry.type === 'ok';
    if (isSuccess && entry.key !== undefined) keysByText.set(canonical(entry.key), entry.key);
    if (keysByText.size === KEY_TEST.keys) break;
  }
  return [...keysByText.values()];
}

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
function toKeyTestWorkload(workload: Workload, keys: readonly Json[], { nodes }: Scenario): Workload {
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
