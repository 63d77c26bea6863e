/**
 * What happens to a stored failure, in every command and on every runtime: it is repeated, shrunk and diagnosed, and
 * its reports are written again. If one of these steps fails, the verdict still stands.
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import { judge, simulate } from '../../explore/evaluate/simulate.ts';
import { abortOnClock, createLoadAdjustedClock, readRealTime } from '../../explore/shrink/clock.ts';
import { CHECK_LIMIT_MS } from '../../run/checks/check-run.ts';
import { writeRepro } from '../../repro/run/repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { RunRecord } from '../../store/reporter.ts';
import type { RunResults } from '../../store/results.ts';
import { withProgress } from '../common/cluster-steps.ts';
import type { ShrunkFailure } from './shrink.ts';
import { type FailureContext, type StoredFailure, failedChecks, updateReports } from './store.ts';

/** The default time for shrinking in a guest, except in a suite. It lasts for about a hundred tries on two cores. */
export const GUEST_SHRINK_MS = 300_000;

export interface ShrinkBudget {
  /** Time for shrinking. Absent: the failure is not shrunk. */
  readonly budgetMs?: number | undefined;
  /** Whether the budget grows when the machine is busy. Only default budgets do. */
  readonly extendsUnderLoad?: boolean;
  /** A hard limit for shrinking. Unlike the budget, it also aborts the runs in progress. */
  readonly limitMs?: number;
}

type FollowUpContext = FailureContext & ShrinkBudget;

export interface FollowedUp {
  readonly shrunk?: ShrunkFailure | undefined;
  /** The simulated run did not fail when it was stored. */
  readonly unrepeatable?: true;
}

/** `stored` comes from `storeFailure`, or is a run that had its directory from the start. Never rejects. */
export async function followUp<Stored extends Omit<StoredFailure, 'file'>>(
  stored: Stored,
  context: FollowUpContext,
): Promise<Stored & FollowedUp> {
  const { directory, record, scenario, failure } = stored;
  const { runtime, watch } = context;
  if (!isFatal(failure.kind) && record?.results.valid !== false)
    return watch.signal.aborted ? stored : { ...stored, unrepeatable: true };
  const tryStep = <T>(failureMessage: string, step: Promise<T>): Promise<T | undefined> =>
    step.catch((error: unknown) => {
      if (!watch.signal.aborted) watch.observer.phase(`${failureMessage}: ${messageOf(error)}`);
      return undefined;
    });
  /** For each repetition of the run, the checkers that failed in it. */
  const reruns: string[][] = [];
  if (runtime.simulates) {
    // A failure that was found in memory was run again to store it, which already confirms it.
    const needsRerun = record !== undefined && !stored.isRerun;
    const failedCheckers = needsRerun
      ? await tryStep('the failing run was not repeated', confirmFailure(scenario, record, context))
      : [failure.kind];
    if (failedCheckers === undefined) return stored;
    reruns.push(failedCheckers);
  }
  const shrunk = await tryStep('the failing run was not shrunk', shrinkInTime(stored, reruns, context));
  if (record === undefined || (shrunk === undefined && reruns.length === 0)) return { ...stored, shrunk };
  const update = updateReports({ directory, record }, shrunk?.diagnosis, reruns);
  const updated = await tryStep('the reports could not be updated after shrinking', update);
  return { ...stored, ...updated, shrunk };
}

/** Simulates the run again, and returns the checks that fail. A run that was cut short cannot be compared. */
async function confirmFailure(
  scenario: Scenario,
  record: RunRecord,
  context: FailureContext,
): Promise<string[] | undefined> {
  if (record.results.gaps?.includes('history') === true) return undefined;
  const phase = 'the run failed; repeating it to confirm the failure';
  const rerun = await withProgress(phase, context.watch, () => simulateAgain(scenario, record, context));
  return rerun && failedChecks(rerun.checks);
}

export type Rerun = Pick<RunResults, 'valid' | 'checks' | 'claims'> & Pick<RunRecord, 'history'>;

/** Simulates the scenario of a stored run once more, in memory. Undefined after an interruption. */
export async function simulateAgain(
  scenario: Scenario,
  { plan, history, logs, results }: RunRecord,
  { testbed, watch: { signal } }: FailureContext,
): Promise<Rerun | undefined> {
  const run = await simulate(scenario, testbed, { signal });
  if (signal.aborted) return undefined;
  // Checkers are pure functions, so the same history and logs need no second check.
  if (isDeepStrictEqual([run.history, run.logs], [history, logs])) return { ...results, history };
  return { ...(await judge(run, testbed, plan.checkLimitMs ?? CHECK_LIMIT_MS)), history: run.history };
}

async function shrinkInTime(
  stored: Omit<StoredFailure, 'file'>,
  reruns: readonly string[][],
  { budgetMs, limitMs, extendsUnderLoad, watch, ...context }: FollowUpContext,
): Promise<ShrunkFailure | undefined> {
  if (budgetMs === undefined || watch.signal.aborted) return undefined;
  // Shrinking compares the results of runs, which is meaningless if the same run gives different results.
  if (reruns.some((failedCheckers) => !failedCheckers.includes(stored.failure.kind)))
    throw new Error('the run did not fail when it was repeated; try --verify-determinism');
  // Most runs pass, and need not load the shrinker.
  const { shrinkFailure } = await import('./shrink.ts');
  const runDirectory = stored.record && stored.directory;
  const now = extendsUnderLoad === true ? createLoadAdjustedClock(context.evaluator) : readRealTime;
  const limit = limitMs === undefined ? undefined : abortOnClock(limitMs, now);
  limit?.addEventListener('abort', () => void context.evaluator?.close());
  const signal = limit ? AbortSignal.any([watch.signal, limit]) : watch.signal;
  try {
    const shrunk = await shrinkFailure(stored, {
      ...context,
      budgetMs,
      now,
      watch: { ...watch, signal },
      runDirectory,
    });
    writeRepro(stored.directory, shrunk.repro);
    return shrunk;
  } catch (error) {
    if (!limit?.aborted) throw error;
    throw new Error('shrinking timed out; use "splitbrain shrink", or --shrink 1m', { cause: error });
  }
}
