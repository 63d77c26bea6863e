/**
 * When a mistake in the target ends the test, and when it does not.
 */
import assert from 'node:assert/strict';
import { TargetBugDetector } from '../../../../harness/client/mistakes.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';

/** A watch with a manual clock, and the mistakes that it found. */
function watched(): {
  mistakes: TargetBugDetector;
  found: string[];
  at: (ms: number, isCalm?: boolean) => TargetBugDetector;
} {
  const found: string[] = [];
  let now = 0;
  let calm = true;
  const mistakes = new TargetBugDetector({
    time: { now: () => now },
    isCalm: () => calm,
    found: ({ message }) => found.push(message),
  });
  const at = (ms: number, isCalm = true): TargetBugDetector => {
    now = ms * NANOS_PER_MS;
    calm = isCalm;
    return mistakes;
  };
  return { mistakes, found, at };
}

const OOPS = (): string => 'oops';

describe('mistakes of a target', () => {
  it('should be reported once, when all operations of a kind end in one for a while', () => {
    const { found, at } = watched();
    for (const ms of [0, 800, 1600]) at(ms).suspect('read', false, OOPS);
    assert.deepEqual(found, []);
    for (const ms of [2400, 3200]) at(ms).suspect('read', false, OOPS);
    assert.deepEqual(found, ["every operation 'read' fails because of a bug in the target: oops"]);
  });

  it('should not be reported if any operation of the kind ended without one', () => {
    const { found, at } = watched();
    at(0).clear('read', false);
    for (const ms of [0, 2000, 4000, 6000]) at(ms).suspect('read', false, OOPS);
    assert.deepEqual(found, []);
    for (const ms of [8000, 10000, 12000]) at(ms).suspect('write', false, OOPS);
    assert.equal(found.length, 1);
  });

  it('should be reported, if certain, beside operations that fail properly, but not beside a success', () => {
    const { found, at } = watched();
    at(0).clear('read', false);
    at(0).clear('write', true);
    for (const ms of [0, 2000, 4000]) at(ms).suspect('write', true, OOPS);
    assert.deepEqual(found, []);
    for (const ms of [0, 2000, 4000]) at(ms).suspect('read', true, OOPS);
    assert.equal(found.length, 1);
  });

  it('should not be reported while a fault is active, because that may be the cause', () => {
    const { found, at } = watched();
    at(0).suspect('read', false, OOPS);
    for (const ms of [2000, 4000, 6000]) at(ms, false).suspect('read', false, OOPS);
    at(8000).suspect('read', false, OOPS);
    at(8400).suspect('read', false, OOPS);
    assert.deepEqual(found, []);
    at(10000).suspect('read', false, OOPS);
    assert.equal(found.length, 1);
  });
});
