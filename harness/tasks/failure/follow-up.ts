/**
 * What happens after a failure, in every command and on every runtime: it is stored (store.ts), repeated, shrunk and
 * diagnosed (shrink.ts), and its reports are written again. The verdict stands if a step after the first one fails.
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

interface FollowUpContext extends FailureContext {
  /** Time for shrinking. Absent: the failure is not shrunk. */
  readonly budgetMs?: number | undefined;
  /** Whether the budget is a default, which a busy machine may stretch. */
  readonly isPatient?: boolean;
  /** Closes the evaluator after this much shrinking, whatever its runs cost. */
  readonly limitMs?: number;
}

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
  const attempt = <T>(problem: string, step: Promise<T>): Promise<T | undefined> =>
    step.catch((error: unknown) => {
      if (!watch.signal.aborted) watch.observer.phase(`${problem}: ${messageOf(error)}`);
      return undefined;
    });
  const reruns: string[][] = [];
  if (runtime.simulates) {
    // A failure that was found in memory has failed twice by now.
    const needsRerun = record !== undefined && !stored.isRerun;
    const failed = needsRerun
      ? await attempt('the failing run was not repeated', repeat(scenario, record, context))
      : [failure.kind];
    if (failed === undefined) return stored;
    reruns.push(failed);
  }
  const shrunk = await attempt('the failing run was not shrunk', shrinkInTime(stored, reruns, context));
  if (record === undefined || (shrunk === undefined && reruns.length === 0)) return { ...stored, shrunk };
  const updated = updateReports({ directory, record }, shrunk?.diagnosis, reruns);
  return {
    ...stored,
    ...(await attempt('the reports could not be updated after shrinking', updated)),
    shrunk,
  };
}

/** Simulates the run again, and returns the checks that fail. A run that was cut short cannot be compared. */
async function repeat(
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
  { budgetMs, limitMs, isPatient, watch, ...context }: FollowUpContext,
): Promise<ShrunkFailure | undefined> {
  if (budgetMs === undefined || watch.signal.aborted) return undefined;
  // An experiment proves nothing if the result changes on its own.
  if (reruns.some((failed) => !failed.includes(stored.failure.kind)))
    throw new Error('the run did not fail when it was repeated; try --verify-determinism');
  // Most runs pass, and need not load the shrinker.
  const { shrinkFailure } = await import('./shrink.ts');
  const runDirectory = stored.record && stored.directory;
  const now = isPatient === true ? createLoadAdjustedClock(context.evaluator) : readRealTime;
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
