import assert from 'node:assert/strict';
import target from '../../../../targets/cache/target.ts';
import { expiring } from '../../../../targets/workloads/cached.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';

describe('the promise to spare the store', () => {
  const isJudged = async (options): Promise<boolean> => {
    const world = await StoryWorld.up({ ...target, options: { ...target.options, ...options } });
    await world.sleep(200);
    const client = world.actor();
    for (let gets = 0; gets < 5; gets++) await client('get');
    const log = world.cluster.entries('n1');
    await world.stop();
    return expiring.checkers.find(({ name }) => name === 'caching').applies(world.history, { n1: log });
  };

  it('should be judged with the usual limits and with larger ones', async () => {
    assert.deepEqual([await isJudged({}), await isJudged({ keysMax: 5000 })], [true, true]);
  });

  it('should be left untested if a limit is so small that any miss can be right', async () => {
    for (const name of Object.keys(target.searchOptions))
      assert.equal(await isJudged({ [name]: 8 }), false, name);
  });
});
