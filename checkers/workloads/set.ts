/**
 * A set that clients fill with `add` and read in the end. Only the final reads count, so the set may be as stale as it
 * likes before. Each must show every element whose add had succeeded before, once, and no element that was not added.
 * An element whose add crashed may be there or not. set-full.ts and final-reads.ts have the rules.
 */
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { answered, returnOf } from '../common/elements.ts';
import { finalReads } from './final-reads.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { ADDS, addsIn, judgeSet } from './set-full.ts';

function judge(calls: readonly Call[]): Verdict {
  const adds = addsIn(calls);
  const reads = answered(calls, 'read');
  const found = new Set(finalReads(adds, reads));
  // Jepsen judges the read that returned last, so that one always counts.
  const end = reads.reduce((latest, read) => Math.max(latest, returnOf(read)), -1);
  const finals = reads.filter((read) => found.has(read) || returnOf(read) === end);
  return judgeSet(adds, finals, finals);
}

/** Fails if a final read of the set has missing or unexpected elements. `unknown` if no final read tests one. */
export const set: WorkloadChecker = perKey({
  name: 'set',
  functions: [...ADDS, 'read'],
  judge: (calls) => judgeWithBlankReads(calls, { f: 'read', empty: [] }, judge),
});
