import assert from 'node:assert/strict';
import type { Operation } from '../../../../../harness/history/operation.ts';
import type { Wait } from '../../../../../harness/history/recovery.ts';
import { Recovery } from '../../../../../harness/run/phases/recovery.ts';
import type { FaultRecord, TestPlan } from '../../../../../harness/store/results.ts';

const SECOND = 1e9;
const PLAN = { timeLimitMs: 1000, stallMs: 5000, recoveryLimitMs: 60_000 } as TestPlan;

/**
 * One client reads once a second. After the time limit, it is served only if `isServed` says so. A start of the members
 * takes three seconds.
 */
async function waitFor(isServed: (second: number, starts: readonly number[]) => boolean) {
  const starts: number[] = [];
  const waits: Wait[] = [];
  let second = 0;
  let start = Promise.withResolvers<undefined>();
  const recovery = new Recovery({
    plan: PLAN,
    mayFail: undefined,
    nemesis: { records: [{} as FaultRecord], inForce: [], failures: [] },
    startMembers: () => {
      starts.push(second);
      start = Promise.withResolvers();
      return start.promise;
    },
    record: (wait) => waits.push(wait),
    report: () => undefined,
  });
  for (; waits.length === 0; second++) {
    const entry = { process: 0, f: 'read', value: null, time: second * SECOND };
    for (const type of ['invoke', second === 0 || isServed(second, starts) ? 'ok' : 'fail'])
      recovery.add({ ...entry, type } as Operation);
    if (starts.includes(second - 3)) {
      start.resolve(undefined);
      await recovery.starting;
    }
    recovery.until(entry.time, ['nemesis']);
  }
  return { starts, endedAt: second - 1, isStuck: waits[0].stuck !== undefined };
}

describe('the wait for recovery', () => {
  it('should start no members if the system soon serves by itself', async () => {
    assert.deepEqual(await waitFor((second) => second >= 4), { starts: [], endedAt: 4, isStuck: false });
  });

  it('should start the members after a stall, and end only when they have started', async () => {
    const outcome = await waitFor((_, starts) => starts.length > 0);
    assert.deepEqual(outcome, { starts: [6], endedAt: 9, isStuck: false });
  });

  it('should start them again and again, and still find that a dead system is stuck', async () => {
    const { starts, endedAt, isStuck } = await waitFor(() => false);
    assert.deepEqual([starts.slice(0, 3), endedAt, isStuck], [[6, 11, 16], 61, true]);
  });
});
