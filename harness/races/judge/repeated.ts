/** Finds the work that a retry, or a job that was delivered again, has done twice. */
import type { Anomaly } from '../../history/external/races.ts';
import { type Fault, type Observation, nameStatement } from '../observation.ts';
import { isEntryOrCount, mayWrite } from './bookkeeping.ts';
import type { Broken } from './break.ts';
import type { Noise } from './noise.ts';
import { describeMismatch, locate, showRows } from './show.ts';
import { type Mismatch, expires, isCall, isRedisKey, isSameTable, nameTable, pickRow } from './state.ts';
import { isTime } from './words.ts';

const REMEDIES = {
  call: 'Send the same idempotency key with each attempt.',
  key: 'Use a command that is safe to repeat, or give the job an id. A driver such as ioredis retries by itself.',
  row: 'Make the work safe to repeat: give it a unique key, or check in its transaction whether it has been done.',
};

export function judgeRepeated(broken: Broken, fault: Fault, { queues }: Noise): Anomaly[] {
  const { found, expected, mismatches, lead, isInJob } = broken;
  const isInQueue = (one: Mismatch): boolean => queues?.has(one) === true;
  // A queue counts the attempts of its jobs, and a job may hand it the next one twice.
  const isAttempt = (one: Mismatch): boolean =>
    isInJob &&
    isInQueue(one) &&
    (isRedisKey(pickRow(one)) || one.columns.every((name) => isCount(one, name)));
  const repeated = mismatches.filter((one) => !isAttempt(one) && goesFurther(one));
  const tables = [...Map.groupBy(repeated, nameTable).values()].filter(([one]) => isRetried(one, broken));
  return tables.map((own) => {
    const { did, instead, verb } = describeMismatch(own[0], found, expected);
    const row = pickRow(own[0]);
    // A second entry does no harm if its job, whose effect cannot be seen, is idempotent.
    const fails = fault === 'lose' && !(isInQueue(own[0]) && isRedisKey(row));
    const what = fails ? 'did its work twice' : 'had its job run again';
    return {
      severity: fails ? 'failure' : 'warning',
      kind: fails ? 'repeated effect' : 'repeated job',
      origin: row.table,
      sentence: `${lead} ${what}, and ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: REMEDIES[isCall(row) ? 'call' : isRedisKey(row) ? 'key' : 'row'],
      rows: showRows(own, found, expected),
      ...locate(own[0]),
    };
  });
}

function isCount(mismatch: Mismatch, column: string): boolean {
  const narrowed = { ...mismatch, columns: [column] };
  return isEntryOrCount(narrowed) || !goesFurther(narrowed);
}

/** Whether one of the usual statements has written to the table more often than usual. */
function isRetried(table: Mismatch, { trial, alone }: Broken): boolean {
  const groupWrites = ({ sent }: Observation): Map<string, unknown[]> =>
    Map.groupBy(
      sent.filter((one) => mayWrite(one, table) && !one.footprint.hasFailed && !one.footprint.hasMissed),
      nameStatement,
    );
  const usual = groupWrites(alone);
  return (
    alone.changes.some((row) => isSameTable(row, table)) &&
    [...groupWrites(trial)].some(([name, { length }]) => length > (usual.get(name)?.length ?? Infinity))
  );
}

/** A further row, an amount that has moved on, or a list that has grown. Another status or token is none of those. */
function goesFurther({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined || expires(found)) return false;
  return (
    expected === undefined ||
    columns.some((name) => exceeds(found.after?.[name], expected.after?.[name], found.before?.[name]))
  );
}

function exceeds(value: unknown, usual: unknown, before: unknown): boolean {
  if (Array.isArray(value) && Array.isArray(usual) && value.length !== usual.length)
    return exceeds(value.length, usual.length, Array.isArray(before) ? before.length : 0);
  if (typeof value === 'object' && value !== null)
    return Object.entries(value).some(([name, own]) =>
      exceeds(own, Reflect.get(Object(usual), name), Reflect.get(Object(before), name)),
    );
  const step = Number(usual) - Number(before ?? 0);
  if (!Number.isNaN(step)) return !isTime(String(value)) && step * (Number(value) - Number(usual)) > 0;
  const start = typeof before === 'string' ? before : '';
  return typeof usual === 'string' && usual !== start && value === usual + usual.slice(start.length);
}
