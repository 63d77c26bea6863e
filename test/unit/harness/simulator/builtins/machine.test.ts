import assert from 'node:assert/strict';
import { runForReal, runSimulated } from './network/scripts.ts';

describe("an instance's stack traces", () => {
  const { stackTraceLimit } = Error;
  after(() => (Error.stackTraceLimit = stackTraceLimit));

  it('should be as long as in a new process, whatever a test runner has set', async () => {
    const script = `const dive = (n) => n ? dive(n - 1) : new Error().stack.match(/at dive/g).length;
      log(dive(50)); Error.stackTraceLimit = 20; log(dive(50));`;
    Error.stackTraceLimit = 30;
    assert.equal((await runSimulated(script)).output, await runForReal(script));
    assert.equal(Error.stackTraceLimit, 30);
  });
});
