import assert from 'node:assert/strict';
import { faultSpans, listRequestedFaults } from '../../../../harness/history/faults.ts';

describe('the faults in a history', () => {
  const history = [
    ['start-kill', { id: 0, kind: 'leader', parameters: [] }],
    ['start-kill', 'skipped: no node says that it leads'],
    ['start-pause', { id: 1, kind: 'one', parameters: ['n1'] }],
    ['start-pause', 'n1 paused (confirmed: 1 of 1 nodes frozen)'],
    ['answer', 'buy: status 409'],
    ['stop-kill', { id: 0 }],
    ['stop-kill', 'nothing to heal'],
    ['stop-pause', { id: 1 }],
    ['stop-pause', 'healed: n1 paused'],
  ].map(([f, value], index) => ({ index, time: index, process: 'nemesis', type: 'info', f, value }));

  it('should have the reason why one was skipped', () => {
    assert.deepEqual(
      listRequestedFaults(history).map(({ family, whySkipped }) => [family, whySkipped]),
      [
        ['kill', 'no node says that it leads'],
        ['pause', undefined],
      ],
    );
  });

  it('should have spans only if they were injected, which other entries do not end', () => {
    const [span, ...others] = faultSpans(history);
    assert.deepEqual(others, []);
    assert.partialDeepStrictEqual(span, { id: 1, kind: 'one', start: 2, stop: 7, end: 8 });
    assert.equal(faultSpans(history.slice(0, 5))[0].end, Infinity);
  });
});
