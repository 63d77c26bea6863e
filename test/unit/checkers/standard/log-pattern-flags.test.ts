import assert from 'node:assert/strict';
import { logPatterns } from '../../../../checkers/index.ts';

describe('a log pattern with the flag g', () => {
  it('should match in every check, and only its own text', async () => {
    const checker = logPatterns([{ what: 'a panic', text: /panic/g }]);
    const check = async (event) =>
      (await checker.check([], { logs: { n1: [{ time: 0, level: 'info', event }] }, timeoutMs: 1000 })).valid;
    assert.deepEqual([await check('panic'), await check('panic'), await check('calm')], [false, false, true]);
  });
});
