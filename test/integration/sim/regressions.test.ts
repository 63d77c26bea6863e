/** Bugs that searches found in the correct targets. Each file is the `repro.json` of one. */
import assert from 'node:assert/strict';
import { assertMended } from '../../../harness/api/mended.ts';
import { REGRESSIONS, catchesBug, fileOf } from '../../tools/regressions/with-bug.ts';

describe('regressions of the correct targets', () => {
  for (const name of REGRESSIONS) {
    it(`should pass ${name}`, () => assertMended(fileOf(name)));

    it(`should fail ${name} with its bug @full`, async () => {
      const isCaught = await catchesBug(name, new AbortController().signal);
      assert.ok(isCaught, `renew it: npm run tool -- regressions ${name}`);
    });
  }
});
