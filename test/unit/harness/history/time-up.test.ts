import assert from 'node:assert/strict';
import { addTimeoutAdvice, withMoreTime, withTimeUp } from '../../../../harness/history/time-up.ts';

describe('a check whose time was up', () => {
  const undecided = { valid: 'unknown', summary: 'I gave up', problems: [] };
  const summaryOf = (isLate, command) =>
    addTimeoutAdvice([withTimeUp(undecided, isLate)], command)[0].summary;

  it("should name the option of the user's command", () => {
    assert.equal(summaryOf(true, 'test'), 'I gave up. The time was up. Raise --check-limit.');
    assert.match(summaryOf(true, 'replay'), /up\. Give it longer with `splitbrain check <run> --timeout/);
    assert.match(withMoreTime(summaryOf(true, 'test'), 'suite'), /was up\. Raise the entry's checkLimit\.$/);
  });

  it('should name no option if the check is undecided for another reason', () => {
    assert.equal(summaryOf(false, 'test'), 'I gave up');
  });
});
