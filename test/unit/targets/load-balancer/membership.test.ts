/** What a nemesis learns about a backend that leaves. */
import assert from 'node:assert/strict';
import { membership } from '../../../../targets/load-balancer/membership.ts';
import { ask, awaitLeave, up } from './stories.ts';

describe('the members of the load balancer', () => {
  let world;
  afterEach(() => world.stop());

  it('should be pending until a backend has left', async () => {
    world = await up();
    await world.cluster.kill('n2');
    await ask(world, 'n1', 'members', { remove: 'n5' });
    assert.equal((await membership.view(world.cluster, 'n1')).pending, true);
    await world.cluster.restart('n2');
    await awaitLeave(world, 'n5');
    const { members, pending } = await membership.view(world.cluster, 'n1');
    assert.deepEqual([members, pending], [['n1', 'n2', 'n3', 'n4'], false]);
  });
});
