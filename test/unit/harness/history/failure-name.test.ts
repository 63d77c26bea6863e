import assert from 'node:assert/strict';
import { fatalName, matchesFailure, messageTemplate } from '../../../../harness/history/failure-name.ts';

describe('the name of a failure', () => {
  it('should keep the words of a message, and drop its values', () => {
    const template = 'job … of … is lost at …';
    assert.equal(messageTemplate('job 7 of "a" is lost at 10.0.0.1:80\n    at run (x.ts:1)'), template);
    assert.equal(messageTemplate('job 9f1c-77ab of [1, 2] is lost at n3'), template);
    assert.notEqual(
      messageTemplate("undefined (reading 'id')"),
      messageTemplate("undefined (reading 'term')"),
    );
  });

  it('should name the function of an endless loop, but not its line', () => {
    const name = (place) =>
      fatalName('run-away', `n1 has not come to an end, in ${place}. Nothing else can happen.`);
    assert.equal(name('compact (src/log.ts:12)'), 'run-away [compact in log.ts]');
    assert.equal(name('compact (/base/src/log.ts:40)'), 'run-away [compact in log.ts]');
  });

  it('should match a known failure that is equal, ends with a star, or has no message', () => {
    const matches = (known) => matchesFailure(known, 'logs: error [disk is full]');
    assert.deepEqual(
      ['logs: error [disk is full]', 'logs: error [disk*]', 'logs: error'].filter((k) => !matches(k)),
      [],
    );
    assert.deepEqual(
      ['logs: error [disk]', 'logs: error [index*]', 'logs: err', 'logs: *]'].filter(matches),
      [],
    );
    assert.ok(!matchesFailure('linearizable: stale read', 'linearizable: stale read after a crash'));
  });
});
