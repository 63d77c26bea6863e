/** The share of errors that no fault explains. */
import assert from 'node:assert/strict';
import { errors } from '../../../../checkers/standard/errors.ts';
import { alone, history } from '../histories.ts';

const STEP_NS = 50e6;
const FAULT = [
  ['nemesis', 'info', 'start-kill', { id: 0 }],
  ['nemesis', 'info', 'stop-kill', { id: 0 }],
  ['nemesis', 'info', 'stop-kill', 'healed'],
];
const APPLICATION = ['nemesis', 'info', 'services', { db: true }];

/** 200 calls in 20 s, of which those with these numbers end in the error. Nodes take turns. */
const calls = (error, isWrong) =>
  Array.from({ length: 200 }, (_, at) => [
    [at, 'invoke', 'buy'],
    [at, isWrong(at) ? 'info' : 'ok', 'buy', null, { node: `n${at % 2}`, ...(isWrong(at) && { error }) }],
  ]).flat();
const oneIn = (count) => (at) => at % count === count - 1;

function judge(entries, context = { isExternal: true }) {
  const timed = history(...entries).map((entry) => ({ ...entry, time: entry.index * STEP_NS }));
  return errors.check(timed, { logs: {}, ...context });
}

describe('errors that no fault explains', () => {
  it('should fail a server above a tenth, and be named below it', () => {
    assert.equal(judge(calls('status 500: oops', oneIn(9))).valid, false);
    assert.partialDeepStrictEqual(judge(calls('status 500: oops', oneIn(10))), {
      valid: true,
      notes: ['Without a fault, 20 of 200 operations "buy" ended in an error: "status 500: oops" (20).'],
    });
    assert.equal(judge(calls('', () => false)).notes, undefined);
  });

  it('should fail a node program above a half, or above what it allows', () => {
    const third = calls('status 500: oops', oneIn(3));
    assert.equal(judge(third, {}).valid, true);
    assert.equal(judge(third, { allowedErrors: 0.2 }).valid, false);
  });

  it("should count a driver's errors against an application, but not against a server", () => {
    const conflicts = calls('could not serialize access', oneIn(3));
    assert.equal(judge(conflicts).valid, true);
    assert.equal(judge([...conflicts, APPLICATION]).valid, false);
  });

  it('should leave an application with many timeouts unknown', () => {
    assert.equal(judge([...calls('no answer within 3000 ms', oneIn(3)), APPLICATION]).valid, 'unknown');
    assert.equal(judge([...calls('no answer within 3000 ms', oneIn(20)), APPLICATION]).valid, true);
  });

  describe('in a burst', () => {
    const BUSY = 'status 503: leader changed';
    const succeed = (count) => Array.from({ length: count }, () => alone(0, 'buy', null)).flat();
    const stall = (count = 30) =>
      ['invoke', 'info'].flatMap((type) =>
        Array.from({ length: count }, (_, at) => [
          at + 1,
          type,
          'buy',
          null,
          type === 'info' ? { error: BUSY } : {},
        ]),
      );
    /** All within a fraction of a second. */
    const judgeQuick = (entries, context = {}) =>
      errors.check(history(...entries), { logs: {}, isExternal: true, ...context });

    it('should pass one burst, also with a stray error long after it, but not two', () => {
      const once = [...succeed(20), ...stall(), ...succeed(50)];
      assert.equal(judgeQuick(once).valid, true);
      assert.equal(judge([...once, ...stall(1), ...succeed(1)]).valid, true);
      assert.equal(judgeQuick([...once, ...once]).valid, false);
      assert.equal(judgeQuick(once, { allowedErrors: 0 }).valid, false);
    });

    it('should not know about a burst whose end was not seen', () => {
      const { valid, problems } = judgeQuick([...succeed(20), ...stall()]);
      assert.equal(valid, 'unknown');
      assert.match(problems[0].explanation, /one brief outage.*--time-limit/);
    });

    it('should fail errors that alternate with successes, last long, or never stop, even in a short run', () => {
      assert.equal(judgeQuick(calls(BUSY, oneIn(3))).valid, false);
      assert.equal(judge(calls(BUSY, (at) => at > 20 && at < 100)).valid, false);
      assert.equal(judgeQuick([...alone(0, 'list', null), ...stall()]).valid, false);
    });
  });

  it('should give each node its own time to serve again after a fault', () => {
    const slowNode = calls('status 503: starting', (at) => at % 2 === 1 && at < 150);
    assert.equal(judge([...FAULT, ...slowNode]).valid, true);
    assert.equal(judge(slowNode).valid, false);
  });
});
