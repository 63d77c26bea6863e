/**
 * Each broken variant of the sharded store shows its mistake in a short story, and the correct store passes the same
 * story.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../../../harness/base/json.ts';
import type { NodeProgram } from '../../../../harness/node/program.ts';
import { node as lostSessions } from '../../../../targets/sharded-kv/broken/lost-sessions.ts';
import { node as noFreeze } from '../../../../targets/sharded-kv/broken/no-freeze.ts';
import { node as oldEpoch } from '../../../../targets/sharded-kv/broken/old-epoch.ts';
import target from '../../../../targets/sharded-kv/target.ts';
import { pastAssertions } from '../../../support/targets/past-assertions.ts';
import { ShardedWorld } from './sharded-world.ts';

/** Returns what clients saw, and what they should have seen. */
type Story = (world: ShardedWorld) => Promise<readonly [seen: Json, right: Json]>;

/** A client with an old map reads after the new owner has accepted a write. */
const staleMap: Story = async (world) => {
  const client = world.client();
  await world.perform(client, 'write', 'x', 1);
  await world.move('x');
  await world.settled();
  await world.ask('write', { key: 'x', value: 2 });
  return [await world.perform(client, 'read', 'x'), 2];
};

/** The answer to an append is lost, and the client repeats it after the move. */
const repeatedAfterMove: Story = async (world) => {
  const command = { key: 'x', value: 1, session: 7, sequence: 1 };
  await world.ask('append', command);
  await world.move('x');
  await world.settled();
  await world.ask('append', command);
  return [(await world.ask('read', { key: 'x' }))['value'] ?? null, [1]];
};

/** Clients go on appending while the shard moves. */
const busyKey: Story = async (world) => {
  const { fabric } = world;
  const owner = await world.ownerOf('x');
  const leader = world.leaderOf(owner);
  const done: Json[] = [];
  for (let value = 0; value < 100; value++) {
    fabric.after(value / 5, () => {
      const answer = fabric.call(leader, 'append', { group: owner, epoch: 1, key: 'x', value });
      void answer.then((outcome) => {
        if ((outcome as { ok: boolean }).ok) done.push(value);
      });
    });
  }
  await world.move('x');
  await world.settled();
  assert.ok(done.length > 0 && done.length < 100, `the move came between the appends: ${done.length}`);
  const kept = (await world.ask('read', { key: 'x' }))['value'] as Json[];
  return [done.filter((value) => !kept.includes(value)), []];
};

const STORIES: Readonly<Record<string, readonly [NodeProgram, Story]>> = {
  'old-epoch': [oldEpoch, staleMap],
  'no-freeze': [noFreeze, busyKey],
  'lost-sessions': [lostSessions, repeatedAfterMove],
};

describe('broken variants of sharded-kv', () => {
  it('should all have a story', () => {
    assert.deepEqual(Object.keys(STORIES).sort(), Object.keys(target.variants ?? {}).sort());
  });

  for (const [variant, [program, story]] of Object.entries(STORIES)) {
    it(`should show its mistake: ${variant}`, () =>
      pastAssertions(async () => {
        const [seen, right] = await story(await ShardedWorld.up(program));
        assert.notDeepEqual(seen, right);
      }));

    it(`should pass the story of ${variant}: the correct store`, async () => {
      const [seen, right] = await story(await ShardedWorld.up());
      assert.deepEqual(seen, right);
    });
  }
});
