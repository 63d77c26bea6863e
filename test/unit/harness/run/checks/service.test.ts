import assert from 'node:assert/strict';
import { ANSWER, refusalKind } from '../../../../../harness/history/errors.ts';
import { judgeService } from '../../../../../harness/run/checks/service.ts';

const PLAN = { timeLimitMs: 10_000, intervalMs: 2000, operationTimeoutMs: 3000, recoveryLimitMs: 8000 };

/** Calls of `buy` throughout the run. Those that do not succeed are refused with the error, from the start. */
function findUnknownReason({ error, succeeds = (at) => at % 100 === 99, calls = 314, mayFail = [] }) {
  const history = [
    { process: 'nemesis', type: 'info', f: ANSWER, time: 0, value: refusalKind({ f: 'buy', error }) },
  ];
  for (let at = 0; at < calls; at++) {
    const call = { process: 0, f: 'buy', value: null, time: (at / calls) * PLAN.timeLimitMs * 1e6 };
    history.push(
      { ...call, type: 'invoke' },
      { ...call, ...(succeeds(at) ? { type: 'ok' } : { type: 'fail', error }) },
    );
  }
  return judgeService({ plan: PLAN, history, faults: [], mayFail }).unknownReason;
}

describe('judgeService', () => {
  const atFirst = (at) => at < 3;

  for (const error of ['status 429: slow down', 'status 401: log in', 'Rate limit exceeded'])
    it(`should doubt a run that was nearly always refused with "${error}"`, () => {
      for (const reason of [findUnknownReason({ error }), findUnknownReason({ error, succeeds: atFirst })]) {
        assert.match(reason, /3 of 314 operations "buy" succeeded.*list "buy" in the workload's mayFail/);
        assert.ok(reason.includes(error));
      }
    });

  it('should accept a rate limit that lets enough through, or that the workload expects', () => {
    const error = 'status 429: slow down';
    assert.equal(findUnknownReason({ error, succeeds: (at) => at % 5 === 0 }), undefined);
    assert.equal(findUnknownReason({ error, calls: 10_000 }), undefined);
    assert.equal(findUnknownReason({ error, mayFail: ['buy'] }), undefined);
  });

  it('should doubt bad requests between a few successes, but not a shop that is sold out', () => {
    for (const error of ['status 400: no such item', 'slow down'])
      assert.match(findUnknownReason({ error }), /3 of 314/);
    assert.equal(findUnknownReason({ error: 'status 400: sold out', succeeds: atFirst }), undefined);
  });

  for (const error of ['status 409: locked', 'status 412: stale version'])
    it(`should accept the conflict "${error}"`, () => assert.equal(findUnknownReason({ error }), undefined));
});
