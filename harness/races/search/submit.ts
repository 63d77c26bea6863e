/** Hands a disturbed trial to the findings, after the runs that may explain what it shows. */
import { getOrInsert } from '../../base/collections.ts';
import type { AppSession, Trial } from '../execution/app-session.ts';
import { ALONE, isHold } from '../observation/observation.ts';
import type { LiveExperiment } from './experiment.ts';
import type { Findings } from './findings.ts';
import { runJobOrders } from './job-orders.ts';
import { compareEqualRuns } from './repeat.ts';
import type { Tally } from './tally.ts';

/** What the trials from one starting state share. */
export interface StateContext {
  /** It has entered the starting state. */
  readonly session: AppSession;
  readonly findings: Findings;
  readonly tally: Tally;
}

/** By the first serial run of the pair or request. */
const jobOrders = new WeakMap<Trial, Promise<Trial[]>>();

/**
 * Work that came too late for its trial looks like a race, and so does a minute or a day that has ended since the
 * survey. So a trial that shows something new is made again, and so are its requests alone.
 */
export async function submit(
  given: LiveExperiment,
  { session, findings, tally }: StateContext,
): Promise<void> {
  const { profile } = session;
  const { schedule, precautions, trial, orders, alone } = given;
  if (trial.hold !== 'reached') return;
  const careful = { ...precautions, isCareful: true };
  const holdsJobs = isHold(schedule) && profile.jobs.list(trial.requests).length > 0;
  let experiment = given;
  if (holdsJobs && findings.isWrong(given)) {
    const runs = getOrInsert(jobOrders, orders.at(0) ?? alone[0], () =>
      runJobOrders(session, given, precautions),
    );
    experiment = { ...given, jobOrders: await runs };
  }
  if (findings.isNew(experiment))
    for (const run of new Set(alone))
      compareEqualRuns([run, await session.run(run.requests, ALONE, careful)], profile);
  if (profile.data.lags.size > 0 && findings.isNew(experiment)) {
    const again = await session.run(trial.requests, schedule, careful);
    if (again.hold === 'reached') experiment = { ...experiment, trial: again };
  }
  const mayBeRepaired = isHold(schedule) && experiment.trial.awaitsRedelivery;
  if (mayBeRepaired && findings.isWrong(experiment))
    tally.markUnknown(
      trial.requests,
      `A job of ${[...new Set(trial.requests)].join(' or ')} failed in a race, and its retry did not come in time. ` +
        'Shorten its backoff, or raise --operation-timeout',
    );
  else findings.add(experiment);
}
