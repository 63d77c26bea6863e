/** The progress line of `splitbrain check`. */
import assert from 'node:assert/strict';
import { CheckProgress } from '../../../../../harness/tasks/check/progress.ts';

describe('progress of checks', () => {
  const terminal = { isTTY: false, write: () => assert.fail('there is no terminal') };

  it('should show how many keys of a single file are decided', () => {
    const progress = new CheckProgress(1, 60_000, terminal);
    progress.begin('x.log');
    assert.equal(progress.line(3000), 'x.log: searching, 3.0 s of at most 1 m 00 s');
    progress.reporter('x.log')({ parts: 9, decided: 4, invalid: 1 });
    assert.equal(
      progress.line(3000),
      'x.log: 4 of 9 keys decided, 1 not linearizable, 3.0 s of at most 1 m 00 s',
    );
  });

  it('should show how many of several files are done', () => {
    const progress = new CheckProgress(3, 60_000, terminal);
    progress.begin('x.log');
    progress.begin('y.log');
    progress.finish('x.log');
    assert.equal(progress.line(3000), '1 of 3 files, 3.0 s; y.log: searching');
  });
});
