/** The shortest story for each broken variant. The correct file system passes the same story. */
import assert from 'node:assert/strict';
import target from '../../../../targets/dfs/target.ts';
import { story, type Tools } from './world.ts';

const STORIES: Record<string, (tools: Tools) => Promise<void>> = {
  async 'unchecked-chunk'({ world, cluster, holders }) {
    const client = world.actor();
    await client('append', `${'a'.repeat(20_000)}\n`);
    // The client asks n1, which prefers its own replica. So that one is among the damaged.
    for (const server of (await holders('/records/x')).toSorted().slice(0, -1))
      await cluster.disks.flip(server, [0.5]);
    for (let reads = 0; reads < 10; reads++) await client('read');
  },
  async 'forgotten-lease'({ world }) {
    const client = world.actor();
    await client('append', 'first\n');
    await world.restart('n1');
    await client('append', 'second\n');
    await client('read');
  },
  async 'one-replica'({ world }) {
    await world.actor()('append', 'first\n');
  },
};

describe('dfs: broken variants', () => {
  for (const [variant, { caughtBy }] of Object.entries(target.variants)) {
    const endsWith = (verdict: boolean) => async (tools: Tools) => {
      await STORIES[variant](tools);
      assert.equal(await tools.world.verdict(caughtBy), verdict);
    };
    it(`should find ${variant} by ${caughtBy}`, story(endsWith(false), target.options, variant));
    it(`should pass the story of ${variant} without the mistake`, story(endsWith(true), target.options));
  }
});
