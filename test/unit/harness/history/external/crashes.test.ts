import assert from 'node:assert/strict';
import { explainByCrashes } from '../../../../../harness/history/external/crashes.ts';

const SECOND = 1e9;
const entry = (second, type, node) => ({
  index: second,
  time: second * SECOND,
  process: 0,
  type,
  f: 'buy',
  node,
});

describe('the errors that a crash explains', () => {
  it('should be those of its instance, until that serves again', () => {
    const crash = { ...entry(10, 'info', 'app-1'), process: 'nemesis', f: 'uncaught' };
    const isExplained = explainByCrashes([crash, entry(20, 'invoke'), entry(21, 'ok', 'app-1')]);
    assert.deepEqual(
      [5, 10, 15, 25].map((second) => isExplained(entry(second, 'info', 'app-1'))),
      [false, true, true, false],
    );
    assert.equal(isExplained(entry(15, 'info', 'app-2')), false);
  });
});
