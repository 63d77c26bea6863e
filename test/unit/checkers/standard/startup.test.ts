import assert from 'node:assert/strict';
import { standardCheckers } from '../../../../checkers/standard/index.ts';
import { startup } from '../../../../checkers/standard/startup.ts';
import { failureName } from '../../../../harness/history/failure-name.ts';
import { filterApplicable } from '../../../../harness/run/checks/run-checker.ts';
import { history } from '../histories.ts';

const failed = (node, exit) => history(['nemesis', 'info', 'startup', { node, message: 'its output', exit }]);

function name(node, exit) {
  const { valid, problems } = startup.check(failed(node, exit), {});
  assert.equal(valid, false);
  assert.match(problems[0].explanation, /its output/);
  return failureName(startup.name, problems[0]);
}

describe('the checker startup', () => {
  it('should name a failure by its cause, without its node and its values', () => {
    const ending = 'exit code 1';
    assert.equal(
      name('app-1', { ending, message: 'lock 7 is taken\nby 3' }),
      'startup: exited [lock … is taken]',
    );
    assert.equal(name('app-2', { ending, message: 'lock 8 is taken' }), 'startup: exited [lock … is taken]');
    assert.equal(name('app-1', { ending }), 'startup: exited [exit code …]');
    assert.equal(name('app-1'), 'startup: not ready');
  });

  it('should be the only check of a failed start, and none of another run', () => {
    assert.deepEqual(filterApplicable(standardCheckers, failed('app-1')), [startup]);
    assert.ok(!filterApplicable(standardCheckers, history([0, 'invoke', 'read', null])).includes(startup));
  });
});
