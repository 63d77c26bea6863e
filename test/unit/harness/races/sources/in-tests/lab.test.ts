import assert from 'node:assert/strict';
import { wrapTests } from '../../../../../../harness/races/sources/in-tests/preload/runners/lab.ts';

describe("the hook into lab's tests", () => {
  it('should end each nested test after its function, without a timeout, and keep its failure', async () => {
    const ends = [];
    const tests = [
      { title: 'passes', fn: (flags) => ends.push(flags), options: { timeout: 5 } },
      { title: 'fails', fn: () => Promise.reject(new Error('wrong')), options: {} },
      { title: 'is not written yet', options: {} },
    ];
    wrapTests(
      { tests: [], experiments: [{ tests, experiments: [] }] },
      { endTest: (...end) => ends.push(end) },
    );
    await tests[0].fn('flags');
    await assert.rejects(tests[1].fn(), /wrong/);
    assert.deepEqual(ends, ['flags', ['passes', false], ['fails', true]]);
    assert.deepEqual([tests[0].options, tests[2].fn], [{ timeout: 0 }, undefined]);
  });
});
