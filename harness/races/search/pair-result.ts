/**
 * Gives each pair its state in the report. A pair passes only if all its planned races have finished. It is
 * `independent` if its requests had nothing to race for.
 */
import type { PairResult, UnknownReason, RaceFinding } from '../../history/external/races.ts';
import { type Pair, toRequestsKey } from '../planning/starting-state.ts';

export interface PairCounts {
  readonly requests: Pair;
  /** How often the pair is to be raced. A recording may race one pair from several starting states. */
  planned: number;
  finished: number;
  /** The number of schedules that were run as planned. */
  schedules: number;
}

export const isFinished = ({ planned, finished }: PairCounts): boolean => finished >= planned;

export function concernsPair({ requests }: UnknownReason, pair: Pair): boolean {
  return requests.length === 1 ? pair.includes(requests[0]) : toRequestsKey(requests) === toRequestsKey(pair);
}

/** @param reasons all reasons for which the search cannot pass, whichever pair they concern */
export function toPairResult(
  counts: PairCounts,
  findings: readonly RaceFinding[],
  reasons: readonly UnknownReason[],
): PairResult {
  const { requests, schedules } = counts;
  return { requests, state: findPairState(counts, findings, reasons), schedules };
}

function findPairState(
  counts: PairCounts,
  findings: readonly RaceFinding[],
  reasons: readonly UnknownReason[],
): PairResult['state'] {
  const { requests, schedules } = counts;
  const pairKey = toRequestsKey(requests);
  const pairFindings = findings.filter(({ pairs }) => pairs.some((pair) => toRequestsKey(pair) === pairKey));
  if (pairFindings.some(({ severity }) => severity === 'failure')) return 'failed';
  if (!isFinished(counts) || reasons.some((reason) => concernsPair(reason, requests))) return 'unknown';
  if (pairFindings.length > 0) return 'warned';
  return schedules === 0 ? 'independent' : 'passed';
}
