/**
 * Runs an experiment again after a fresh start of the application, to confirm what it has shown. The rerun also
 * collects the line of code that has sent each statement, and the exception of each failed request.
 */
import { withOrigins } from '../../external/origins/tracer.ts';
import type { CodePlace } from '../../history/code-place.ts';
import {
  type AppSession,
  LeakedTransaction,
  type Precautions,
  type Trial,
} from '../execution/app-session.ts';
import { withExceptions } from '../execution/exception.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { ALONE, type Schedule, listSerialSchedules } from '../observation/observation.ts';
import { matchStatements } from '../observation/statement.ts';
import type { LiveExperiment, SerialRuns } from './experiment.ts';
import { runJobOrders } from './job-orders.ts';
import { repeatSerialRun } from './repeat.ts';

export interface Confirmation extends LiveExperiment {
  /** For each statement in `trial.sent`: the line of code that has sent it, or undefined if that is not known. */
  readonly places: readonly (CodePlace | undefined)[];
  /** Maps an instance at which a request has failed to the exception in that instance's log. */
  readonly exceptions: ReadonlyMap<string, string>;
}

type ResultOrLeak<Result, Leak> =
  | { readonly type: 'finished'; readonly result: Result }
  | { readonly type: 'leaked'; readonly leak: Leak };

/** Returns undefined if a serial run is not repeatable or leaks, because that confirms nothing. */
export async function rerunExperiment(
  session: AppSession,
  experiment: LiveExperiment,
): Promise<Confirmation | undefined> {
  const ending = await catchLeakedRun(runTrialAndSerialRuns(session, experiment));
  return ending.type === 'finished' ? ending.result : undefined;
}

/** Does work that runs requests. If a run leaks, that ends the work, and the run is returned with its lines of code. */
export async function runUntilLeak<T>(
  session: AppSession,
  work: () => Promise<T>,
): Promise<ResultOrLeak<T, Confirmation>> {
  const [ending, locate] = await withOrigins(session.cluster, () => catchLeakedRun(work()));
  if (ending.type === 'finished') return ending;
  const places = locate(ending.leak.trial.sent);
  return { type: 'leaked', leak: { ...ending.leak, orders: [], alone: [], places, exceptions: new Map() } };
}

async function catchLeakedRun<T>(work: Promise<T>): Promise<ResultOrLeak<T, LeakedTransaction['run']>> {
  try {
    return { type: 'finished', result: await work };
  } catch (error) {
    if (error instanceof LeakedTransaction) return { type: 'leaked', leak: error.run };
    throw error;
  }
}

/** The trial runs first, so that nothing that the serial runs leave behind can be the cause of its anomaly. */
async function runTrialAndSerialRuns(
  session: AppSession,
  experiment: LiveExperiment,
): Promise<Confirmation | undefined> {
  const { schedule } = experiment;
  const { requests } = experiment.trial;
  const precautions = { ...experiment.precautions, awaitsSlowJobs: true };
  const { trial, locateStatements, exceptions } = await traceTrial(session, requests, schedule, precautions);
  // A leak is judged without serial runs.
  if (trial.leaks?.length)
    return { schedule, precautions, trial, orders: [], alone: [], places: locateStatements(), exceptions };

  const serialRuns = await runSerially(session, requests, precautions);
  if (serialRuns === undefined) return undefined;
  const places =
    schedule.fault === 'kill' ? await locateWithoutKill(session, trial, precautions) : locateStatements();
  const jobOrders = schedule.breakpoint ? await runJobOrders(session, serialRuns, precautions) : [];
  return { schedule, precautions, trial, jobOrders, ...serialRuns, places, exceptions };
}

interface TracedTrial extends Pick<Confirmation, 'trial' | 'exceptions'> {
  readonly locateStatements: () => Confirmation['places'];
}

/** Runs a trial while the tracer and the instances' logs are watched. A trial that leaks is returned like any other. */
async function traceTrial(
  session: AppSession,
  requests: readonly string[],
  schedule: TrialPlan,
  precautions: Precautions,
): Promise<TracedTrial> {
  const runWithTracer = async (): Promise<Omit<TracedTrial, 'exceptions'>> => {
    const runTrial = () => catchLeakedRun(session.run(requests, schedule, precautions));
    const [ending, locate] = await withOrigins(session.cluster, runTrial);
    const trial = ending.type === 'finished' ? ending.result : ending.leak.trial;
    return { trial, locateStatements: () => locate(trial.sent) };
  };
  // After a fault, an exception is expected. Inside the user's tests, there is no instance with a log to read.
  const wantsExceptions = schedule.fault === undefined && !session.isInTests;
  const [traced, exceptions] = await withExceptions(session.cluster, runWithTracer, ({ trial }) =>
    wantsExceptions ? listFailedInstances(trial) : [],
  );
  return { ...traced, exceptions };
}

function listFailedInstances({ instances, outcomes }: Trial): string[] {
  return instances.filter((_, position) => outcomes[position].type === 'failed');
}

/** Runs each request alone, and a pair in both orders. Returns undefined if any of these runs is not repeatable. */
async function runSerially(
  session: AppSession,
  requests: readonly string[],
  precautions: Precautions,
): Promise<SerialRuns | undefined> {
  const distinctNames = [...new Set(requests)];
  const pairSchedules = requests.length === 2 ? listSerialSchedules(requests) : [];
  const aloneRuns: Trial[] = [];
  const orders: Trial[] = [];
  for (const name of distinctNames) aloneRuns.push(await session.run([name], ALONE, precautions));
  for (const schedule of pairSchedules) orders.push(await session.run(requests, schedule, precautions));

  const isRepeatable = async (run: Trial, schedule: Schedule): Promise<boolean> =>
    (await repeatSerialRun(session, run, schedule, precautions)).difference === undefined;
  for (const run of aloneRuns) if (!(await isRepeatable(run, ALONE))) return undefined;
  for (const [index, run] of orders.entries())
    if (!(await isRepeatable(run, pairSchedules[index]))) return undefined;
  return { alone: requests.map((name) => aloneRuns[distinctNames.indexOf(name)]), orders };
}

/**
 * The tracer learns the line of a statement when the reply arrives, and a killed process never reads its reply. So this
 * runs the request again without the kill, and takes the lines from the same statements in that run.
 */
async function locateWithoutKill(
  session: AppSession,
  { requests, sent }: Trial,
  precautions: Precautions,
): Promise<Confirmation['places']> {
  const [alone, locate] = await withOrigins(session.cluster, () => session.run(requests, ALONE, precautions));
  const placesByStatement = new Map(locate(alone.sent).map((place, index) => [alone.sent[index], place]));
  return matchStatements(sent, alone.sent).map(
    (counterpart) => counterpart && placesByStatement.get(counterpart),
  );
}
