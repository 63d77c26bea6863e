/** What the store and its sessions refuse, and that a refused command changes nothing. */
import assert from 'node:assert/strict';
import type { Json, JsonObject } from '../../../../../harness/base/json.ts';
import { storeHandlers } from '../../../../../targets/lib/replicated-log/requests.ts';
import { SessionStore } from '../../../../../targets/lib/replicated-log/sessions.ts';

const MIB = 2 ** 20;

/** Sends requests straight to a store. The result is the value of the answer, or its error. */
function storeOf(bytesMax?: number): (f: string, body?: JsonObject) => Promise<Json> {
  const machine = new SessionStore(100, bytesMax);
  let index = 0;
  const handlers = storeHandlers({
    propose: (command) => Promise.resolve(machine.apply(++index, command)),
    read: (query) => Promise.resolve(machine.read(query)),
  });
  return async (f, body = {}) => {
    const { value = null, error = value } = (await handlers[f](body)) as Partial<JsonObject>;
    return error;
  };
}

describe('the replicated store', () => {
  it('should acknowledge only the commands of a session that it applies', async () => {
    const ask = storeOf();
    const session = await ask('open-session');
    const append = (value: number, once: JsonObject): Promise<Json> =>
      ask('append', { key: 'l', value, ...once });
    for (const sequence of [0, -1, 1.5, null])
      await assert.rejects(append(0, { session, sequence }), /from 1/);
    await assert.rejects(append(0, { sequence: 1 }), /from 1/);
    const sent = [
      [1, 1],
      [2, 2],
      [2, 2],
      [3, 2],
      [1, 1],
    ];
    const answers: Json[] = [];
    for (const [value, sequence] of sent) answers.push(await append(value, { session, sequence }));
    assert.deepEqual(answers, [null, null, null, 'stale-sequence', 'stale-sequence']);
    assert.deepEqual(await ask('read', { key: 'l' }), [1, 2]);
  });

  it('should refuse to grow beyond its capacity, until a key is deleted', async () => {
    const ask = storeOf(150);
    const value = 'v'.repeat(100);
    assert.equal(await ask('write', { key: 1, value }), null);
    assert.equal(await ask('write', { key: 1, value }), null);
    assert.equal(await ask('write', { key: 2, value }), 'store-full');
    await ask('delete', { key: 1 });
    assert.equal(await ask('write', { key: 2, value }), null);
    assert.deepEqual([await ask('read', { key: 1 }), await ask('read', { key: 2 })], [null, value]);
  });

  it('should let a list or a set grow to exactly 2 MiB, and a counter stay exact', async () => {
    const ask = storeOf();
    for (const [f, key] of [
      ['append', 'l'],
      ['add', ['set', 's']],
    ] as const) {
      await ask(f, { key, value: 'v'.repeat(2 * MIB - '["",1]'.length) });
      assert.deepEqual(
        [await ask(f, { key, value: 10 }), await ask(f, { key, value: 1 })],
        ['too-large', null],
      );
    }
    const key = ['counter', 'c'];
    assert.equal(await ask('add', { key, value: Number.MAX_SAFE_INTEGER }), null);
    assert.equal(await ask('add', { key, value: 1 }), 'too-large');
  });

  it('should refuse a transaction whose reads exceed 4 MiB, and expire sessions with large answers', async () => {
    const ask = storeOf();
    await ask('write', { key: 'big', value: 'v'.repeat(200_000) });
    const reads = (count: number): Json[] => Array<Json>(count).fill(['r', 'big', null]);
    assert.equal(await ask('txn', { value: reads(100) }), 'too-large');
    assert.equal(await ask('txn', { value: [['append', 'l', 0], ...reads(100)] }), 'too-large');
    assert.equal(await ask('read', { key: 'l' }), null);
    const sessions = [await ask('open-session'), await ask('open-session'), await ask('open-session')];
    for (const session of sessions)
      await ask('txn', { value: [['append', 'l', 1], ...reads(15)], session, sequence: 1 });
    const next = (session: Json): Promise<Json> => ask('delete', { key: 'x', session, sequence: 2 });
    assert.deepEqual([await next(sessions[0]), await next(sessions[1])], ['session-expired', null]);
    assert.deepEqual(await ask('read', { key: 'l' }), [1, 1, 1]);
  });
});
