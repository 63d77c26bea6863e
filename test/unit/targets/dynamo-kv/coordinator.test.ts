/** Reads of siblings that do not fit into one answer, from owners whose copies differ. */
import assert from 'node:assert/strict';
import { node as program } from '../../../../targets/dynamo-kv/node.ts';
import { VALUE_BYTES_MAX } from '../../../../targets/lib/sizes.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

describe('the coordinator of dynamo-kv', () => {
  it('should not show a deleted value whose tombstone is in a later piece of a strict read', async () => {
    const fabric = await Fabric.up({ nodes: 3, program });
    const ask = (node: string, f: string, body = {}) => fabric.ask(node, f, { key: 1, ...body });
    fabric.intercept = (_from, _to, { request }) => request?.f !== 'compare';
    const { context } = await ask('n1', 'write', { value: 'deleted' });
    await fabric.run(100);
    fabric.isolate('n3');
    for (const letter of 'ab') await ask('n1', 'write', { value: letter.repeat(VALUE_BYTES_MAX - 2) });
    await ask('n2', 'delete', { context });
    fabric.crash('n1');
    fabric.crash('n2');
    await fabric.start('n2');
    fabric.heal();
    const first = await ask('n2', 'read');
    const second = await ask('n2', 'read', { after: first.context });
    const shown = [first, second].map(({ values, more }) => [values.map((text) => text.slice(0, 7)), more]);
    assert.deepEqual(shown, [
      [['aaaaaaa'], true],
      [['bbbbbbb'], undefined],
    ]);
  });
});
