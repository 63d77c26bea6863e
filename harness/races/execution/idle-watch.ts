/** Watches an application while no request runs, for as long as its workers need to show their idle traffic. */
import {
  type SentStatement,
  digestReply,
  foundNothing,
  isBlocking,
  now,
  touchesData,
} from '../observation/statement.ts';
import type { IdleTraffic } from '../profile/idle-traffic.ts';
import { PATIENT_MS } from '../profile/profile.ts';
import type { Traffic } from './traffic.ts';

/** A worker that polls more rarely goes unnoticed. */
export const POLL_INTERVAL_MAX_MS = 15_000;
/** The least time of a watch. A queue in SQL has cleanups that come more rarely than its polls. */
const WATCH_MS = { plain: 2 * PATIENT_MS, sqlQueue: 5500 };

/** What the watch waits for. */
interface Expectation {
  /** Nodes that are likely to poll. */
  readonly senders: readonly string[];
  /** See `Application.listEarlyPolls`. */
  readonly pollNames: readonly string[];
  readonly withinMs: number;
  /** Since when the traffic has the statements, and no request has run. */
  readonly begunMs: number;
  readonly signal: AbortSignal;
}

const takesWork = ({ traits }: SentStatement): boolean => traits.takesWork === true;
const listEnded = (statements: readonly SentStatement[]): SentStatement[] =>
  statements.filter(({ isOpen }) => !isOpen);

/** The nodes whose latest query has found nothing, as that of a worker does before it sleeps. */
export function listSleepers(statements: readonly SentStatement[]): string[] {
  const latest = new Map(statements.filter(touchesData).map((query) => [query.from, query]));
  return [...latest.values()].filter(foundNothing).map(({ from }) => from);
}

/** Whether it is a blocking command that soon times out. What its worker does then is idle traffic too. */
export function wakesSoon({ traits: { blocksMs = Infinity } }: SentStatement): boolean {
  return blocksMs < POLL_INTERVAL_MAX_MS;
}

export async function learnIdleTraffic(
  traffic: Traffic,
  idle: IdleTraffic,
  expectation: Expectation,
): Promise<void> {
  const { begunMs, withinMs, signal } = expectation;
  let startMs = begunMs;
  const isDone = (): boolean => {
    const statements = traffic.withIdle;
    startMs = Math.max(begunMs, findEndOfBacklog(statements)) + PATIENT_MS;
    const hasSqlQueue = statements.filter(takesWork).some(({ dataKind }) => dataKind === 'row');
    const watchedMs = now() - startMs;
    if (watchedMs < WATCH_MS[hasSqlQueue ? 'sqlQueue' : 'plain']) return false;
    return watchedMs > withinMs || hasShownAll(statements, startMs, expectation);
  };
  if (!(await traffic.until(isDone, 3 * POLL_INTERVAL_MAX_MS, signal)))
    startMs = now() - POLL_INTERVAL_MAX_MS;
  const ended = listEnded(traffic.withIdle).sort((a, b) => a.atMs - b.atMs);
  const isEmptyPoll = (statement: SentStatement): boolean => takesWork(statement) && foundNothing(statement);
  const shown = ended.filter((statement) => statement.atMs >= startMs || isEmptyPoll(statement));
  idle.learn(shown, Math.min(POLL_INTERVAL_MAX_MS, now() - begunMs));
  traffic.clear();
}

function hasShownAll(
  statements: readonly SentStatement[],
  startMs: number,
  { senders, pollNames }: Expectation,
): boolean {
  // What follows a poll gets a moment to arrive.
  const shown = listEnded(statements).filter(({ atMs }) => atMs >= startMs && atMs < now() - PATIENT_MS / 5);
  const emptyPolls = shown.filter(foundNothing).filter(({ footprint }) => footprint.kind !== 'other');
  const pollers = new Set([...emptyPolls, ...statements.filter(isBlocking)].map(({ from }) => from));
  const emptyNames = new Set(statements.filter(foundNothing).map(({ pollName }) => pollName));
  const woken = new Set(shown.map(({ pollName }) => pollName));
  if (!pollers.isSupersetOf(new Set(senders))) return false;
  return (
    emptyNames.isSupersetOf(new Set(pollNames)) &&
    statements.filter(wakesSoon).every(({ pollName }) => woken.has(pollName))
  );
}

/**
 * When a worker last took a job that was left from before the watch. Such a poll finds work, and then none. A statement
 * that finds work again after that, or the same work each time, is a cleanup.
 */
function findEndOfBacklog(statements: readonly SentStatement[]): number {
  const byName = Map.groupBy(listEnded(statements).filter(touchesData), ({ pollName }) => pollName);
  const ends = [...byName.values()].map((repetitions) => {
    const first = repetitions.findIndex((statement) => !foundNothing(statement));
    const last = repetitions.findLastIndex((statement) => !foundNothing(statement));
    if (first < 0 || repetitions.slice(first, last).some(foundNothing)) return 0;
    const takesNewWork =
      takesWork(repetitions[0]) && new Set(repetitions.map(digestReply)).size === repetitions.length;
    const isPoll = repetitions.some(foundNothing) || isBlocking(repetitions[0]) || takesNewWork;
    return isPoll ? repetitions[last].atMs : 0;
  });
  return Math.max(0, ...ends);
}
