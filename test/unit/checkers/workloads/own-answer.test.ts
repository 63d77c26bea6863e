import assert from 'node:assert/strict';
import { ownAnswer } from '../../../../checkers/workloads/own-answer.ts';
import { alone, history } from '../histories.ts';

const judge = (entries) => ownAnswer.check(history(...entries), { logs: {}, timeoutMs: 1000 }).valid;

describe('own answer', () => {
  it('should reject another answer or none, and accept the own one', () => {
    const verdicts = [[2], null, [1]].map((answer) => judge(alone(0, 'send', [1], answer)));
    assert.deepEqual(verdicts, [false, false, true]);
  });

  it('should not pass without an answer', () => {
    assert.equal(judge([[0, 'invoke', 'send', 1]]), 'unknown');
  });
});
