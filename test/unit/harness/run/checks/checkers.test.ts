import assert from 'node:assert/strict';
import { logPatterns } from '../../../../../checkers/standard/log-patterns.ts';
import { standardCheckers } from '../../../../../checkers/standard/index.ts';
import { collectCheckers } from '../../../../../harness/run/checks/checkers.ts';

describe('the checkers of a run', () => {
  it("should run a user's checker beside the standard one of the same name", async () => {
    const own = logPatterns([{ what: 'a split', event: 'split' }]);
    const named = collectCheckers({ checkers: [own] }, { checkers: [] }, standardCheckers).filter(
      ({ name }) => name === own.name,
    );
    assert.equal(named.length, 1);
    const verdict = async (level: 'info' | 'error', event: string) =>
      (await named[0].check([], { logs: { n1: [{ time: 0, level, event }] }, timeoutMs: 1000 })).valid;
    assert.deepEqual(
      [await verdict('info', 'up'), await verdict('info', 'split'), await verdict('error', 'crashed')],
      [true, false, false],
    );
  });

  it("should let a target's checker replace that of its workload", () => {
    const [ofWorkload, ofTarget] = [logPatterns(), logPatterns()];
    assert.deepEqual(collectCheckers({ checkers: [ofTarget] }, { checkers: [ofWorkload] }), [ofTarget]);
    assert.deepEqual(collectCheckers({}, { checkers: [ofWorkload] }), [ofWorkload]);
  });
});
