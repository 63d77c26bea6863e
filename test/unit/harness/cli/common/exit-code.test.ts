import assert from 'node:assert/strict';
import { toExitCode } from '../../../../../harness/cli/common/exit-code.ts';

describe('toExitCode', () => {
  it('should be 0 only when every run was valid', () => {
    assert.equal(toExitCode([true, true], false), 0);
    assert.equal(toExitCode([true, 'unknown'], false), 2);
  });

  it('should let a violation outrank everything, whatever came before or after it', () => {
    assert.equal(toExitCode([true, false, 'unknown'], false), 1);
    assert.equal(toExitCode([false], true), 1);
  });

  it('should be 255 when the harness failed and no violation was found', () => {
    assert.equal(toExitCode([true], true), 255);
    assert.equal(toExitCode(['unknown'], true), 255);
    assert.equal(toExitCode([], true), 255);
  });
});
