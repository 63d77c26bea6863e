/** The client of the tests, when the node at which the clients have gathered is taken away. */
import assert from 'node:assert/strict';
import target from '../../../../targets/dfs/target.ts';
import { endOf } from '../../../support/targets/story-world.ts';
import { between, story, type Tools } from './world.ts';

const FAULTS: Record<string, (cluster: Tools['cluster']) => Promise<unknown>> = {
  killed: (cluster) => cluster.kill('n1'),
  paused: (cluster) => cluster.pause('n1'),
  'cut off': (cluster) => cluster.links.cut(between('n1', ['n2', 'n3', 'n4', 'n5'])),
};

describe('dfs: the client of the tests', () => {
  for (const [name, inject] of Object.entries(FAULTS)) {
    it(
      `should stay at a node that works, and lose no operation if it is ${name} while the client is idle`,
      story(async ({ world, cluster }) => {
        const client = world.actor();
        await world.sleep(2000);
        const before = await client('read');
        assert.deepEqual([endOf(before), before.node], ['ok', 'n1']);
        await inject(cluster);
        await world.sleep(2000);
        assert.equal(endOf(await client('append', 'x:0\n')), 'ok');
      }, target.options),
    );
  }
});
