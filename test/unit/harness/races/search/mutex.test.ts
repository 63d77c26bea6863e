import assert from 'node:assert/strict';
import { isHiddenByMutex } from '../../../../../harness/races/search/mutex.ts';
import { run } from '../runs.ts';

const [READ, WRITE] = ['SELECT stock FROM item', 'UPDATE item SET stock = 0'];

/** Each trial lists its statements, and marks the held one with `!`. */
function isHidden(texts, trials, hasWaitedInProcess = true) {
  const serial = run(
    'buy:ok buy:ok',
    [],
    [0, 1].flatMap((by) => texts.map((text) => [by, text])),
  );
  const interleavings = trials.map((sent) => {
    const trial = run(
      'buy:ok buy:ok',
      [],
      sent.map((text) => [0, text]),
      { hasWaitedInProcess },
    );
    const { name, footprint } = trial.sent.find(({ isAtBreakpoint }) => isAtBreakpoint);
    const breakpoint = { service: 'db', name, occurrence: 1, isRead: footprint.kind === 'read' };
    return { schedule: { order: [0, 1], breakpoint }, trial };
  });
  return isHiddenByMutex(interleavings, [serial]);
}

describe('a request that waits inside the process of the held request', () => {
  const atWrite = [READ, `!${WRITE}`, READ, WRITE];

  it('should count as hidden if it never gets a turn, but not if it waits elsewhere', () => {
    const trials = [atWrite, [`!${READ}`, WRITE, READ, WRITE]];
    assert.equal(isHidden([READ, WRITE], trials), true);
    assert.equal(isHidden([READ, WRITE], trials, false), false);
  });

  it('should not count if the two take turns on one connection, or send only one kind of statement', () => {
    assert.equal(isHidden([READ, WRITE], [atWrite, [`!${READ}`, READ, WRITE, WRITE]]), false);
    assert.equal(isHidden([WRITE], [[`!${WRITE}`, WRITE]]), false);
    assert.equal(isHidden([WRITE, WRITE], [[`!${WRITE}`, WRITE, WRITE, WRITE]]), false);
  });
});
