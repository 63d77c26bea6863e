import assert from 'node:assert/strict';
import { logThrown } from '../../../../harness/node/request-router.ts';

describe('logThrown', () => {
  /** The numbers of the failures whose entry has a stack. */
  function tracedOf(message: string, times: number): number[] {
    const entries = [];
    const log = { warn: (_event, fields) => entries.push(fields) };
    for (let time = 0; time < times; time++) logThrown(log, '/write', new Error(message));
    return entries.flatMap(({ stack }, at) => (stack === undefined ? [] : at + 1));
  }

  it('should log one stack of a handler that keeps failing', () => {
    assert.deepEqual(tracedOf('busy', 30), [10]);
  });

  it('should log the stack of a failed assertion at once', () => {
    assert.deepEqual(tracedOf('Assertion failed', 1), [1]);
  });
});
