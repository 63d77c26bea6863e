/**
 * Each broken variant of the cache fails in a scripted story, and the correct target passes the same story. Each story
 * is the shortest one that shows the mistake.
 */
import assert from 'node:assert/strict';
import cache from '../../../../targets/cache/target.ts';
import type { StoryWorld } from '../../../support/targets/story-world.ts';
import { answer, QUIET_MS, serverOf, STORE, up } from './world.ts';

type Story = (world: StoryWorld) => Promise<unknown>;

/** A client reads while another one writes. */
const readDuringWrite: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await a('write', 1);
  const written = a('write', 2);
  await world.sleep(70);
  await b('read');
  await written;
  await world.sleep(QUIET_MS);
  await b('read');
};

/** The store's messages to a cache server are lost for a moment. */
const lostNews: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  const links = [{ from: STORE, to: serverOf(world) }];
  await a('write', 1);
  await b('read');
  await world.sleep(100);
  await world.cluster.links.cut(links);
  await a('write', 2);
  await world.sleep(100);
  await world.cluster.links.heal(links);
  await world.sleep(QUIET_MS);
  await b('read');
};

/** A cache server dies when it has acknowledged a write. */
const serverDies: Story = async (world) => {
  const [, b] = [world.actor(), world.actor()];
  await b('write', 1);
  await world.restart(serverOf(world));
  await b('read');
};

/** A client reads the store, and is so slow that the value is old when it fills it in. */
const slowReader: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await a('write', 1);
  const { token } = await answer(world, serverOf(world), 'get');
  const row = await answer(world, STORE, 'read');
  await a('write', 2);
  await world.sleep(100);
  await answer(world, serverOf(world), 'fill', { token, row });
  await world.sleep(QUIET_MS);
  await b('read');
};

/** A cache server has a value when it is cut off from the store. */
const cutOff: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  const server = serverOf(world);
  await a('write', 1);
  await b('read');
  await world.cluster.links.cut([
    { from: STORE, to: server },
    { from: server, to: STORE },
  ]);
  await a('write', 2);
  await world.sleep(QUIET_MS);
  await b('read');
};

/** A client asks for a key again and again. */
const repeatedGets: Story = async (world) => {
  const a = world.actor();
  for (let turn = 0; turn < 5; turn++) await a('get');
};

/** Clients miss a key together. */
const concurrentGets: Story = (world) => Promise.all(Array.from({ length: 5 }, () => world.actor()('get')));

const STORIES: readonly (readonly [variant: string, Story, broken: readonly string[]])[] = [
  ['invalidate-first', readDuringWrite, ['staleness', 'durability']],
  ['sent-once', lostNews, ['staleness', 'durability']],
  ['write-behind', serverDies, ['durability']],
  ['no-lease', slowReader, ['staleness', 'durability']],
  ['silence-is-fresh', cutOff, ['staleness', 'durability']],
  ['never-caches', repeatedGets, ['caching']],
  ['thundering-herd', concurrentGets, ['herd']],
];

async function brokenBy(story: Story, variant?: string): Promise<string[]> {
  const world = await up(variant);
  await story(world);
  const broken = await world.broken();
  for (const checker of ['caching', 'herd'])
    if ((await world.verdict(checker)) === false) broken.push(checker);
  await world.stop();
  return broken;
}

describe('broken variants of the cache', () => {
  it('should all have a story', () => {
    assert.deepEqual(STORIES.map(([variant]) => variant).sort(), Object.keys(cache.variants ?? {}).sort());
  });

  for (const [variant, story, broken] of STORIES) {
    it(`should break: ${variant}`, async () => {
      assert.deepEqual(await brokenBy(story, variant), broken);
      assert.ok(broken.includes(cache.variants?.[variant]?.caughtBy ?? ''));
    });

    it(`should pass the story of ${variant}: the correct cache`, async () => {
      assert.deepEqual(await brokenBy(story), []);
    });
  }
});
