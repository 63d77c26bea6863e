import assert from 'node:assert/strict';
import { findLeadingFailure } from '../../../../harness/findings/gate/findings.ts';

const STALE = 'linearizable: stale read';
const EXIT = 'log-patterns: an error in a log: ended [exit code …]';

describe('an entry that expects to be caught', () => {
  const isCaught = (caughtBy: string | undefined, ...failures: string[]): boolean =>
    findLeadingFailure({ entries: [{ kind: 'caught', caughtBy }], known: [] }, { entry: 0, failures })
      .status === 'caught';

  it('should count a crash or an outage only if it names them', () => {
    for (const failure of [EXIT, 'uncaught: error [boom]', 'recovery: no recovery', 'crash [boom]']) {
      assert.equal(isCaught(undefined, failure), false, failure);
      assert.equal(isCaught(undefined, failure, STALE), true, failure);
      assert.equal(isCaught(/^[\w-]+/.exec(failure)[0], failure), true, failure);
    }
  });

  it('should count only the checker or the failure that it names', () => {
    const failures = [STALE, 'linearizable: lost write', 'durability: lost write'];
    const verdicts = (caughtBy: string): boolean[] => failures.map((failure) => isCaught(caughtBy, failure));
    assert.deepEqual(verdicts('linearizable'), [true, true, false]);
    assert.deepEqual(verdicts(STALE), [true, false, false]);
  });
});
