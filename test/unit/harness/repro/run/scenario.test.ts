import assert from 'node:assert/strict';
import { withRecordedOperations } from '../../../../../harness/repro/run/recorded-scenario.ts';
import { madeUp } from '../../explore/scenarios.ts';

const plan = { family: 'kill', kind: 'one', parameters: [] };

/** A run of 4 s that stopped at a violation, so that no wait for recovery is in its history. */
function record(lateMs: number) {
  const history = [
    { ms: 1000, process: 'nemesis', type: 'info', f: 'start-kill', value: { id: 0 } },
    { ms: 1500, process: 'nemesis', type: 'info', f: 'stop-kill', value: { id: 0 } },
    { ms: 3000, process: 0, type: 'invoke', f: 'read', value: null },
  ].map(({ ms, ...entry }, index) => ({ ...entry, index, time: (ms + lateMs) * 1e6 }));
  const faults = [{ id: 0, start: 1000, end: 1500, plan }];
  const planned = {
    ...madeUp('1'),
    operations: undefined,
    timeLimitMs: 4000,
    stallMs: 5000,
    recoveryLimitMs: 8000,
    faults,
  };
  const recorded = withRecordedOperations(planned, history);
  const [{ start, end }] = recorded.faults;
  return [start, end, ...recorded.operations.map(({ at }) => at), recorded.timeLimitMs];
}

describe('a recorded scenario', () => {
  it('should move faults and the time limit that waited for the first response', () =>
    assert.deepEqual(record(3000), [4000, 4500, 6000, 6001]));

  it('should keep the planned time limit if the run has ended before it', () =>
    assert.deepEqual(record(20), [1020, 1520, 3020, 4000]));
});
