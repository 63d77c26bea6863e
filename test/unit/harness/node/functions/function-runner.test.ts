/** The deadline of a function counts processor time. test/integration/node-context.ts has the rest. */
import assert from 'node:assert/strict';
import { FunctionRunner } from '../../../../../harness/node/functions/function-runner.ts';

describe('the deadline of a function', () => {
  const run = (code) =>
    new FunctionRunner({ code }, new Uint32Array(1)).run({
      name: 'code',
      input: { value: 1 },
      deadlineMs: 100,
    });

  it('should start a function again that got no processor, as on a paused node', () => {
    let starts = 0;
    const { kind } = run((input) => {
      if (++starts === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      return input;
    });
    assert.equal(kind, 'returned');
    assert.ok(starts > 1);
  });

  it('should stop a function that computes for ever', () => {
    const { kind } = run(() => {
      for (;;);
    });
    assert.equal(kind, 'timed-out');
  });
});
