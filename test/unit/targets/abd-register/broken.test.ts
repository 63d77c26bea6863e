/** Each broken variant gives a wrong answer in a story in which the correct registers give the right one. */
import assert from 'node:assert/strict';
import { node as noWriteBack } from '../../../../targets/abd-register/broken/no-write-back.ts';
import { node as racyCompare } from '../../../../targets/abd-register/broken/racy-compare.ts';
import { node as correct } from '../../../../targets/abd-register/node.ts';
import { HashRing } from '../../../../targets/lib/rings/ring.ts';
import { Fabric } from '../../../support/targets/fabric.ts';
import { pastAssertions } from '../../../support/targets/past-assertions.ts';

const key = 'x';
const [a, b, c] = new HashRing(['n1', 'n2', 'n3', 'n4', 'n5']).ownersOf(JSON.stringify(key), 3);

/** Reads while this owner cannot be reached. */
async function readWithout(fabric, owner, node) {
  fabric.cut(node, owner);
  const { value } = await fabric.ask(node, 'read', { key });
  fabric.heal();
  return value;
}

/** A write reaches one owner. One read asks that owner, and the next does not. */
async function readTwiceDuringWrite(program) {
  const fabric = await Fabric.up({ nodes: 5, program });
  const [writer, reader] = fabric.others(a, b, c);
  await fabric.ask(writer, 'write', { key, value: 1 });
  fabric.intercept = (from, to, { request }) => from !== writer || to === a || request?.type !== 'keep';
  void fabric.call(writer, 'write', { key, value: 2 });
  await fabric.run(20);
  return [await readWithout(fabric, b, reader), await readWithout(fabric, a, reader)];
}

/** Two writes reach one owner in the order of their versions, and the others in the opposite order, all at once. */
async function readAfterTwoWrites(program) {
  const fabric = await Fabric.up({ nodes: 5, program });
  const [older, newer] = fabric.others(a, b, c);
  const held = [];
  fabric.intercept = (from, to, message) =>
    message.request?.type !== 'keep' || !held.push({ from, to, message });
  const written = [older, newer].map((node, value) => fabric.call(node, 'write', { key, value }));
  await fabric.run(20);
  fabric.intercept = () => true;
  const deliver = (from, owners) => {
    for (const each of held) {
      if (each.from === from && owners.includes(each.to)) fabric.deliver(from, each.to, each.message);
    }
  };
  deliver(older, [a]);
  deliver(newer, [a, b, c]);
  deliver(older, [b, c]);
  await fabric.settle(Promise.all(written), 'both writes');
  return [await readWithout(fabric, a, older), await readWithout(fabric, b, older)];
}

describe('broken variants of the registers', () => {
  it('should return the value before the last one read: no-write-back', async () => {
    assert.deepEqual(await readTwiceDuringWrite(noWriteBack), [2, 1]);
    assert.deepEqual(await readTwiceDuringWrite(correct), [2, 2]);
  });

  it('should return different values after all writes are over: racy-compare', async () => {
    assert.deepEqual(await pastAssertions(() => readAfterTwoWrites(racyCompare)), [0, 1]);
    assert.deepEqual(await readAfterTwoWrites(correct), [1, 1]);
  });
});
