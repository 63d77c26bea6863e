import assert from 'node:assert/strict';
import { describeThrow } from '../../../../harness/history/external/throw-site.ts';
import { fatalName, messageTemplate } from '../../../../harness/history/failure-name.ts';
import { isKnownFailure } from '../../../../harness/findings/finding.ts';

const matchesFailure = (known, ...rest) => isKnownFailure([known], ...rest);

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

  it('should match a name with faults only in a run that had them', () => {
    const known = 'logs: error under statements:reply and kill or pause';
    const matches = (...faults) => matchesFailure(known, 'logs: error [disk is full]', faults);
    assert.ok(matches('kill:one', 'statements:reply') && matches('pause:all'));
    assert.ok(!matches() && !matches('kill:one', 'statements:idle') && !matches('paused:one'));
    assert.ok(!matchesFailure(known, 'logs: warning', ['pause:all']));
    assert.ok(matchesFailure('logs: error without faults', 'logs: error', ['kill:one']));
    assert.ok(matchesFailure('invariants: fast under load', 'invariants: fast under load'));
  });

  it('should tell uncaught errors apart by their places, and match a name without the place', () => {
    const name = (frame) =>
      `uncaught: error [${describeThrow({ message: 'Error: no 7', stack: `Error: no 7\n    at ${frame}` })}]`;
    const sell = name('Object.sell (/app/shop.ts:3:1)');
    assert.equal(sell, 'uncaught: error [Error: no …, thrown in sell of shop.ts]');
    assert.equal(name('async Shop.sell (file:///base/shop.ts:40:1)'), sell);
    assert.equal(name('Timeout._onTimeout (/app/shop.ts:3:1)'), name('/app/shop.ts:3:1'));
    assert.ok(!matchesFailure(name('refund (/app/shop.ts:9:1)'), sell));
    assert.ok(matchesFailure('uncaught: error [Error: no …]', sell));
  });
});
