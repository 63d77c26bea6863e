import assert from 'node:assert/strict';
import { BUGS } from '../../../fixtures/regressions/bugs.ts';
import { patched } from '../../../tools/mutants/catalogue/patch.ts';
import { REGRESSIONS } from '../../../tools/regressions/with-bug.ts';

describe("the bugs of the project's own regressions", () => {
  it('should have a patch for each regression, and no other', () => {
    assert.deepEqual(Object.keys(BUGS).toSorted(), REGRESSIONS);
  });

  for (const [name, patch] of Object.entries(BUGS))
    it(`should apply the patch of ${name}`, () => assert.doesNotThrow(() => patched(patch)));
});
