/** Runs an experiment again after a fresh start, and collects what a reader needs: statements, lines and exceptions. */
import { withOrigins } from '../../external/origins/tracer.ts';
import type { CodePlace } from '../../history/code-place.ts';
import type { RaceFinding, RaceStatement } from '../../history/external/races.ts';
import {
  type AppSession,
  LeakedTransaction,
  type Precautions,
  type Trial,
} from '../execution/app-session.ts';
import { withExceptions } from '../execution/exception.ts';
import type { JudgedAnomaly } from '../judge/evidence.ts';
import { ALONE, type Schedule, isHold, listOrders } from '../observation/observation.ts';
import { type ObservedStatement, matchStatements } from '../observation/statement.ts';
import type { RouteNames } from '../planning/route-names.ts';
import type { LiveExperiment, SerialRuns } from './experiment.ts';
import { runJobOrders } from './job-orders.ts';
import { repeat } from './repeat.ts';

const EVENTS = { break: 'broken', lose: 'reply lost', kill: 'killed' } as const;

export interface Confirmation extends LiveExperiment {
  /** For each statement of the trial. */
  readonly places: readonly (CodePlace | undefined)[];
  /** By instance. */
  readonly exceptions: ReadonlyMap<string, string>;
}

/**
 * The trial comes first, so that nothing that its serial runs leave behind can cause it. Returns undefined if a serial
 * run does not repeat, or leaves a transaction open.
 */
export function runAgain(session: AppSession, experiment: LiveExperiment): Promise<Confirmation | undefined> {
  return runWithSerialRuns(session, experiment).catch((error: unknown) => void readLeak(error));
}

/** Runs trials after a fresh start. If one of them leaves a transaction open, that ends the work, and is the result. */
export async function runUntilLeak<T>(
  session: AppSession,
  work: () => Promise<T>,
): Promise<{ result?: T | undefined; leak?: Confirmation }> {
  const [{ result, run }, locate] = await withOrigins<{ result?: T; run?: LeakedTransaction['run'] }>(
    session.cluster,
    () =>
      work().then(
        (value) => ({ result: value }),
        (error: unknown) => ({ run: readLeak(error) }),
      ),
  );
  if (run === undefined) return { result };
  return { leak: { ...run, orders: [], alone: [], places: locate(run.trial.sent), exceptions: new Map() } };
}

/** Throws any other error again. */
function readLeak(error: unknown): LeakedTransaction['run'] {
  if (error instanceof LeakedTransaction) return error.run;
  throw error;
}

async function runWithSerialRuns(
  session: AppSession,
  experiment: LiveExperiment,
): Promise<Confirmation | undefined> {
  const {
    schedule,
    trial: { requests },
  } = experiment;
  const precautions = { ...experiment.precautions, isCareful: true };
  const wantsExceptions = schedule.fault === undefined && !session.isInTests;
  const [[trial, locate], exceptions] = await withExceptions(
    session.cluster,
    () =>
      withOrigins(session.cluster, () =>
        session.run(requests, schedule, precautions).catch((error: unknown) => readLeak(error).trial),
      ),
    ([{ instances, outcomes }]) =>
      wantsExceptions ? instances.filter((_, at) => outcomes[at].type === 'failed') : [],
  );
  if (trial.leaks?.length)
    return { schedule, precautions, trial, orders: [], alone: [], places: locate(trial.sent), exceptions };
  const serialRuns = await runSerially(session, requests, precautions);
  if (serialRuns === undefined) return undefined;
  const places =
    schedule.fault === 'kill' ? await locateWithoutKill(session, trial, precautions) : locate(trial.sent);
  const jobOrders = isHold(schedule) ? await runJobOrders(session, serialRuns, precautions) : [];
  return { schedule, precautions, trial, jobOrders, ...serialRuns, places, exceptions };
}

export function toFinding(
  { decidedBy, isUnread: _, errorCode: _code, ...anomaly }: JudgedAnomaly,
  confirmation: Confirmation,
  routes: RouteNames,
): Omit<RaceFinding, 'pairs'> {
  const { schedule, trial, places, exceptions } = confirmation;
  const { requests, instances, source } = trial;
  const outcomes = trial.outcomes.map((outcome, position) => {
    const exception = outcome.type === 'failed' ? exceptions.get(instances[position]) : undefined;
    return exception === undefined ? outcome : { ...outcome, exception };
  });
  const statements = trial.sent.map((statement, at): RaceStatement => {
    const { by, from: instance, service, text, outcome, reading, isJob } = statement;
    const marks = {
      isJob,
      isStale: statement === decidedBy,
      event: findEvent(statement, schedule, trial),
      place: places.at(at),
    };
    const given = Object.entries(marks).filter(([, mark]) => Boolean(mark));
    return { by, instance, service, text, kind: reading.kind, outcome, ...Object.fromEntries(given) };
  });
  const { formerNames = [] } = anomaly;
  // The name of a warning may have the code of an error after its request.
  const formerRoutes = [anomaly, ...formerNames].flatMap(({ kind, origin }) =>
    [...new Set(requests)]
      .filter((request) => `${origin},`.startsWith(`${request},`))
      .flatMap((request) =>
        routes.listFormer(request).map((former) => ({ kind, origin: former + origin.slice(request.length) })),
      ),
  );
  const named =
    formerRoutes.length === 0 ? anomaly : { ...anomaly, formerNames: [...formerNames, ...formerRoutes] };
  return { ...named, requests, outcomes, statements, ...(source && { test: source.test }) };
}

function findEvent(
  statement: ObservedStatement,
  { fault, breakpoint }: Schedule,
  trial: Trial,
): RaceStatement['event'] {
  if (trial.leaks?.includes(statement)) return 'left open';
  if (!statement.isAtBreakpoint) return trial.waited.includes(statement) ? 'waited' : undefined;
  if (fault !== undefined) return EVENTS[fault];
  return breakpoint?.isInside === true ? 'held inside' : 'held';
}

/** A statement gets its line with its reply, which a killed process never reads. So a run without the kill tells. */
async function locateWithoutKill(
  session: AppSession,
  { requests, sent }: Trial,
  precautions: Precautions,
): Promise<Confirmation['places']> {
  const [alone, locate] = await withOrigins(session.cluster, () => session.run(requests, ALONE, precautions));
  const places = new Map(
    locate(alone.sent).map((place, at) => [alone.sent[at] as ObservedStatement | undefined, place]),
  );
  return matchStatements(sent, alone.sent).map((counterpart) => places.get(counterpart));
}

/** Undefined if any of the runs does not repeat. */
async function runSerially(
  session: AppSession,
  requests: readonly string[],
  precautions: Precautions,
): Promise<SerialRuns | undefined> {
  const distinct = [...new Set(requests)];
  const plans = [
    ...distinct.map((name) => [[name], ALONE] as const),
    ...(requests.length === 2 ? listOrders(requests).map((schedule) => [requests, schedule] as const) : []),
  ];
  const runs: Trial[] = [];
  for (const [names, schedule] of plans) runs.push(await session.run(names, schedule, precautions));
  for (const [at, [, schedule]] of plans.entries())
    if ((await repeat(session, runs[at], schedule, precautions)).difference !== undefined) return undefined;
  return { alone: requests.map((name) => runs[distinct.indexOf(name)]), orders: runs.slice(distinct.length) };
}
