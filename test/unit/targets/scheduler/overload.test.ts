/** A scheduler that gets more commands at once than its log can carry. */
import assert from 'node:assert/strict';
import target from '../../../../targets/scheduler/target.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';
import { askLeader } from './leader.ts';

describe('scheduler under load', () => {
  let world: StoryWorld;
  beforeEach(async () => {
    world = await StoryWorld.up({ ...target, options: { maxBatch: 3, maxInflight: 1 } });
    await askLeader(world, 'take');
  });
  afterEach(() => world.stop());

  /** Sends each job to every node at once. Returns the ids that the leader refused as busy. */
  async function refusedOf(count: number): Promise<string[]> {
    const { cluster } = world;
    const calls = Array.from({ length: count }, (_, number) => `job ${number}`).flatMap((id) =>
      cluster.nodes.map(async (node) => {
        const reply = await cluster.call(node, 'submit', { id }, 500);
        return reply.kind === 'refused' && reply.error.startsWith('busy') ? [id] : [];
      }),
    );
    return (await Promise.all(calls)).flat();
  }

  it('should take the commands for two round trips', async () => {
    assert.deepEqual(await refusedOf(6), []);
    assert.equal((await askLeader(world, 'summary')).counts.ready, 6);
  });

  it('should refuse further commands without an effect, and take them later', async () => {
    const refused = await refusedOf(30);
    assert.notDeepEqual(refused, []);
    assert.equal((await askLeader(world, 'summary')).counts.ready, 30 - refused.length);
    assert.ok((await askLeader(world, 'submit', { id: refused[0] })).submitted);
  });
});
