import assert from 'node:assert/strict';
import { logPatterns } from '../../../../../checkers/standard/log-patterns.ts';
import { downgradeExpectedErrors } from '../../../../../harness/run/checks/expected-errors.ts';

describe('a failed assertion in the output of a server', () => {
  it('should fail the run, unless a fault on that node explains any error', () => {
    const n1 = [{ time: 1, level: 'info', event: 'output', text: 'Assertion failure: fsync returned EIO' }];
    const check = (node, errors) =>
      logPatterns().check([], { logs: downgradeExpectedErrors({ n1 }, [{ nodes: [node], errors }]) }).valid;
    assert.deepEqual([check('n1', ['']), check('n2', ['']), check('n1', ['ENOSPC'])], [true, false, false]);
  });
});
