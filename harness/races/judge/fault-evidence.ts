/** What the judge knows about one request that has met a fault. */
import type { Fault } from '../observation/observation.ts';
import type { Mismatch, State } from '../observation/state.ts';
import { describeMismatch } from './describe-mismatch.ts';
import type { Evidence } from './evidence.ts';

/** The kind of a warning about data that differs after a fault, although no write is lost or repeated. */
export const OTHER_DATA_KIND = 'other data after an error';

export interface FaultEvidence extends Evidence {
  readonly fault: Fault;
  /** The words with which each finding begins, such as "with a broken connection, pay". */
  readonly sentenceStart: string;
  /** Whether the fault was injected into a background job of the request, and not into the request itself. */
  readonly isInJob: boolean;
  /** The rows that the request changes without the fault, with its jobs in the order nearest to the trial. */
  readonly expected: State;
  /** The differences from `expected` that no rule has excused so far. */
  readonly mismatches: readonly Mismatch[];
}

/** Returns a phrase such as "left no row in `payment`; without the fault, it leaves 1". */
export function describeFaultEffect(mismatch: Mismatch, { trialState, expected }: FaultEvidence): string {
  const { did, instead, verb } = describeMismatch(mismatch, trialState, expected);
  return `${did}; without the fault, it ${verb}s ${instead}`;
}
