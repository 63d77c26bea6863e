import assert from 'node:assert/strict';
import type { LogEntry } from '../../../../../harness/history/checker.ts';
import { downgradeExpectedErrors } from '../../../../../harness/run/checks/expected-errors.ts';

const entry = (level: LogEntry['level'], message: string): LogEntry => ({
  time: 0,
  level,
  event: 'x',
  message,
});
const LOG = [entry('info', 'EMFILE'), entry('error', 'open: EMFILE'), entry('error', 'no such field')];

/** The levels of the log entries on n1 after this fault. */
const levels = (nodes: readonly string[], errors?: readonly string[]): (string | undefined)[] => {
  const fault = { nodes, ...(errors === undefined ? {} : { errors }) };
  return downgradeExpectedErrors({ n1: LOG }, [fault])['n1']?.map(({ level }) => level) ?? [];
};

describe('errors that faults explain', () => {
  it('should be warnings for checkers, and no others', () => {
    assert.deepEqual(levels(['n2', 'n1'], ['ENOSPC', 'EMFILE']), ['info', 'warn', 'error']);
    assert.deepEqual(levels(['n1'], ['']), ['info', 'warn', 'warn']);
  });

  it('should include a full disk only if the harness has run out of space too', () => {
    const logs = { n1: [entry('error', 'write: ENOSPC'), entry('error', 'no such field')] };
    const after = (explanation) =>
      downgradeExpectedErrors(logs, [], [{ explanation }]).n1.map(({ level }) => level);
    assert.deepEqual(after('the disk is full (ENOSPC)'), ['warn', 'error']);
    assert.deepEqual(after('the generator is stuck'), ['error', 'error']);
  });

  it('should stay errors on other nodes, and under faults that explain none', () => {
    const asTheyAre = LOG.map(({ level }) => level);
    assert.deepEqual(levels(['n2'], ['EMFILE']), asTheyAre);
    assert.deepEqual(levels(['n1'], ['EIO']), asTheyAre);
    assert.deepEqual(levels(['n1']), asTheyAre);
  });
});
