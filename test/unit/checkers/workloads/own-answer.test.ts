import assert from 'node:assert/strict';
import { ownAnswer } from '../../../../checkers/workloads/own-answer.ts';
import { beginningOf } from '../../../../targets/lib/large-values.ts';
import { alone, history } from '../histories.ts';

const worked = (body) => ({ n3: [{ event: 'worked', body: beginningOf(body) }] });
const judge = (entries, logs = worked([1])) =>
  ownAnswer(beginningOf).check(history(...entries), { logs, timeoutMs: 1000 }).valid;

describe('own answer', () => {
  it('should reject another answer or none, and accept the own one', () => {
    const verdicts = [[2], null, [1]].map((answer) => judge(alone(0, 'send', [1], answer)));
    assert.deepEqual(verdicts, [false, false, true]);
  });

  it('should reject an answer to a body that no backend got', () => {
    const logs = [{ n1: [{ event: 'assigned' }], n3: [] }, worked(12), worked(1)];
    assert.deepEqual(
      logs.map((each) => judge(alone(0, 'send', 1), each)),
      [false, false, true],
    );
  });

  it('should not pass without an answer, or without logs', () => {
    assert.equal(judge(alone(0, 'send', 1), { n1: [] }), 'unknown');
    assert.equal(judge(alone(0, 'send', 1, 2), { n1: [] }), false);
    assert.equal(judge([[0, 'invoke', 'send', 1]]), 'unknown');
  });
});
