/** What a program sees of its context and its own modules. Every runtime must pass these tests. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { moduleBeside } from '../../harness/base/module-url.ts';

export const CONTEXT_PLAN = {
  nodes: ['n1', 'n2'],
  nodeModule: moduleBeside(import.meta.url, '../fixtures/nodes/computing-node'),
  rarePaths: 1,
};

/** Defines the tests. Returns a function that asks the first node. */
export function testContext(cluster) {
  const call = (path, body = {}) => cluster().call('n1', path, body, 60_000);
  const ask = async (path, body) => {
    const reply = await call(path, body);
    assert.equal(reply.kind, 'answer', reply.error);
    return reply.body;
  };
  const restart = async () => {
    await cluster().kill('n1');
    await cluster().restart('n1');
  };

  it('should read every range of synced and unsynced bytes, and refuse an impossible one', async () => {
    assert.equal(await ask('read', { offset: 0, length: 1 }), null);
    for (const text of ['ab', 'c', 'de', 'f']) await ask('append', { text, sync: text < 'd' });
    for (let offset = 0; offset < 8; offset++) {
      for (const length of [0, 1, 3, 100])
        assert.equal(await ask('read', { offset, length }), 'abcdef'.slice(offset, offset + length));
    }
    assert.match((await call('read', { offset: -1, length: 1 })).error, /expected whole numbers from 0/);
  });

  it('should deliver the binary part of a message unchanged, and refuse one that is too large', async () => {
    const large = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 256)).toString('base64');
    for (const message of [{ text: 'none' }, { text: 'empty', bytes: '' }, { text: 'a\0ü', bytes: large }])
      assert.deepEqual(await ask('echo', message), message);
    assert.match((await call('oversize')).error, /exceeds 16777216/);
  });

  it('should refuse a JSON message and a request that are one byte too long', async () => {
    await ask('send-text', { frameBytes: 2 ** 24 });
    assert.match((await call('send-text', { frameBytes: 2 ** 24 + 1 })).error, /16777217 bytes exceeds/);
    const bodyOf = (bytes) => ({ text: `ü${'x'.repeat(bytes - 13)}` });
    await ask('odd', bodyOf(2 ** 23));
    const { kind, error } = await call('odd', bodyOf(2 ** 23 + 1));
    assert.deepEqual([kind, error], ['refused', 'the body exceeds 8388608 bytes']);
  });

  it('should lose of messages and answers what JSON loses', async () => {
    const expected = { list: [null, null, 0, null], own: 'text' };
    assert.deepEqual(await ask('odd'), expected);
    assert.match((await call('send-bigint')).error, /BigInt/);
    let kept = null;
    while (kept === null) {
      await ask('send-odd');
      kept = (await cluster().call('n2', 'kept', {}, 60_000)).body;
    }
    assert.deepEqual(kept, [inspect(expected), 3]);
  });

  it('should keep the variables of modules apart between nodes, functions and lives', async () => {
    assert.deepEqual(await ask('count'), [1, 1, 2]);
    assert.deepEqual(await ask('count'), [2, 2, 3]);
    assert.deepEqual((await cluster().call('n2', 'count', {}, 60_000)).body, [1, 1, 2]);
    assert.equal((await ask('run', { name: 'tally' })).outcome.value, 0);
    await restart();
    assert.deepEqual(await ask('count'), [1, 1, 2]);
  });

  it('should refuse a file after a failed write until a restart, and no other file', async () => {
    const written = [[1, 2, 3, 0, 0, 0], true];
    await cluster().disks.break('n1', { failing: 1 });
    assert.match((await call('write', { name: 'struck' })).error, /EIO/);
    await cluster().disks.break('n1', {});
    assert.match(
      (await call('write', { name: 'struck' })).error,
      /struck is out of use until a restart.*EIO/,
    );
    assert.deepEqual(await ask('write', { name: 'other' }), written);
    await restart();
    assert.deepEqual(await ask('write', { name: 'struck' }), written);
  });

  it('should run a function on a copy of its input', async () => {
    const { outcome, blocks, given } = await ask('run', { name: 'reverse', value: { a: 1 } });
    assert.deepEqual(
      [outcome, blocks, given],
      [{ kind: 'returned', value: { a: 1 } }, [[3, 2, 1]], [1, 2, 3]],
    );
  });

  it('should report a function that throws, is async or does not exist', async () => {
    const outcomeOf = async (name) => (await ask('run', { name })).outcome;
    assert.deepEqual(await outcomeOf('throw'), { kind: 'threw', error: 'threw TypeError: no', steps: 1 });
    assert.match((await outcomeOf('async')).error, /not a promise/);
    assert.match((await outcomeOf('toString')).error, /no function 'toString'/);
  });

  it('should stop an endless function, serve meanwhile, and keep the memory until a restart', async () => {
    const remember = async (value) => (await ask('run', { name: 'remember', value })).outcome.value;
    await remember('first');
    const { outcome, served } = await ask('run', { name: 'spin', deadlineMs: 100 });
    assert.deepEqual(outcome, { kind: 'timed-out', error: 'did not end within 100 ms', steps: 2 });
    assert.ok(served);
    assert.equal(await remember('second'), 'first');
    await restart();
    assert.equal(await remember('third'), null);
  });

  return ask;
}
