/**
 * Passes the result of a race or a fault to the findings, after ruling out harmless explanations. pair.ts and single.ts
 * submit each *experiment*: a *trial*, in which a request was held or has met a fault, together with the undisturbed
 * runs that the trial is compared with. The extra runs here cost time, so they are made only if the trial looks wrong.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { AppSession, Trial } from '../execution/app-session.ts';
import { ALONE, isHold } from '../observation/observation.ts';
import type { LiveExperiment } from './experiment.ts';
import type { Findings } from './findings.ts';
import { runJobOrders } from './job-orders.ts';
import { compareEqualRuns } from './repeat.ts';
import type { Tally } from './tally.ts';

/** What all trials from one starting state, the data on which they begin, have in common. */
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
  if (trial.hold !== 'reached') return;
  const experiment = await recheckNewAnomaly(await addJobOrders(submitted, context), context);
  // A job that has failed in the race may still be retried by its queue, which could repair the data.
  const mayBeRepaired = isHold(schedule) && experiment.trial.awaitsRedelivery;
  if (mayBeRepaired && findings.showsAnomaly(experiment))
    tally.markUnknown(
      trial.requests,
      `A job of ${[...new Set(trial.requests)].join(' or ')} failed in a race, and its retry did not come in time. ` +
        'Shorten its backoff, or raise --operation-timeout',
    );
  else findings.add(experiment);
}

/** If a race of requests with background jobs looks wrong, adds the other orders in which those jobs may run. */
async function addJobOrders(
  experiment: LiveExperiment,
  { session, findings }: StateContext,
): Promise<LiveExperiment> {
  const { schedule, precautions, trial, orders, alone } = experiment;
  const isRaceWithJobs = isHold(schedule) && session.profile.jobs.list(trial.requests).length > 0;
  if (!isRaceWithJobs || !findings.showsAnomaly(experiment)) return experiment;
  const jobOrders = getOrInsert(jobOrdersByRun, orders.at(0) ?? alone[0], () =>
    runJobOrders(session, experiment, precautions),
  );
  return { ...experiment, jobOrders: await jobOrders };
}

/** Rules out two accidents of timing that look like a race. Returns the experiment, possibly with a new trial. */
async function recheckNewAnomaly(
  experiment: LiveExperiment,
  { session, findings }: StateContext,
): Promise<LiveExperiment> {
  const { profile } = session;
  const { schedule, trial, alone } = experiment;
  const precautions = { ...experiment.precautions, isCareful: true };
  // A new minute or day may have begun since the requests ran alone. Running them again shows that as harmless.
  if (findings.showsNewAnomaly(experiment))
    for (const run of new Set(alone))
      compareEqualRuns([run, await session.run(run.requests, ALONE, precautions)], profile);

  // Work that a request does after its response may have come too late for the trial. A careful run waits longer.
  const hasLateWork = profile.data.lagsMs.size > 0;
  if (!hasLateWork || !findings.showsNewAnomaly(experiment)) return experiment;
  const carefulTrial = await session.run(trial.requests, schedule, precautions);
  return carefulTrial.hold === 'reached' ? { ...experiment, trial: carefulTrial } : experiment;
}
