/**
 * Finds, for each dispatch (a worker's request for a job), the most urgent job that was waiting. When a job is due is
 * computed from its submission and its attempts. The queue's own `state` and `dueAt` are not trusted.
 *
 * In the order of commands, each wait covers a range of dispatches. The waits claim their ranges from the most urgent
 * one down and skip what is already claimed, so the time is O(n log n).
 */
import { firstIndexWhere } from '../../../harness/base/searching.ts';
import type { Call } from '../../../harness/history/operation.ts';
import type { Evidence } from './evidence.ts';
import { isOccurrence, requestIdOf } from './lives.ts';
import type { Job, Moment } from './records.ts';

/** A job waits from the command with index `from` and the time `dueAt` on, until the command `until` ends that. */
interface Wait {
  readonly job: Job;
  readonly from: number;
  readonly dueAt: number;
  readonly until: number;
}

export interface Dispatch {
  readonly moment: Moment;
  /** Absent if the worker got no job. */
  readonly job?: Job;
  readonly call: Call | undefined;
  waiting?: Wait;
}

/** Negative if `a` must start before `b`. */
export function byUrgency(a: Job, b: Job): number {
  return b.spec.priority - a.spec.priority || a.submitted.index - b.submitted.index;
}

/** The earliest time for a job's next attempt, after this number of attempts. */
export function dueAfter(count: number, { id, spec, submitted, attempts, revivals }: Job): number {
  if (count === 0) {
    if (isOccurrence(id)) return Date.parse(id.split('@')[1]);
    return Math.max(spec.at, submitted.time + spec.delayMs);
  }
  const revival = revivals.findLast((each) => each.attempts <= count);
  if (revival?.attempts === count) return revival.at.time;
  const { state, ended, renewedAt } = attempts[count - 1];
  const endedAt = state === 'failed' && ended !== null ? ended.time : renewedAt + spec.visibilityMs;
  const attemptsInLife = count - (revival?.attempts ?? 0);
  return endedAt + Math.min(spec.backoffMsMax, spec.backoffMs * 2 ** (attemptsInLife - 1));
}

/** The index of the command that made a job done, or Infinity. */
export function indexOfDone(job: Job | undefined): number {
  return job?.state === 'done' && job.ended !== null ? job.ended.index : Infinity;
}

/** The waits of a job: one before its first attempt, and one after each attempt that leaves it another. */
function waitsOf(job: Job, { byId, fullAt }: Evidence, acceptedAt: ReadonlyMap<string, number>): Wait[] {
  const { id, spec, submitted, attempts, revivals } = job;
  // An occurrence waits from the submission of its schedule on. So it counts as late if the queue creates it late,
  // unless the queue was full until then.
  const wasQueueFull =
    isOccurrence(id) &&
    fullAt.values().some(({ index, time }) => index < submitted.index && time >= dueAfter(0, job));
  const accepted = wasQueueFull ? submitted.index : (acceptedAt.get(requestIdOf(id)) ?? submitted.index);
  const released = Math.max(accepted, ...spec.after.map((other) => indexOfDone(byId.get(other))));
  // Likewise, the clock alone decides when an attempt expires, however late the queue records the expiry.
  const requeued = attempts.map(({ state, started, ended }) => {
    if (state === 'expired') return started.index + 1;
    return state === 'failed' && ended !== null ? ended.index : Infinity;
  });
  return [released, ...requeued].flatMap((from, count) => {
    const revival = revivals.findLast((each) => each.attempts <= count);
    if (count - (revival?.attempts ?? 0) >= spec.attemptsMax) return [];
    const until = (attempts.at(count)?.started ?? job.ended)?.index ?? Infinity;
    return { job, from: Math.max(from, revival?.at.index ?? 0), dueAt: dueAfter(count, job), until };
  });
}

/** The position of the first dispatch that could have taken the job. */
function findFirstChance(dispatches: readonly Dispatch[], { from, dueAt }: Wait): number {
  return firstIndexWhere(0, dispatches.length, (at) => {
    const { index, time } = dispatches[at].moment;
    return index >= from && time >= dueAt;
  });
}

function markWaiting(dispatches: readonly Dispatch[], waits: readonly Wait[]): void {
  /** Leads from each position to the next unclaimed one. Paths are halved on the way, as in union-find. */
  const next = Array.from({ length: dispatches.length + 1 }, (_, position) => position);
  for (const wait of waits.toSorted((a, b) => byUrgency(a.job, b.job))) {
    let at = findFirstChance(dispatches, wait);
    while (at < dispatches.length && dispatches[at].moment.index < wait.until) {
      if (next[at] === at) {
        dispatches[at].waiting = wait;
        next[at]++;
      }
      next[at] = next[next[at]];
      at = next[at];
    }
  }
}

/** All known dispatches. Jobs with a function have workers of their own, and compete only with each other. */
export function listDispatches(evidence: Evidence): Dispatch[] {
  const { accepted, worked, shifts, horizon } = evidence;
  const acceptedAt = new Map(
    accepted.map(({ call, result }) => [(call.invoke.value as { id: string }).id, result.submitted.index]),
  );
  const withoutJob = worked.flatMap(({ call, result: { job, moment } }) =>
    job === null ? [{ moment, call }] : [],
  );
  const pools = Map.groupBy(evidence.jobs, ({ spec }) => (spec.function === null ? 'clients' : 'nodes'));
  return [...pools].flatMap(([workers, jobs]) => {
    const starts = jobs.flatMap((job) =>
      job.attempts.map(({ started, token }) => ({ moment: started, job, call: shifts.get(token) })),
    );
    const dispatches = [...starts, ...(workers === 'clients' ? withoutJob : [])]
      .filter(({ moment }) => moment.index <= horizon.index)
      .sort((a, b) => a.moment.index - b.moment.index);
    const waits = jobs.flatMap((job) => waitsOf(job, evidence, acceptedAt));
    markWaiting(dispatches, waits);
    return dispatches;
  });
}
