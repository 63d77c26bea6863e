/** Reports name keys as the system has them, and change nothing else. */
import assert from 'node:assert/strict';
import { withSystemKeys } from '../../../reports/system-keys.ts';

function recordOf(explanation: string, keyPrefix = 'run-') {
  const history = [1, 2, ['set', 1], 'progress'].map((key) => ({ f: 'read', key, value: 1 }));
  const checks = [{ problems: [{ key: 1, culprit: 1, explanation }] }];
  return { history, results: { checks, ...(keyPrefix !== '' && { keyPrefix }) } };
}

describe('keys in reports', () => {
  it('should have the prefix in the history and in a problem, as the client got them', () => {
    const { history, results } = withSystemKeys(recordOf(''));
    assert.deepEqual(
      history.map(({ key }) => key),
      ['run-1', 'run-2', 'run-["set",1]', 'run-progress'],
    );
    assert.deepEqual(results.checks[0].problems, [{ key: 'run-1', culprit: 1, explanation: '' }]);
  });

  for (const [stored, shown = stored] of [
    ['Key 1 had 2, and key "progress" had 1', 'Key run-1 had 2, and key run-progress had 1'],
    ['Key ["set",1]: lost', 'Key run-["set",1]: lost'],
    ['Of 4 keys, 2 not valid: 1, 2. Key 12', 'Of 4 keys, 2 not valid: run-1, run-2. Key 12'],
    [
      'read 1 → 2 in the state 1 = 1 after write 1 2',
      'read run-1 → 2 in the state run-1 = 1 after write run-1 2',
    ],
    ['key 1st-run-2 fails'],
    ['on key 1 and 2 other keys', 'on key run-1 and 2 other keys'],
    ['read → 1 in the state 2 after write 1 (index 2) and cas 1 → 2'],
  ]) {
    it(`should say: ${shown}`, () => {
      assert.equal(withSystemKeys(recordOf(stored)).results.checks[0].problems[0].explanation, shown);
    });
  }

  it('should stay as they are without a prefix', () => {
    const record = recordOf('Key 1', '');
    assert.deepEqual(withSystemKeys(record), record);
  });

  for (const [checker, stored, shown] of [
    ['isolation', 'T1 appended 2 to key [1,2]', 'T1 appended 2 to key ["run-1",2]'],
    ['durability', 'append 1 to key 2, and to key 7', 'append 1 to key ["run-1",2], and to key 7'],
    ['linearizable', 'Key 2: read 2 → nil', 'Key run-2: read 2 → nil'],
  ]) {
    it(`should name the steps of transactions in a finding of ${checker}`, () => {
      const txn = (key, ...own) => ({ f: 'txn', key, value: own.map((name) => ['r', name, null]) });
      const results = { keyPrefix: 'run-', checks: [{ checker, summary: stored }] };
      const renamed = withSystemKeys({ history: [txn(1, 2, 7), txn(2, 7)], results });
      assert.equal(renamed.results.checks[0].summary, shown);
    });
  }
});
