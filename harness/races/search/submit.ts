/**
 * Passes an experiment to the judge, after ruling out three harmless explanations of an anomaly: jobs have run in
 * another order, the clock has moved on, or work has come late. Each costs further runs, so it is examined only if the
 * trial looks wrong.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { ALONE, isHold } from '../observation/observation.ts';
import type { LiveExperiment } from './experiment.ts';
import type { Findings } from './findings.ts';
import { runJobOrders } from './job-orders.ts';
import { compareEqualRuns } from './repeat.ts';
import type { Tally } from './tally.ts';

export interface StateContext {
  /** The running application. The session has entered the starting state. */
  readonly session: AppSession;
  readonly findings: Findings;
  readonly tally: Tally;
}

/** Caches `runJobOrders` for all trials of one pair or request. The key is the first serial run, which they share. */
const jobOrdersByRun = new WeakMap<Trial, Promise<Trial[]>>();

/** Ignores a trial that has not reached the statement at which it was to be disturbed. */
export async function submitExperiment(submitted: LiveExperiment, context: StateContext): Promise<void> {
  const { findings, tally } = context;
  const { schedule, trial } = submitted;
  if (trial.breakpointResult !== 'reached') return;
  const withJobOrders = await addJobOrders(submitted, context);
  await relearnNoise(withJobOrders, context);
  const experiment = await awaitLateWork(withJobOrders, context);

  // A job that has failed in the race may still be retried by its queue, which could repair the data.
  const mayBeRepaired = isHold(schedule) && experiment.trial.awaitsRedelivery;
  if (mayBeRepaired && findings.suspicions.showsAnomaly(experiment))
    tally.markUnknown(
      trial.requests,
      `A job of ${[...new Set(trial.requests)].join(' or ')} failed in a race, and its retry did not come in time. ` +
        'Shorten its backoff, or raise --operation-timeout',
    );
  else findings.suspicions.add(experiment);
}

/** If a trial of requests with background jobs looks wrong, adds the other orders in which those jobs may run. */
async function addJobOrders(
  experiment: LiveExperiment,
  { session, findings }: StateContext,
): Promise<LiveExperiment> {
  const { precautions, trial, orders, alone } = experiment;
  const hasJobs = session.profile.jobs.list(trial.requests).length > 0;
  if (!hasJobs || !findings.suspicions.showsAnomaly(experiment)) return experiment;
  const jobOrders = jobOrdersByRun.getOrInsertComputed(orders.at(0) ?? alone[0], () =>
    runJobOrders(session, experiment, precautions),
  );
  return { ...experiment, jobOrders: await jobOrders };
}

/**
 * A new minute or day may have begun since the requests ran alone, which changes the dates that they write. Running
 * them alone again teaches the profile that such values are noise.
 */
async function relearnNoise(experiment: LiveExperiment, { session, findings }: StateContext): Promise<void> {
  if (!findings.suspicions.showsNewAnomaly(experiment)) return;
  const precautions = { ...experiment.precautions, awaitsSlowJobs: true };
  for (const earlierRun of new Set(experiment.alone)) {
    const laterRun = await session.run(earlierRun.requests, ALONE, precautions);
    compareEqualRuns([earlierRun, laterRun], session.profile);
  }
}

/**
 * Work that a request does after its response may have come too late for the trial. If the application is known to do
 * such work, this returns the experiment with a new trial that has waited longer.
 */
async function awaitLateWork(
  experiment: LiveExperiment,
  { session, findings }: StateContext,
): Promise<LiveExperiment> {
  const hasLateWork = session.profile.data.lagsMs.size > 0;
  if (!hasLateWork || !findings.suspicions.showsNewAnomaly(experiment)) return experiment;
  const precautions = { ...experiment.precautions, awaitsSlowJobs: true };
  const slowTrial = await session.run(experiment.trial.requests, experiment.schedule, precautions);
  return slowTrial.breakpointResult === 'reached' ? { ...experiment, trial: slowTrial } : experiment;
}
