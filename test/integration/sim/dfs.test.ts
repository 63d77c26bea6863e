/** The file system in the simulator. For the broken variants see test/unit/targets/dfs/broken.test.ts. */
import assert from 'node:assert/strict';
import { assertKept } from '../../fixtures/kept-promises.ts';
import { assertRepeatable } from '../../fixtures/repeatable.ts';

describe('dfs in the simulator', () => {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable('dfs'));

  for (const nemesis of ['partition,kill,pause', 'power,crash-point,packets']) {
    it(`should keep its promises under ${nemesis}`, async () => {
      const { history } = await assertKept({ target: 'dfs', seed: 1, nemesis, rate: 40 });
      const appended = history.filter(({ type, f }) => type === 'ok' && f === 'append').length;
      assert.ok(appended > 50, `${appended} records`);
    });
  }
});
