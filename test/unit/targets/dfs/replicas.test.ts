/** A chunk server's replicas, with requests that arrive late or twice. */
import assert from 'node:assert/strict';
import { Replicas } from '../../../../targets/dfs/replicas.ts';
import { DEFAULTS } from '../../../../targets/dfs/settings.ts';

describe('dfs: replicas', () => {
  const id = 1;
  let replicas: Replicas;
  const grant = (version, length) => replicas.advance({ id, version, length, servers: [] });
  const revoke = (version) => replicas.advance({ id, version, length: 0, servers: [], lease: {} });
  const mutate = (version, offset, text) => replicas.mutate({ id, version, offset }, Buffer.from(text));
  const read = async (version, length) =>
    (await replicas.read({ id, version, range: { offset: 0, length } }))?.toString();

  beforeEach(async () => {
    const files = new Map();
    const disk = {
      read: async (name, { offset, length }) => files.get(name)?.subarray(offset, offset + length),
      append: (name, bytes) => files.set(name, Buffer.concat([files.get(name) ?? Buffer.of(), bytes])),
      sync: async () => undefined,
      replace: async (name, bytes) => files.set(name, Buffer.from(bytes)),
      remove: async (name) => files.delete(name),
    };
    replicas = new Replicas({ disk, failPoint: () => undefined }, DEFAULTS);
    await grant(0, 0);
    await mutate(1, 0, 'ab');
  });

  it('should ignore copies of a grant and of a mutation, and a late store', async () => {
    await grant(0, 0);
    assert.equal(await mutate(1, 0, 'ab'), true);
    assert.equal(await replicas.store(id, 0, Buffer.from('a')), null);
    assert.equal(await revoke(1), 2);
  });

  it('should stop the old primary, and drop the bytes that it did not commit', async () => {
    await revoke(1);
    assert.equal(await mutate(1, 2, 'c'), null);
    await grant(2, 1);
    await mutate(3, 1, 'x');
    assert.equal(await read(3, 2), 'ax');
  });

  it('should neither serve nor advance a stale replica', async () => {
    assert.deepEqual([await read(1, 2), await read(2, 2), await grant(2, 2)], ['ab', undefined, null]);
  });

  it('should not revive a lease after it has forgotten the tombstone', async () => {
    const first = (chunk) => replicas.advance({ id: chunk, version: 0, length: 0, servers: [] });
    for (let chunk = id; chunk < 100; chunk++) {
      await first(chunk);
      await replicas.remove(chunk, replicas.index.get(chunk));
    }
    assert.deepEqual([await first(id), await first(100)], [null, 0]);
  });

  it('should remove only the replica that was reported, and not revive its lease', async () => {
    const reported = replicas.index.get(id);
    await replicas.store(id, 2, Buffer.from('ab'));
    await replicas.remove(id, reported);
    assert.equal(await read(2, 2), 'ab');
    await replicas.remove(id, replicas.index.get(id));
    assert.deepEqual([await read(2, 2), await grant(0, 0)], [undefined, null]);
  });
});
