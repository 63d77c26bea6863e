/** A leader refuses commands while it hands over, also its own. */
import assert from 'node:assert/strict';
import { isJsonObject } from '../../../../harness/base/json.ts';
import { node } from '../../../../targets/sharded-kv/node.ts';
import { ShardedWorld } from './sharded-world.ts';

describe('configuration group', () => {
  it('should go on moving shards after a handover that fails', async () => {
    const world = await ShardedWorld.up(node, { options: { rotateMs: 300, raft: { tenureMs: 1500 } } });
    const { fabric } = world;
    fabric.intercept = (_from, _to, { body }) => !isJsonObject(body) || body.type !== 'timeout-now';
    const handsOver = (): boolean =>
      fabric.lines.some(({ event, fields }) => event === 'transfer' && fields.service === 'configuration');
    await fabric.until(handsOver, 2000);
    const { epoch } = await world.configuration();
    await fabric.run(1400);
    assert.ok((await world.configuration()).epoch > epoch);
  });
});
