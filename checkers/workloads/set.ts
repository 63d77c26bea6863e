/**
 * A set that clients fill with `add` and read in the end. Only the last read counts, so the set may be as stale as it
 * likes before. The read must show each element whose add had succeeded before, once, and no element that was not
 * added. set-full.ts has the rules. An element whose add crashed may be there or not.
 */
import { answered, callsOf } from './elements.ts';
import type { WorkloadChecker } from './known-functions.ts';
import { perKey } from './per-key.ts';
import { judgeSet } from './set-full.ts';

/** `set`: false if the last read is wrong. `unknown` if there is none, or if it shows no added element. */
export const set: WorkloadChecker = perKey({
  name: 'set',
  functions: ['add', 'read'],
  judge: (calls) => judgeSet(callsOf(calls, 'add'), answered(calls, 'read').slice(-1)),
});
