/** The tool takes hours, so a change that moves the line of a planted bug must be noticed here. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { BUGS, plant } from '../../../tools/planted-bugs/bugs.ts';

describe('a planted bug', () => {
  for (const [name, bug] of Object.entries(BUGS))
    it(`should still apply to its source: ${name}`, () => {
      const source = readFileSync(bug.file, 'utf8');
      assert.notEqual(plant(bug, source), source);
    });

  it('should change exactly one place, or be refused', () => {
    const bug = { file: 'limit.ts', correct: 'a > b', wrong: 'a >= b' };
    assert.equal(plant(bug, 'if (a > b) fail();'), 'if (a >= b) fail();');
    for (const source of ['b < a', 'a > b || a > b'])
      assert.throws(() => plant(bug, source), /limit.ts must have "a > b" once/);
  });
});
