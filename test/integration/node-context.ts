/** Range reads, binary messages and functions. Every runtime must pass these tests. */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../harness/module-url.ts';

export const CONTEXT_PLAN = {
  nodes: ['n1', 'n2'],
  nodeModule: moduleBeside(import.meta.url, '../fixtures/computing-node'),
};

/** Defines the tests. Returns a function that asks the first node. */
export function testContext(cluster) {
  const call = (path, body = {}) => cluster().call('n1', path, body, 60_000);
  const ask = async (path, body) => {
    const reply = await call(path, body);
    assert.equal(reply.kind, 'answer', reply.error);
    return reply.body;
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
    await cluster().kill('n1');
    await cluster().restart('n1');
    assert.equal(await remember('third'), null);
  });

  return ask;
}
