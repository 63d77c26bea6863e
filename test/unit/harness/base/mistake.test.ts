/** The place of a function, which the debugger finds in scripts that it has listed before and in new ones. */
import assert from 'node:assert/strict';
import { runInThisContext } from 'node:vm';
import { atFunction } from '../../../../harness/base/mistake.ts';

const functionsIn = (name) =>
  runInThisContext('[() => null,\n() => null]', { filename: `file:///targets/${name}` });

describe('atFunction', () => {
  it('should name the file and line of each function, also in a script that was loaded later', () => {
    assert.deepEqual(functionsIn('a.js').map(atFunction), [' (at /targets/a.js:1)', ' (at /targets/a.js:2)']);
    assert.deepEqual(functionsIn('b.js').map(atFunction), [' (at /targets/b.js:1)', ' (at /targets/b.js:2)']);
  });

  it('should name no place for a function outside a file', () => {
    assert.equal(atFunction(Math.max), '');
    assert.equal(atFunction(runInThisContext('() => null')), '');
  });
});
