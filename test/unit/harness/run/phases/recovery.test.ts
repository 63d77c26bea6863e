import assert from 'node:assert/strict';
import type { Operation } from '../../../../../harness/history/operation.ts';
import type { Wait } from '../../../../../harness/history/recovery.ts';
import { Recovery } from '../../../../../harness/run/drive/closing/plan.ts';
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
      await recovery.startingMembers;
    }
    recovery.updateDeadline(entry.time, ['nemesis']);
  }
  return { starts, endedAt: second - 1, isStuck: waits[0].stuck !== undefined };
}

/** Nothing succeeds after the first second. Returns how many waits were recorded until the clients' work ended. */
function countWaits(restartSecond: number) {
  const waits: Wait[] = [];
  const recovery = new Recovery({
    plan: { ...PLAN, stallMs: 100_000 },
    mayFail: undefined,
    nemesis: { records: [{} as FaultRecord], inForce: [], failures: [] },
    startMembers: () => Promise.resolve(),
    record: (wait) => waits.push(wait),
    report: () => undefined,
  });
  for (let time = 0; recovery.updateDeadline(time, ['nemesis']) > time; time += SECOND) {
    for (const type of ['invoke', time === 0 ? 'ok' : 'fail'])
      recovery.add({ process: 0, f: 'read', value: null, time, type } as Operation);
    if (time === restartSecond * SECOND) recovery.noteRestart(time, false);
  }
  return waits.length;
}

describe('the wait for recovery', () => {
  it('should have no outcome if a crash has spoilt it', () => {
    assert.deepEqual([countWaits(0), countWaits(30)], [1, 0]);
  });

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

/** One client's reads end in errors, ten times a second, until that time. Returns how the schedule and the end move. */
function warmUp(respondsAtMs: number, { response = { type: 'ok' }, plan = {}, startsCold = true } = {}) {
  const recovery = new Recovery({
    plan: { ...PLAN, timeLimitMs: 30_000, ...plan },
    mayFail: undefined,
    startsCold,
    nemesis: { records: [], inForce: [], failures: [] },
    startMembers: () => Promise.resolve(),
    record: () => undefined,
    report: () => undefined,
  });
  for (let ms = 0; ms <= respondsAtMs + 1000; ms += 100) {
    const entry = { process: 0, f: 'read', value: null, time: ms * 1e6 };
    recovery.add({ ...entry, type: 'invoke' });
    recovery.updateDeadline(entry.time, ['nemesis']);
    recovery.add({ ...entry, ...(ms < respondsAtMs ? { type: 'info' } : response) } as Operation);
  }
  return [recovery.delayNs / 1e6, recovery.endNs / 1e6];
}

describe('the wait for the first response', () => {
  it('should move the faults and the end of the run', () => assert.deepEqual(warmUp(4000), [3500, 33_500]));

  it('should move nothing if the response is prompt', () => assert.deepEqual(warmUp(300), [0, 30_000]));

  it('should end with a refusal, but not with a server error', () => {
    const respond = (error) => warmUp(2000, { response: { type: 'fail', error } })[0];
    assert.deepEqual([respond('status 404'), respond('status 503')], [1500, 2500]);
  });

  it('should not count its time again in a stall that follows', () => {
    assert.deepEqual(warmUp(8000), [8100, 38_100]);
  });

  it('should not move fixed times, or the schedule of another kind of system', () => {
    assert.deepEqual(warmUp(4000, { plan: { stallMs: undefined } }), [0, 30_000]);
    assert.deepEqual(warmUp(4000, { startsCold: false }), [0, 30_000]);
  });
});
