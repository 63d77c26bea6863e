/** Watches an application while no request runs, for as long as its workers need to show their routine. */
import { foundNothing, isBlocking, namePoll, takesWork } from '../../external/statements/polls.ts';
import { type Seen, now } from '../statements/statement.ts';
import type { Traffic } from '../statements/traffic.ts';
import { type Routine, touchesData } from './routine.ts';

/** Work that begins later than this after a response, or after the work before it, shows only through a poll. */
export const PATIENT_MS = 1500;
/** A worker that polls more rarely goes unnoticed. */
export const POLL_INTERVAL_MAX_MS = 15_000;
/** The least time for which a routine is watched. A queue in SQL has chores that come more rarely than its polls. */
const WATCH_MS = { plain: 2 * PATIENT_MS, sqlQueue: 5500 };

/** What the watch waits for. */
export interface Expected {
  /** Nodes that are likely to poll. */
  readonly senders: readonly string[];
  /** See `Application.listEarlyPolls`. */
  readonly names: readonly string[];
  readonly withinMs: number;
}

const name = (statement: Seen): string => namePoll(statement.wire, statement);
const isEmpty = ({ isOpen, outcome }: Seen): boolean => !isOpen && foundNothing(outcome);

/** The nodes whose latest query has found nothing, as that of a worker does before it sleeps. */
export function listSleepers(statements: readonly Seen[]): string[] {
  const queries = statements.filter(touchesData);
  return [...new Map(queries.map((one) => [one.from, one])).values()].filter(isEmpty).map(({ from }) => from);
}

/** Whether it is a blocking command that soon times out. What its worker does then is a part of the routine. */
export function wakesSoon(statement: Seen): boolean {
  const timeoutMs = 1000 * Number(statement.text.split(' ').at(-1));
  return isBlocking(statement) && timeoutMs > 0 && timeoutMs < POLL_INTERVAL_MAX_MS;
}

/** @param begunMs since when the traffic has the statements, and no request has run */
export async function learnRoutine(
  traffic: Traffic,
  routine: Routine,
  { begunMs, signal, ...expected }: Expected & { readonly begunMs: number; readonly signal: AbortSignal },
): Promise<void> {
  let startMs = begunMs;
  const isDone = (): boolean => {
    const { all } = traffic;
    startMs = Math.max(begunMs, findEndOfBacklog(all)) + PATIENT_MS;
    const hasSqlQueue = all.some(({ wire, template }) => wire !== 'redis' && takesWork(template));
    const watchedMs = now() - startMs;
    if (watchedMs < WATCH_MS[hasSqlQueue ? 'sqlQueue' : 'plain']) return false;
    return watchedMs > expected.withinMs || hasShownAll(all, startMs, expected);
  };
  if (!(await traffic.until(() => signal.aborted || isDone(), 3 * POLL_INTERVAL_MAX_MS)))
    startMs = now() - POLL_INTERVAL_MAX_MS;
  const ended = traffic.all.filter(({ isOpen }) => !isOpen).sort((a, b) => a.atMs - b.atMs);
  const isRoutine = (one: Seen): boolean => one.atMs >= startMs || (takesWork(one.template) && isEmpty(one));
  routine.learn(ended.filter(isRoutine), Math.min(POLL_INTERVAL_MAX_MS, now() - begunMs));
  traffic.clear();
}

function hasShownAll(all: readonly Seen[], startMs: number, { senders, names }: Expected): boolean {
  // What follows a poll gets a moment to arrive.
  const shown = all.filter(({ isOpen, atMs }) => !isOpen && atMs >= startMs && atMs < now() - PATIENT_MS / 5);
  const hasPolled = (sender: string): boolean =>
    shown.some((one) => one.from === sender && one.footprint.kind !== 'other' && isEmpty(one)) ||
    all.some((one) => one.from === sender && isBlocking(one));
  const polls = new Set(all.filter(isEmpty).map(name));
  const woken = new Set(shown.map(name));
  return (
    senders.every(hasPolled) &&
    names.every((one) => polls.has(one)) &&
    all.every((one) => !wakesSoon(one) || woken.has(name(one)))
  );
}

/**
 * When a worker last took a job that was left from before the watch. Such a poll finds work, and then none. One that
 * finds work again after that, or the same each time, is a chore.
 */
function findEndOfBacklog(all: readonly Seen[]): number {
  const ended = all.filter((one) => !one.isOpen && touchesData(one));
  const ends = [...Map.groupBy(ended, name).values()].map((own) => {
    const first = own.findIndex((one) => !isEmpty(one));
    const last = own.findLastIndex((one) => !isEmpty(one));
    const isEachNew = new Set(own.map(({ footprint }) => footprint.reply)).size === own.length;
    const isPoll = own.some(isEmpty) || isBlocking(own[0]) || (takesWork(own[0].template) && isEachNew);
    return isPoll && first >= 0 && !own.slice(first, last).some(isEmpty) ? own[last].atMs : 0;
  });
  return Math.max(0, ...ends);
}
