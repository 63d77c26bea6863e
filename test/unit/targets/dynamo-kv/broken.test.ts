/**
 * Each broken variant of dynamo-kv loses a write in a scripted story, and the correct store passes the same story. Each
 * story is the shortest one that shows the mistake.
 */
import assert from 'node:assert/strict';
import sloppy from '../../../../targets/dynamo-kv/target.ts';
import strict from '../../../../targets/dynamo-kv/strict.ts';
import { endOf, StoryWorld } from '../../../support/targets/story-world.ts';
import { keyOf } from './keys.ts';

type Story = (world: StoryWorld) => Promise<unknown>;

/** Replicas stay different if they are after this many attempts to find them equal. */
const TRIES = 3;
const OWNED = keyOf('n1', 'n2', 'n3');
const OTHERS = keyOf('n3', 'n4', 'n5');

const write = async (world: StoryWorld, value: number, key = OWNED): Promise<void> =>
  assert.equal(endOf(await world.actor()('write', value, key)), 'ok');

/** All nodes die as soon as a write is acknowledged. */
const killed: Story = async (world) => {
  await write(world, 1);
  await world.restart(...world.cluster.nodes);
};

/** All nodes lose their power as soon as a write is acknowledged. */
const powerCut: Story = async (world) => {
  const { cluster } = world;
  await write(world, 1);
  await Promise.all(cluster.nodes.map((node) => cluster.power.cut(node)));
  await Promise.all(cluster.nodes.map((node) => cluster.restart(node)));
};

/** A client replaces its own value. During its first write, the coordinator's clock is ahead by this much. */
const skewed =
  (offsetMs: number): Story =>
  async (world) => {
    const client = world.actor();
    await world.cluster.clocks.skew('n1', { offsetMs });
    assert.equal(endOf(await client('write', 1, OWNED)), 'ok');
    await world.cluster.clocks.skew('n1', {});
    await world.sleep(100);
    assert.equal(endOf(await client('write', 2, OWNED)), 'ok');
  };

/** Two clients write without knowing of each other. */
const concurrent: Story = (world) => Promise.all([write(world, 1), write(world, 2)]);

/** The coordinator restarts between two writes. */
const restarted: Story = async (world) => {
  await write(world, 1);
  await world.restart('n1');
  await write(world, 2);
};

/** All owners of a key are out of reach for a while, and two other nodes accept a write in their place. */
const cutOff: Story = async (world) => {
  const links = ['n3', 'n4', 'n5'].flatMap((owner) =>
    ['n1', 'n2'].flatMap((node) => [
      { from: node, to: owner },
      { from: owner, to: node },
    ]),
  );
  await world.cluster.links.cut(links);
  await write(world, 1, OTHERS);
  await world.sleep(1000);
  await world.cluster.links.heal(links);
};

/** An owner is down during a write, and no client reads the key. */
const missed: Story = async (world) => {
  await world.cluster.kill('n3');
  await write(world, 1);
  // The coordinator tries to reach the owner for a while.
  await world.sleep(2000);
  await world.cluster.restart('n3');
};

/** An owner is down during a delete, and still has the value. */
const missedDelete: Story = async (world) => {
  const client = world.actor();
  assert.equal(endOf(await client('write', 1, OWNED)), 'ok');
  await world.sleep(100);
  await world.cluster.kill('n3');
  assert.equal(endOf(await client('delete', null, OWNED)), 'ok');
  await world.sleep(2000);
  await world.cluster.restart('n3');
};

/** The clients' node is an owner. It misses a write, and is back just before a read. */
const readAtLaggard: Story = async (world) => {
  await world.cluster.kill('n1');
  await write(world, 1);
  await world.sleep(2000);
  await world.cluster.restart('n1');
  assert.equal(endOf(await world.actor()('read', null, OWNED)), 'ok');
};

const STORIES = [
  ['early-ack', killed, strict, 'durability'],
  ['last-writer-wins', concurrent, strict, 'durability'],
  ['reused-versions', restarted, strict, 'durability'],
  ['read-repair-only', missed, strict, 'convergence'],
  ['eager-hints', cutOff, sloppy, 'durability'],
  ['no-tombstones', missedDelete, strict, 'durability'],
  ['weak-quorums', readAtLaggard, strict, 'fresh-reads'],
] as const;

/** The violations when the nodes have had time to become equal, and each key has been read. */
async function brokenBy(story: Story, target: typeof strict, variant?: string): Promise<string[]> {
  const world = await StoryWorld.up(target, variant);
  await story(world);
  const reader = world.actor();
  for (const key of [OWNED, OTHERS]) {
    for (let tries = 1; tries <= TRIES && (await reader('copies', null, key)).type !== 'ok'; tries++);
    assert.equal(endOf(await reader('read', null, key)), 'ok');
  }
  await world.stop();
  // A last read that lacks a write is a stale read too.
  return (await world.broken()).filter(
    (name, _, all) => name !== 'fresh-reads' || !all.includes('durability'),
  );
}

describe('broken variants of dynamo-kv', () => {
  it('should all have a story', () => {
    assert.deepEqual(STORIES.map(([variant]) => variant).sort(), Object.keys(strict.variants ?? {}).sort());
  });

  for (const [variant, story, target, checker] of STORIES) {
    it(`should break: ${variant}`, async () => {
      assert.deepEqual(await brokenBy(story, target, variant), [checker]);
      assert.equal(strict.variants?.[variant]?.caughtBy, checker);
    });

    it(`should pass the story of ${variant}: the correct store`, async () => {
      assert.deepEqual(await brokenBy(story, target), []);
    });
  }

  it('should lose a write in a power cut only if it was acknowledged before the sync', async () => {
    assert.deepEqual(await brokenBy(powerCut, strict, 'early-ack'), ['durability']);
    assert.deepEqual(await brokenBy(powerCut, strict), []);
  });

  it('should lose the later of two writes only if the last writer wins and a clock is wrong', async () => {
    assert.deepEqual(await brokenBy(skewed(60_000), strict, 'last-writer-wins'), ['durability']);
    assert.deepEqual(await brokenBy(skewed(0), strict, 'last-writer-wins'), []);
    assert.deepEqual(await brokenBy(skewed(60_000), strict), []);
  });
});
