import assert from 'node:assert/strict';
import { makeNeighbour } from '../../../../../harness/repro/tasks/neighbours.ts';
import { DEFAULT_SETTINGS } from '../../../../../harness/simulator/options.ts';

const fault = (id, start) => ({ id, start, end: start, plan: { family: 'slow-link', kind: 'one' } });
const SHRUNK = {
  seed: '1',
  settings: DEFAULT_SETTINGS,
  concurrency: 1,
  timeLimitMs: 20,
  operationTimeoutMs: 1000,
  operations: [{ at: 0, thread: 0, f: 'read', value: null }],
  faults: [fault(0, 0), fault(1, 10)],
};

describe('the neighbours of a run whose faults have no length', () => {
  const neighbours = Array.from({ length: 24 }, (_, index) => makeNeighbour(SHRUNK, index + 1));

  it('should prolong the last fault in some runs, and not in others', () => {
    const areLong = neighbours.map(({ faults }) => faults.at(-1).end - faults.at(-1).start > 50);
    assert.deepEqual(new Set(areLong), new Set([true, false]));
  });

  it('should let no two faults of a family overlap, and end each within the run', () => {
    for (const { faults, timeLimitMs } of neighbours)
      for (const [index, { end }] of faults.entries())
        assert.ok(end <= (faults.at(index + 1)?.start ?? timeLimitMs));
  });
});
