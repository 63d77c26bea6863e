/**
 * Runs an experiment again after a fresh start of the application, so that findings.ts can confirm what the experiment
 * has shown. An *experiment* is a *trial*, in which requests overlap or meet a fault, together with the *serial runs*
 * that the trial is compared with: each request alone, and the requests one after the other.
 *
 * The rerun also collects what only the reader of a finding needs: the line of code that has sent each statement, and
 * the exception of each failed request. `toFinding` then converts the rerun into the form that reports store.
 */
import { withOrigins } from '../../external/origins/tracer.ts';
import type { CodePlace } from '../../history/code-place.ts';
import type { Anomaly, RaceFinding, RaceStatement } from '../../history/external/races.ts';
import {
  type AppSession,
  LeakedTransaction,
  type Precautions,
  type Trial,
} from '../execution/app-session.ts';
import { withExceptions } from '../execution/exception.ts';
import type { JudgedAnomaly } from '../judge/evidence.ts';
import { ALONE, type Schedule, isHold, listSerialSchedules } from '../observation/observation.ts';
import { type ObservedStatement, matchStatements } from '../observation/statement.ts';
import type { RouteNames } from '../planning/route-names.ts';
import type { LiveExperiment, SerialRuns } from './experiment.ts';
import { runJobOrders } from './job-orders.ts';
import { repeatSerialRun } from './repeat.ts';

/** How a report marks the statement at which each type of fault was injected. */
const FAULT_EVENTS = { break: 'broken', lose: 'reply lost', kill: 'killed' } as const;

/** The rerun of an experiment. */
export interface Confirmation extends LiveExperiment {
  /** For each statement in `trial.sent`: the line of code that has sent it, or undefined if that is not known. */
  readonly places: readonly (CodePlace | undefined)[];
  /** Maps an instance at which a request has failed to the exception in that instance's log. */
  readonly exceptions: ReadonlyMap<string, string>;
}

/** A trial that has left a transaction open, with its schedule. */
type LeakingRun = LeakedTransaction['run'];

/** Returns undefined if a serial run is not repeatable or leaves a transaction open, because that confirms nothing. */
export async function rerunExperiment(
  session: AppSession,
  experiment: LiveExperiment,
): Promise<Confirmation | undefined> {
  try {
    return await runTrialAndSerialRuns(session, experiment);
  } catch (error) {
    if (error instanceof LeakedTransaction) return undefined;
    throw error;
  }
}

/**
 * Does work that runs trials, and traces the lines of their statements. Returns the work's `result`. If a trial leaves
 * a transaction open, that ends the work, and the trial is returned as `leak` instead.
 */
export async function runUntilLeak<T>(
  session: AppSession,
  work: () => Promise<T>,
): Promise<{ result?: T | undefined; leak?: Confirmation }> {
  const tryWork = (): Promise<{ result?: T; leakingRun?: LeakingRun }> =>
    work().then(
      (result) => ({ result }),
      (error: unknown) => ({ leakingRun: unwrapLeak(error) }),
    );
  const [{ result, leakingRun }, locate] = await withOrigins(session.cluster, tryWork);
  if (leakingRun === undefined) return { result };
  const places = locate(leakingRun.trial.sent);
  return { leak: { ...leakingRun, orders: [], alone: [], places, exceptions: new Map() } };
}

/** Returns the run that a LeakedTransaction carries, and throws any other error again. */
function unwrapLeak(error: unknown): LeakingRun {
  if (error instanceof LeakedTransaction) return error.run;
  throw error;
}

/** The trial runs first, so that nothing that the serial runs leave behind can be the cause of its anomaly. */
async function runTrialAndSerialRuns(
  session: AppSession,
  experiment: LiveExperiment,
): Promise<Confirmation | undefined> {
  const { schedule } = experiment;
  const { requests } = experiment.trial;
  const precautions = { ...experiment.precautions, isCareful: true };
  const runTrial = (): Promise<Trial> =>
    session.run(requests, schedule, precautions).catch((error: unknown) => unwrapLeak(error).trial);
  // After a fault, an exception is expected. Inside the user's tests, there is no instance with a log to read.
  const wantsExceptions = schedule.fault === undefined && !session.isInTests;
  const listFailedInstances = ({ instances, outcomes }: Trial): string[] =>
    instances.filter((_, position) => outcomes[position].type === 'failed');
  const [[trial, locate], exceptions] = await withExceptions(
    session.cluster,
    () => withOrigins(session.cluster, runTrial),
    ([tracedTrial]) => (wantsExceptions ? listFailedInstances(tracedTrial) : []),
  );
  // A leak is judged without serial runs.
  if (trial.leaks?.length)
    return { schedule, precautions, trial, orders: [], alone: [], places: locate(trial.sent), exceptions };

  const serialRuns = await runSerially(session, requests, precautions);
  if (serialRuns === undefined) return undefined;
  const places =
    schedule.fault === 'kill' ? await locateWithoutKill(session, trial, precautions) : locate(trial.sent);
  const jobOrders = isHold(schedule) ? await runJobOrders(session, serialRuns, precautions) : [];
  return { schedule, precautions, trial, jobOrders, ...serialRuns, places, exceptions };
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

/** @param judged an anomaly that the judge has found in the confirmation's trial */
export function toFinding(
  judged: JudgedAnomaly,
  confirmation: Confirmation,
  routes: RouteNames,
): Omit<RaceFinding, 'pairs'> {
  const { decidedBy, isUnread: _isUnread, errorCode: _errorCode, ...anomaly } = judged;
  const { trial, exceptions } = confirmation;
  const { requests, instances, source } = trial;
  const outcomes = trial.outcomes.map((outcome, position) => {
    const exception = outcome.type === 'failed' ? exceptions.get(instances[position]) : undefined;
    return exception === undefined ? outcome : { ...outcome, exception };
  });
  return {
    ...addFormerRouteNames(anomaly, requests, routes),
    requests,
    outcomes,
    statements: toRaceStatements(confirmation, decidedBy),
    ...(source && { test: source.test }),
  };
}

/**
 * An anomaly may be named after a recorded request, which earlier releases name differently: `POST /api/sendOTP` is
 * `POST /api/:id` there. This adds the resulting names of the anomaly, so that users' known failures still match.
 */
function addFormerRouteNames(anomaly: Anomaly, requests: readonly string[], routes: RouteNames): Anomaly {
  const { formerNames = [] } = anomaly;
  const listFormerOrigins = (origin: string, request: string): string[] => {
    // The code of a database error may follow the request, as in `POST /api/sendOTP, error 1062`.
    if (origin !== request && !origin.startsWith(`${request},`)) return [];
    const suffix = origin.slice(request.length);
    return routes.listFormerNames(request).map((formerRequest) => formerRequest + suffix);
  };
  const distinctRequests = [...new Set(requests)];
  const routeNames = [anomaly, ...formerNames].flatMap(({ kind, origin }) => {
    const formerOrigins = distinctRequests.flatMap((request) => listFormerOrigins(origin, request));
    return formerOrigins.map((formerOrigin) => ({ kind, origin: formerOrigin }));
  });
  return routeNames.length === 0 ? anomaly : { ...anomaly, formerNames: [...formerNames, ...routeNames] };
}

/** @param staleRead the statement that has read outdated data, if the judge has found such a statement */
function toRaceStatements(
  { schedule, trial, places }: Confirmation,
  staleRead: ObservedStatement | undefined,
): RaceStatement[] {
  return trial.sent.map((statement, index) => {
    const { by, from: instance, service, text, outcome, reading, isJob } = statement;
    const marks = {
      isJob,
      isStale: statement === staleRead,
      event: findEvent(statement, schedule, trial),
      place: places.at(index),
    };
    // A stored statement omits the marks that are false or undefined.
    const presentMarks = Object.entries(marks).filter(([, mark]) => Boolean(mark));
    return { by, instance, service, text, kind: reading.kind, outcome, ...Object.fromEntries(presentMarks) };
  });
}

function findEvent(
  statement: ObservedStatement,
  { fault, breakpoint }: Schedule,
  trial: Trial,
): RaceStatement['event'] {
  if (trial.leaks?.includes(statement)) return 'left open';
  if (!statement.isAtBreakpoint) return trial.waited.includes(statement) ? 'waited' : undefined;
  if (fault !== undefined) return FAULT_EVENTS[fault];
  return breakpoint?.isInside === true ? 'held inside' : 'held';
}
