import assert from 'node:assert/strict';
import { logPatterns } from '../../../../../checkers/standard/log-patterns.ts';
import { standardCheckers } from '../../../../../checkers/standard/index.ts';
import { collectCheckers } from '../../../../../harness/run/checks/checkers.ts';
import { runChecker } from '../../../../../harness/run/checks/run-checker.ts';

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

  it("should hide the audit's entry and the logs of its repeats from a target's checker", async () => {
    const seen = [];
    const spy = {
      name: 'spy',
      check: (history, { logs }) => void seen.push([history.length, logs.n1.length]),
    };
    const [checker] = collectCheckers({ checkers: [spy] }, { checkers: [] }, standardCheckers);
    const context = { logs: { n1: [{ time: 1004 }, { time: 1006 }] }, startedMs: 1000 };
    const write = { process: 0, type: 'ok', f: 'write' };
    const audit = (value) => ({ process: 'nemesis', f: 'audit', value: { outages: [], ...value } });
    await checker.check([write, audit({ repeatedNs: 5e6 })], context);
    await checker.check([write, audit({})], context);
    assert.deepEqual(seen, [
      [1, 1],
      [1, 2],
    ]);
  });

  it('should touch no log for a checker that reads none, so that incomplete logs cannot undo its verdict', async () => {
    const lost = { name: 'lost', check: () => ({ valid: false, summary: '', problems: [] }) };
    const [checker] = collectCheckers({ checkers: [lost] }, { checkers: [] }, standardCheckers);
    const logs = Object.defineProperty({}, 'n1', { enumerable: true, get: () => assert.fail('it was read') });
    const audit = { process: 'nemesis', f: 'audit', value: { outages: [], repeatedNs: 1 } };
    assert.equal((await checker.check([audit], { logs, startedMs: 0 })).valid, false);
  });

  it('should keep a violation of a run that was cut short in its audit, but not before', async () => {
    const lost = { name: 'lost', check: () => ({ valid: false, summary: '', problems: [] }) };
    const audit = { process: 'nemesis', f: 'audit', value: { outages: [], wasStopped: true } };
    const cut = { process: 'nemesis', f: 'cut-short', value: { why: 'no time' } };
    const verdict = async (history) => (await runChecker(lost, history, { logs: {}, timeoutMs: 1000 })).valid;
    assert.deepEqual([await verdict([audit, cut]), await verdict([cut])], [false, 'unknown']);
  });

  it("should let a target's checker replace that of its workload", () => {
    const [ofWorkload, ofTarget] = [logPatterns(), logPatterns()];
    assert.deepEqual(collectCheckers({ checkers: [ofTarget] }, { checkers: [ofWorkload] }), [ofTarget]);
    assert.deepEqual(collectCheckers({}, { checkers: [ofWorkload] }), [ofWorkload]);
  });
});
