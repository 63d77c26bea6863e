/**
 * Whether the system worked while it was attacked. Checkers can only judge the operations that succeeded, so a system
 * that was stalled for most of its run has hardly been tested. The rule counts time and not operations: a slow machine
 * serves fewer operations, but it serves them all the time.
 *
 * Nor is a system tested that turns nearly every request away. But a shop that is sold out and a lock that is held
 * refuse because of their data, and such a refusal is a test of that data.
 */
import { formatCount } from '../../base/words.ts';
import { isRefusal } from '../../history/errors.ts';
import { type History, type Operation, isClient } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { waitsIn } from '../../history/recovery.ts';
import { MAY_FAIL, Stalls, type Streak, stallThresholdMs } from '../../history/stalls.ts';
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { FaultRecord, Service, TestPlan } from '../../store/results.ts';

/** Each function (read, write, …) must have been free of stalls for this share of the time limit. */
const SERVED_MIN = 1 / 3;
/** A function may be turned away this many times for each success. */
const TURNED_AWAY_MAX = 10;
/** So many successes of a function are enough, whatever else was refused. */
const SUCCESSES_ENOUGH = 100;
/** A run with fewer successes of all functions together has hardly changed the data. */
const SUCCESSES_FEW = 10;
/** A rate limit or a missing login stops a request before it reaches the data. */
const NOT_ADMITTED = /^status (?:40[17]|429)\b|rate.?limit|too many requests|throttl/i;
/** These statuses say that the data has refused the request. */
const CONFLICT = /^status 4(?:09|12|23)\b/;

export interface ServiceRequest {
  readonly plan: Pick<
    TestPlan,
    'timeLimitMs' | 'intervalMs' | 'operationTimeoutMs' | 'stallMs' | 'recoveryLimitMs' | 'steps'
  >;
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  readonly mayFail: readonly string[] | undefined;
}

/** Measures how well the system served clients. If that is too poor for a pass, `doubt` gives reason and remedy. */
export function judgeService(run: ServiceRequest): { readonly service: Service; readonly doubt?: string } {
  const { plan, history } = run;
  const limitNs = plan.timeLimitMs * NANOS_PER_MS;
  const endNs = waitsIn(history).at(-1)?.value.limit ?? limitNs;
  const struck = run.faults.filter(({ family, confirmed }) => confirmed && family !== PROGRESS);
  const stalls = new Stalls(plan.stallMs ?? stallThresholdMs(plan), run.mayFail);
  for (const entry of history) stalls.add(entry);
  const stalled = stalledTimes(stalls, plan, endNs);
  const successes = successesOf(history, struck);
  const service = {
    successes,
    stalledNs: Math.max(...stalled.values()),
    prolongedNs: plan.steps === undefined ? Math.round(endNs - limitNs) : 0,
  };
  const thin = findExcessiveStall(stalls, plan, endNs);
  if (thin !== undefined) {
    const [f = 'operation', stalledNs] = thin;
    const [lost, whole] = [stalledNs, endNs].map((ns) => formatDuration(ns / NANOS_PER_MS));
    const remedy =
      struck.length === 0
        ? 'see the errors of those operations'
        : 'give the system fewer faults, or more time between them';
    return {
      service,
      doubt: `the run tested too little: no ${f} succeeded for ${lost} of ${whole}; ${remedy}`,
    };
  }
  const refused = describeExcessiveRefusals(run);
  if (refused !== undefined) return { service, doubt: refused };
  if (struck.length === 0 || successes.during + successes.between + successes.after > 0) return { service };
  const doubt = 'no operation succeeded after the first fault began; let the clients run for longer';
  return { service, doubt };
}

/** The doubt about a function that was nearly always refused, and not because of the data. */
function describeExcessiveRefusals({ history, mayFail = [] }: ServiceRequest): string | undefined {
  const ends = history.filter((entry) => isClient(entry) && entry.type !== 'invoke');
  const isOk = ({ type }: Operation): boolean => type === 'ok';
  const hasFewSuccesses = ends.filter(isOk).length < SUCCESSES_FEW;
  for (const [f, own] of Map.groupBy(ends, (entry) => entry.f)) {
    const successes = own.filter(isOk).length;
    if (successes >= SUCCESSES_ENOUGH || [...MAY_FAIL, ...mayFail].includes(f)) continue;
    // After the last success, the data may have run out.
    const lastSuccess = own.findLastIndex(isOk);
    const reasons = own.flatMap((entry, at) => {
      const reason = isRefusal(entry) && typeof entry.error === 'string' ? entry.error : '';
      const isUnexplained = hasFewSuccesses && at < lastSuccess && reason !== '' && !CONFLICT.test(reason);
      return isUnexplained || NOT_ADMITTED.test(reason) ? reason : [];
    });
    if (reasons.length <= TURNED_AWAY_MAX * Math.max(1, successes)) continue;
    return (
      `the run tested too little: ${successes} of ${formatCount(own.length)} operations "${f}" succeeded, and most ` +
      `were refused, as with "${reasons[0]}"; lift the limit for tests, or send requests that the system accepts. ` +
      `If these refusals are what you test, list "${f}" in the workload's mayFail`
    );
  }
  return undefined;
}

/** A function that makes the run too thin if it ends at `endNs`, and how long that function has stalled. */
export function findExcessiveStall(
  stalls: Stalls,
  plan: ServiceRequest['plan'],
  endNs: number,
): readonly [f: Streak['f'], ns: number] | undefined {
  const limitNs = plan.steps === undefined ? plan.timeLimitMs * NANOS_PER_MS : endNs;
  return [...stalledTimes(stalls, plan, endNs)].find(([, ns]) => endNs - ns < SERVED_MIN * limitNs);
}

/** How long clients stalled before `endNs`, by function. The key `undefined` stands for all functions together. */
function stalledTimes(stalls: Stalls, plan: ServiceRequest['plan'], endNs: number): Map<Streak['f'], number> {
  const stallMs = plan.stallMs ?? stallThresholdMs(plan);
  const lengthOf = ({ since, until }: Streak): number => Math.max(0, Math.min(until, endNs) - since);
  // Failures that last to the end of the run always count, even if they are too short to be a stall.
  const counted = [
    // A run in steps consists of failovers, and goes on only while the system serves between them.
    ...stalls.ended.filter((each) => plan.steps === undefined && lengthOf(each) >= stallMs * NANOS_PER_MS),
    ...stalls.open,
  ];
  const times = new Map<Streak['f'], number>([[undefined, 0]]);
  // Runs of older versions were not prolonged for stalls. They keep their verdict, unless one outage took most of the
  // time.
  if (plan.recoveryLimitMs === undefined)
    return times.set(undefined, Math.max(0, ...counted.filter(({ f }) => f === undefined).map(lengthOf)));
  for (const streak of counted) times.set(streak.f, (times.get(streak.f) ?? 0) + lengthOf(streak));
  return times;
}

/** @param faults in order of their starts */
function successesOf(history: History, faults: readonly FaultRecord[]): Service['successes'] {
  const successes = { before: 0, during: 0, between: 0, after: 0 };
  let [begun, inForceUntil] = [0, 0];
  for (const entry of history) {
    if (entry.type !== 'ok' || !isClient(entry)) continue;
    for (; begun < faults.length && faults[begun].start <= entry.time; begun++)
      inForceUntil = Math.max(inForceUntil, faults[begun].end ?? Infinity);
    if (begun === 0) successes.before++;
    else if (entry.time < inForceUntil) successes.during++;
    else successes[begun < faults.length ? 'between' : 'after']++;
  }
  return successes;
}
