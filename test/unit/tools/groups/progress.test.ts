import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { Progress } from '../../../tools/groups/progress.ts';

describe('the progress of a group of tests', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setInterval'] }));
  afterEach(() => mock.reset());

  /** What a group that takes this long writes, during that time and afterwards. */
  function show(ms: number, output: object): string {
    let text = '';
    let files = 0;
    const progress = new Progress({ ...output, write: (more) => (text += more) }, () => `${++files} files`);
    mock.timers.tick(ms);
    progress.end();
    mock.timers.tick(ms);
    return text;
  }

  it('should add a plain line to a log every ten seconds', () => {
    assert.equal(show(25_000, { isTTY: false }), '1 files\n2 files\n');
  });

  it('should rewrite one line of a terminal, within its width, and clear it at the end', () => {
    assert.deepEqual(show(500, { isTTY: true, columns: 7 }).split('\r\u001b[2K'), [
      '',
      '1 file',
      '2 file',
      '',
    ]);
  });
});
