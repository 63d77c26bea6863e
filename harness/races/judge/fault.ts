/** Judges a request or a job that has met a fault, against a run of that request alone without one. */
import type { Anomaly } from '../../history/external/races.ts';
import { type Fault, type Observation, describeFault, isOk, nameStatement } from '../observation.ts';
import { ANY } from '../footprint.ts';
import { writes } from './bookkeeping.ts';
import { type Broken, isMissing, judgeFailure, judgeSuccess } from './break.ts';
import { type Knowledge, isEmptyCache } from './comparison.ts';
import { describeMismatch, locate, showRows, toLines } from './show.ts';
import { type Mismatch, expires, isCall, isRedisKey, listMismatches, nameTable, pickRow } from './state.ts';

const REMEDIES = {
  call: 'Send the same idempotency key with each attempt.',
  key: 'Use a command that is safe to repeat, such as SET or SADD. A driver such as ioredis sends commands again itself.',
  row: 'Make the work safe to repeat: give it a unique key, or check in its transaction whether it has been done.',
  'lost job':
    'Store the job in the transaction of its request (an outbox), and keep it in its queue until it is done.',
  'stuck job': 'Give the claim a lease, and let another worker take the job when the lease has ended.',
};

export interface Faulted extends Observation {
  /** Present if a queue still has a job. */
  readonly unfinished?: { readonly hasFailed: boolean } | undefined;
  readonly awaitsRedelivery?: boolean;
}

export function judgeFault(
  trial: Faulted,
  alone: Observation,
  knowledge: Knowledge,
  fault: Fault,
): Anomaly[] {
  const { noise, bookkeeping } = knowledge;
  const [found, expected] = noise.mask([trial, alone]);
  const usual = new Set(expected.map(nameTable));
  // A process may write as it starts.
  const isOfStart = (one: Mismatch): boolean => fault === 'kill' && !usual.has(nameTable(one));
  const mismatches = listMismatches(found, expected).filter(
    (one) => !isEmptyCache(one, []) && !bookkeeping.covers(one, trial.requests) && !isOfStart(one),
  );
  if (mismatches.length === 0) return [];
  const broken = {
    trial,
    alone,
    found,
    expected,
    mismatches,
    lead: `with ${describeFault(fault)}, ${trial.requests[0]}`,
  };
  const isInJob = trial.sent.some(({ isCued, isLate }) => isCued && isLate);
  // A queue counts the attempts of its jobs, and may get one twice.
  const own = mismatches.filter((one) => !(isInJob && noise.queues?.has(one) === true));
  const repeated = isInJob || fault === 'lose' ? own.filter((one) => isRepeated(one, broken)) : [];
  if (repeated.length > 0) return toLines(reportRepeated(broken, repeated, fault));
  if (trial.awaitsRedelivery === true) return [];
  const lostJob = judgeLostJob(broken, trial, bookkeeping.strip(found, trial.requests).length > 0, isInJob);
  if (isInJob || (fault === 'kill' && lostJob.length > 0)) return toLines(lostJob);
  const anomalies = isOk(trial.outcomes[0])
    ? judgeSuccess(broken)
    : judgeFailure(broken, bookkeeping.strip(found, trial.requests));
  // A request cannot know whether a write without a reply has arrived, so it may well stop there.
  return toLines(anomalies.filter(({ severity }) => fault !== 'lose' || severity === 'failure'));
}

/** Whether a statement has written to the table more often than usual, and has left more of the same. */
function isRepeated(mismatch: Mismatch, { trial, alone }: Broken): boolean {
  const listWrites = ({ sent }: Observation): string[] =>
    sent
      .filter(({ footprint }) => !footprint.hasFailed && !footprint.hasMissed)
      .filter(
        (one) =>
          writes(one, mismatch) || (one.service === mismatch.service && one.footprint.mayWrite.includes(ANY)),
      )
      .map(nameStatement);
  const [own, usual] = [trial, alone].map((run) => Map.groupBy(listWrites(run), (name) => name));
  const isRetried = [...own].some(([name, { length }]) => length > (usual.get(name)?.length ?? Infinity));
  const isUsualTable = alone.changes.some((row) => nameTable(row) === nameTable(mismatch));
  return isRetried && isUsualTable && !expires(pickRow(mismatch)) && goesFurther(mismatch);
}

/** A further row, an amount that has moved on, or a list that has grown. Another status or token is none of those. */
function goesFurther({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined || expected === undefined) return found !== undefined;
  const exceeds = (value: unknown, usual: unknown, before: unknown): boolean => {
    if (Array.isArray(value) && Array.isArray(usual) && value.length !== usual.length)
      return exceeds(value.length, usual.length, Array.isArray(before) ? before.length : 0);
    if (typeof value === 'object' && value !== null)
      return Object.entries(value).some(([name, own]) =>
        exceeds(own, Reflect.get(Object(usual), name), Reflect.get(Object(before), name)),
      );
    const step = Number(usual) - Number(before ?? 0);
    if (!Number.isNaN(step))
      return (
        step * (Number(value) - Number(usual)) > 0 || (found.before === null && Number(value) < Number(usual))
      );
    return (
      typeof value === 'string' && typeof usual === 'string' && value !== usual && value.startsWith(usual)
    );
  };
  return columns.some(
    (column) =>
      found.cells.has(column) &&
      exceeds(found.after?.[column], expected.after?.[column], found.before?.[column]),
  );
}

function reportRepeated(
  { found, expected, lead }: Broken,
  repeated: readonly Mismatch[],
  fault: Fault,
): Anomaly[] {
  return [...Map.groupBy(repeated, nameTable).values()].map((own) => {
    const { did, instead, verb } = describeMismatch(own[0], found, expected);
    const row = pickRow(own[0]);
    const what = fault === 'lose' ? 'did its work twice' : 'had its job run again';
    return {
      severity: fault === 'lose' ? 'failure' : 'warning',
      kind: fault === 'lose' ? 'repeated effect' : 'repeated job',
      origin: row.table,
      sentence: `${lead} ${what}, and ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: REMEDIES[isCall(row) ? 'call' : isRedisKey(row) ? 'key' : 'row'],
      rows: showRows(own, found, expected),
      ...locate(own[0]),
    };
  });
}

/** @param hasKeptData whether the request has left anything, so that its job is owed even without a response */
function judgeLostJob(
  broken: Broken,
  { unfinished, outcomes }: Faulted,
  hasKeptData: boolean,
  isInJob: boolean,
): Anomaly[] {
  const { trial, alone, found, expected, mismatches, lead } = broken;
  const sent = new Set(
    trial.sent.filter((one) => !one.isCued && !one.footprint.hasMissed).map(nameStatement),
  );
  const isOfJob = (one: Mismatch): boolean =>
    alone.sent.some(
      (usual) =>
        usual.isLate &&
        usual.service === one.service &&
        (writes(usual, one) || usual.footprint.mayWrite.includes(ANY)),
    );
  const hasRunThrough = alone.sent.every(
    (one) => !one.isLate || one.footprint.kind === 'read' || sent.has(nameStatement(one)),
  );
  // After a retry, another value may only count the attempts.
  const isLost = (one: Mismatch): boolean => isMissing(one) || (one.columns.length > 0 && !hasRunThrough);
  const lost = mismatches.filter((one) => isOfJob(one) && isLost(one) && !expires(pickRow(one)));
  if (lost.length === 0 || !(isOk(outcomes[0]) || hasKeptData)) return [];
  const { did, instead, verb } = describeMismatch(lost[0], found, expected);
  const kind = isInJob && unfinished?.hasFailed === false ? 'stuck job' : 'lost job';
  const ending = `${isOk(outcomes[0]) ? 'was accepted' : 'kept its own writes'}, but its job never ended`;
  return [
    {
      severity: 'warning',
      kind,
      origin: trial.requests[0],
      sentence: `${lead} ${ending}: it ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: REMEDIES[kind],
      rows: showRows(lost, found, expected),
      ...locate(lost[0]),
    },
  ];
}
