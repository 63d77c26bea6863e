/** The place of a function, which the inspector finds in scripts that it has listed before and in new ones. */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector';
import { runInThisContext } from 'node:vm';
import { atFunction } from '../../../../harness/base/mistake.ts';

const functionsIn = (name) =>
  runInThisContext('[() => null,\n() => null]', { filename: `file:///targets/${name}` });

describe('atFunction', () => {
  it('should name the file and line of each function, also in a script that was loaded later', () => {
    assert.deepEqual(functionsIn('a.js').map(atFunction), [' (at /targets/a.js:1)', ' (at /targets/a.js:2)']);
    assert.deepEqual(functionsIn('b.js').map(atFunction), [' (at /targets/b.js:1)', ' (at /targets/b.js:2)']);
  });

  it('should enable the debugger only for a script that the profiler does not list', () => {
    const { post } = Session.prototype;
    const asked: string[] = [];
    let lists = true;
    Session.prototype.post = function (method, ...rest) {
      asked.push(method);
      if (lists || !method.startsWith('Profiler.')) post.call(this, method, ...rest);
    };
    try {
      const [ran] = functionsIn('ran.js');
      for (let calls = 0; calls < 100; calls++) ran();
      assert.equal(atFunction(ran), ' (at /targets/ran.js:1)');
      assert.equal(asked.includes('Debugger.enable'), false);
      lists = false;
      assert.equal(atFunction(functionsIn('c.js')[0]), ' (at /targets/c.js:1)');
      assert.equal(asked.includes('Debugger.enable'), true);
    } finally {
      Session.prototype.post = post;
    }
  });

  it('should name no place for a function outside a file', () => {
    assert.equal(atFunction(Math.max), '');
    assert.equal(atFunction(runInThisContext('() => null')), '');
  });
});
