/** Each broken variant of the load balancer fails in a short story, which the correct one passes. */
import assert from 'node:assert/strict';
import target from '../../../../targets/load-balancer/target.ts';
import { ask, askForMany, askTogether, awaitLeave, up } from './stories.ts';

/** All clients ask for one key. */
const hotKey = (world) => askTogether(world, 10);

/** A backend leaves while all have requests. */
async function leaveWhileBusy(world) {
  const requests = askForMany(world, 10);
  await world.sleep(10);
  await ask(world, 'n1', 'members', { remove: 'n4' });
  await awaitLeave(world, 'n4');
  await requests;
}

/** A client asks for one key while all backends are idle. */
async function oneAfterAnother(world) {
  for (let turn = 0; turn < 5; turn++) await askTogether(world, 1);
}

const STORIES = { 'unbounded-loads': hotKey, 'no-draining': leaveWhileBusy, 'key-ignored': oneAfterAnother };

async function brokenBy(story, variant) {
  const world = await up(variant);
  await story(world);
  const broken = await world.broken();
  await world.stop();
  return broken;
}

describe('broken variants of the load balancer', () => {
  it('should all have a story', () => {
    assert.deepEqual(Object.keys(STORIES).sort(), Object.keys(target.variants).sort());
  });

  for (const [variant, story] of Object.entries(STORIES)) {
    it(`should break: ${variant}`, async () => {
      assert.deepEqual(await brokenBy(story, variant), [target.variants[variant].caughtBy]);
    });

    it(`should pass the story of ${variant}: the correct load balancer`, async () => {
      assert.deepEqual(await brokenBy(story), []);
    });
  }
});
