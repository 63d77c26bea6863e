/**
 * Watches an application while no request runs, to learn its idle traffic. A short watch misses a slow worker, and a
 * long one delays the search, so it ends as soon as every expected worker has polled. The time in which workers finish
 * a backlog of earlier jobs does not count, because those jobs would be mistaken for idle traffic.
 */
import {
  type SentStatement,
  digestReply,
  foundNothing,
  isBlocking,
  now,
  touchesData,
} from '../observation/statement.ts';
import type { IdleTraffic } from '../profile/idle-traffic.ts';
import { LATE_WORK_WAIT_MS } from '../profile/lags.ts';
import type { Traffic } from './traffic.ts';

/** The longest wait for a worker's poll. A worker that polls more rarely goes unnoticed. */
export const POLL_INTERVAL_MAX_MS = 15_000;
/** The shortest watch after the backlog. A queue in SQL needs longer, because its cleanups are rarer than its polls. */
const WATCH_MIN_MS = { normal: 2 * LATE_WORK_WAIT_MS, sqlQueue: 5500 };
/** The longest watch, including the backlog. Only a backlog that never ends reaches this limit. */
const WATCH_MAX_MS = 3 * POLL_INTERVAL_MAX_MS;
/** The watch goes on for this long after a poll, so that it also sees the statements that follow the poll. */
const FOLLOW_UP_MS = 300;

interface IdleWatchOptions {
  /** The instances that are likely to poll. */
  readonly expectedSenders: readonly string[];
  /** The polls that instances sent when they started (`Application.listEarlyPolls`), and are likely to send again. */
  readonly expectedPollNames: readonly string[];
  /** How long after the backlog to wait for those expected polls. */
  readonly withinMs: number;
  /** Since when no request has run and `traffic` has kept all statements, in milliseconds since 1970. */
  readonly begunMs: number;
  readonly signal: AbortSignal;
}

type Statements = readonly SentStatement[];

/** Whether the form of the statement shows that it takes jobs from a queue, as `SKIP LOCKED` does. */
const isQueueStatement = ({ traits }: SentStatement): boolean => traits.takesWork === true;
const listEnded = (statements: Statements): SentStatement[] => statements.filter(({ isOpen }) => !isOpen);

/** Returns the instances whose latest query has found nothing. That is how a worker looks just before it sleeps. */
export function listLikelyWorkers(statements: Statements): string[] {
  const latestByInstance = new Map(statements.filter(touchesData).map((query) => [query.from, query]));
  return [...latestByInstance.values()].filter(foundNothing).map(({ from }) => from);
}

/**
 * Whether the statement is a blocking command, such as `BRPOP jobs 5`, that times out within a watch. What its worker
 * does after the timeout is idle traffic too, so the watch waits for that.
 */
export function isShortBlockingCommand({ traits: { blocksMs } }: SentStatement): boolean {
  return blocksMs !== undefined && blocksMs < POLL_INTERVAL_MAX_MS;
}

/** Watches `traffic` for as long as needed, passes the idle traffic to `idle`, and clears `traffic`. */
export async function learnIdleTraffic(
  traffic: Traffic,
  idle: IdleTraffic,
  options: IdleWatchOptions,
): Promise<void> {
  const { begunMs, signal } = options;
  const isDone = (): boolean => hasWatchedEnough(traffic.allStatements, options);
  const hasEndedInTime = await traffic.until(isDone, WATCH_MAX_MS, signal);
  // If the backlog never ends, its latest part counts as idle traffic.
  const idleSinceMs = hasEndedInTime
    ? findIdleSinceMs(traffic.allStatements, begunMs)
    : now() - POLL_INTERVAL_MAX_MS;

  // A poll that finds its queue empty is idle traffic even during the backlog.
  const isEmptyPoll = (statement: SentStatement): boolean =>
    isQueueStatement(statement) && foundNothing(statement);
  const idleStatements = listEnded(traffic.allStatements)
    .sort((a, b) => a.atMs - b.atMs)
    .filter((statement) => statement.atMs >= idleSinceMs || isEmptyPoll(statement));
  const watchedMs = Math.min(POLL_INTERVAL_MAX_MS, now() - begunMs);
  idle.learn(idleStatements, watchedMs);
  traffic.clear();
}

function hasWatchedEnough(statements: Statements, options: IdleWatchOptions): boolean {
  const idleSinceMs = findIdleSinceMs(statements, options.begunMs);
  const hasSqlQueue = statements.filter(isQueueStatement).some(({ dataKind }) => dataKind === 'row');
  const idleMs = now() - idleSinceMs;
  if (idleMs < (hasSqlQueue ? WATCH_MIN_MS.sqlQueue : WATCH_MIN_MS.normal)) return false;
  return idleMs > options.withinMs || hasSeenExpectedPolls(statements, idleSinceMs, options);
}

function hasSeenExpectedPolls(
  statements: Statements,
  idleSinceMs: number,
  { expectedSenders, expectedPollNames }: IdleWatchOptions,
): boolean {
  const completed = listEnded(statements).filter(
    ({ atMs }) => atMs >= idleSinceMs && atMs < now() - FOLLOW_UP_MS,
  );
  const emptyPolls = completed.filter(foundNothing).filter(({ footprint }) => footprint.kind !== 'other');
  const pollingInstances = new Set([...emptyPolls, ...statements.filter(isBlocking)].map(({ from }) => from));
  if (!expectedSenders.every((sender) => pollingInstances.has(sender))) return false;

  const emptyPollNames = new Set(statements.filter(foundNothing).map(({ pollName }) => pollName));
  if (!expectedPollNames.every((pollName) => emptyPollNames.has(pollName))) return false;

  // Each blocking command with a short timeout must have timed out once.
  const completedNames = new Set(completed.map(({ pollName }) => pollName));
  return statements.filter(isShortBlockingCommand).every(({ pollName }) => completedNames.has(pollName));
}

/** Returns from when on the application counts as idle, in milliseconds since 1970. */
function findIdleSinceMs(statements: Statements, begunMs: number): number {
  const repetitionsByName = Map.groupBy(
    listEnded(statements).filter(touchesData),
    ({ pollName }) => pollName,
  );
  const lastClaimsMs = [...repetitionsByName.values()].flatMap(
    (repetitions) => findLastBacklogClaim(repetitions)?.atMs ?? [],
  );
  // The last job of the backlog, or the work of the last request, gets some time to finish.
  return Math.max(begunMs, ...lastClaimsMs) + LATE_WORK_WAIT_MS;
}

/**
 * Takes the repetitions of one statement, and returns the last repetition that has taken a job of the backlog, if any.
 * A poll with a backlog finds rows in one unbroken series, as in "job, job, nothing, nothing". A statement that finds
 * rows again after it has found none, or that finds the same rows each time, is a cleanup instead.
 */
function findLastBacklogClaim(repetitions: Statements): SentStatement | undefined {
  const foundRows = (statement: SentStatement): boolean => !foundNothing(statement);
  if (!repetitions.some(foundRows)) return undefined;
  const series = repetitions.slice(
    repetitions.findIndex(foundRows),
    repetitions.findLastIndex(foundRows) + 1,
  );
  if (series.some(foundNothing)) return undefined;
  const [example] = repetitions;
  const takesNewJobEachTime =
    isQueueStatement(example) && new Set(repetitions.map(digestReply)).size === repetitions.length;
  const isPoll = repetitions.some(foundNothing) || isBlocking(example) || takesNewJobEachTime;
  return isPoll ? series.at(-1) : undefined;
}
