/** Judges a request that a fault has cut short (fault.ts), by what it has responded and what it has left. */
import type { Anomaly } from '../../history/external/races.ts';
import type { Observation, ObservedStatement } from '../observation.ts';
import { isPrelude, matchStatements } from './bookkeeping.ts';
import { ONE_TRANSACTION } from './cause.ts';
import { describeMismatch, locate, showRows } from './show.ts';
import {
  type Mismatch,
  type State,
  expires,
  isCall,
  isRedisKey,
  listTables,
  nameTable,
  pickRow,
  toMismatch,
} from './state.ts';

const OTHER_DATA = 'other data after an error';

export interface Broken {
  /** How its sentences begin: `with a broken connection, pay`. */
  readonly lead: string;
  /** Whether the fault has met a job, and not the request itself. */
  readonly isInJob: boolean;
  readonly trial: Observation;
  readonly alone: Observation;
  readonly found: State;
  readonly expected: State;
  readonly mismatches: readonly Mismatch[];
}

export function judgeSuccess(broken: Broken): Anomaly[] {
  const { trial, alone, found, expected, mismatches } = broken;
  const cued = trial.sent.find(({ isCued }) => isCued);
  const count = ({ sent }: Observation): number =>
    sent.filter(({ template }) => template === cued?.template).length;
  // After a retry, another value may only count the attempts.
  const isSwallowed = count(trial) <= count(alone);
  const changed = listTables(expected);
  const isNoted = hasNotedError(broken, cued);
  const isLost = (one: Mismatch): boolean =>
    isMissing(one) || (isSwallowed && one.service === cued?.service && one.columns.length > 0);
  const lost = [...Map.groupBy(mismatches.filter(isLost), nameTable).values()].filter(
    ([one]) => !isNoted && !expires(pickRow(one)) && !isPrelude(one, alone, changed),
  );
  const report = (shown: Mismatch, at: number): Anomaly => {
    const { did, instead, verb } = describeMismatch(shown, found, expected);
    const { table } = shown;
    return {
      severity: lost.length === 0 ? 'warning' : 'failure',
      kind: lost.length === 0 ? OTHER_DATA : 'lost write',
      origin: table,
      sentence: `${broken.lead} reported success, but ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: `Let an error in writing \`${table}\` or in the COMMIT fail the request, or retry the transaction.`,
      rows: showRows(at === 0 ? [shown, ...mismatches] : lost[at], found, expected),
      ...locate(shown),
      ...(lost.length > 0 && !isMissing(shown) && { formerNames: [{ kind: OTHER_DATA, origin: table }] }),
    };
  };
  if (lost.length === 0) return [report(mismatches.find(isMissing) ?? mismatches[0], 0)];
  return lost.map(([one], at) => report(one, at));
}

/** Whether a call or a write to Redis was lost, and the request has recorded that elsewhere, as for a retry. */
function hasNotedError({ trial, alone, mismatches }: Broken, cued: ObservedStatement | undefined): boolean {
  const isElsewhere = ({ service }: Mismatch | ObservedStatement): boolean => service !== cued?.service;
  const own = mismatches.filter((one) => !isElsewhere(one)).map(pickRow);
  if (own.length === 0 || !own.every((row) => isCall(row) || isRedisKey(row))) return false;
  // The target may ignore the table, so the statements count too.
  const usual = matchStatements(trial.sent, alone.sent);
  return (
    trial.sent.some(
      (one, at) => isElsewhere(one) && one.footprint.kind === 'write' && usual[at] === undefined,
    ) || mismatches.some((one) => isElsewhere(one) && !isMissing(one))
  );
}

/** @param kept what the request has left, without its bookkeeping */
export function judgeFailure({ lead, trial, found, expected, mismatches }: Broken, kept: State): Anomaly[] {
  const lost = mismatches.find((one) => isMissing(one) && !expires(pickRow(one)));
  // What a request leaves beside its data, such as a record of the error, is not a part of it.
  const extra = new Set(mismatches.filter((each) => each.expected === undefined).map(pickRow));
  const part = kept.find((row) => !extra.has(row) && !expires(row));
  if (lost === undefined || part === undefined) return [];
  const shown = toMismatch(part, undefined);
  const [did, but] = [describeMismatch(shown, found, []).did, describeMismatch(lost, found, expected).did];
  return [
    {
      severity: 'warning',
      kind: 'commits in parts',
      // The tables would give each of its statements a name of its own.
      origin: trial.requests[0],
      sentence: `${lead} stopped halfway: it ${did}, but ${but}`,
      remedy: ONE_TRANSACTION,
      rows: showRows([lost, ...mismatches], found, expected),
      ...locate(shown),
    },
  ];
}

/** Whether the run has left out a write, and not only written something else. */
export function isMissing({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined || expected === undefined) return found === undefined;
  const isUnwritten = (column: string): boolean => (found.cells.get(column) ?? 'null') === 'null';
  return (
    expected.after === null || columns.some((column) => expected.cells.has(column) && isUnwritten(column))
  );
}
