/**
 * The client of a replicated log: the nodes that it asks, its retries, and the outcomes that it reports.
 */
import assert from 'node:assert/strict';
import type { Client, Completion } from '../../../../../harness/client/client.ts';
import type { Reply } from '../../../../../harness/cluster/cluster.ts';
import type { JsonObject } from '../../../../../harness/base/json.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { logClient } from '../../../../../targets/lib/replicated-log/client.ts';

interface Asked {
  readonly node: string;
  readonly path: string;
  readonly body: JsonObject;
}

const answer = (body: JsonObject): Reply => ({ kind: 'answer', body });
const refused = (leader?: string): Reply => ({
  kind: 'refused',
  error: 'not-leader',
  details: leader === undefined ? {} : { leader },
});
const LOST: Reply = { kind: 'lost', error: 'timed out' };
const DONE = answer({ ok: true, value: null });

/**
 * A client of the cluster `members`. Its requests get these replies in order, and then the last one again and
 * again. Opening a session always succeeds.
 */
function clientWith(...replies: Reply[]): { client: Client; asked: Asked[]; members: string[] } {
  const asked: Asked[] = [];
  const members = ['n1', 'n2', 'n3'];
  let now = 0;
  const client = logClient({
    process: 3,
    session: '3',
    node: 'n1',
    get nodes() {
      return [...members];
    },
    random: createRandom(1),
    now: () => now,
    sleep: (ms) => Promise.resolve(void (now += ms)),
    call: (node, path, body, timeoutMs) => {
      if (path === 'open-session') return Promise.resolve(answer({ ok: true, value: 42 }));
      asked.push({ node, path, body });
      const reply = (replies.length > 1 ? replies.shift() : replies[0]) ?? LOST;
      now += reply.kind === 'lost' ? timeoutMs : 1;
      return Promise.resolve(reply);
    },
  });
  return { client, asked, members };
}

const write = (client: Client): Promise<Completion> =>
  client.invoke({ f: 'write', key: 'x', value: 1 }, 2000);

describe('client of a replicated log', () => {
  it('should follow the hint to the leader and stay there', async () => {
    const { client, asked } = clientWith(refused('n3'), DONE);
    assert.deepEqual(await write(client), { type: 'ok', value: 1, node: 'n3' });
    await write(client);
    assert.deepEqual(
      asked.map(({ node }) => node),
      ['n1', 'n3', 'n3'],
    );
  });

  it('should follow the hint to a leader that joined later, also if the client does not know it', async () => {
    const leaders = async (change: (members: string[]) => void): Promise<string[]> => {
      const { client, asked, members } = clientWith(DONE, refused('n4'), DONE);
      await write(client);
      change(members);
      await write(client);
      return asked.map(({ node }) => node);
    };
    assert.deepEqual(await leaders((members) => members.push('n4')), ['n1', 'n1', 'n4']);
    assert.deepEqual(await leaders(() => undefined), ['n1', 'n1', 'n4']);
  });

  it('should not repeat a request that is refused as malformed', async () => {
    const { client, asked } = clientWith({ kind: 'refused', error: 'bad-request: too large', details: {} });
    assert.deepEqual(await write(client), { type: 'fail', error: 'n1: bad-request: too large' });
    assert.equal(asked.length, 1);
  });

  it('should retry a command on another node under the same number', async () => {
    const { client, asked } = clientWith(LOST, DONE);
    assert.equal((await write(client)).type, 'ok');
    await write(client);
    assert.deepEqual(
      asked.map(({ node, body }) => [node, body.session, body.sequence]),
      [
        ['n1', 42, 1],
        ['n2', 42, 1],
        ['n2', 42, 2],
      ],
    );
  });

  it('should report a command as failed if all nodes refused it, and as unknown if a reply was lost', async () => {
    assert.equal((await write(clientWith(refused()).client)).type, 'fail');
    assert.equal((await write(clientWith(LOST, refused()).client)).type, 'info');
  });

  it('should report a read without an answer as failed', async () => {
    const read = (reply: Reply): Promise<Completion> =>
      clientWith(reply).client.invoke({ f: 'read', key: 'x', value: null }, 2000);
    assert.equal((await read(LOST)).type, 'fail');
    assert.deepEqual(await read(answer({ ok: true, value: 7 })), { type: 'ok', value: 7, node: 'n1' });
  });

  it('should report a mismatch as failed, also after a retry', async () => {
    const mismatch = answer({ ok: false, error: 'cas-mismatch' });
    const { client } = clientWith(LOST, mismatch);
    const completion = await client.invoke({ f: 'cas', key: 'x', value: [1, 2] }, 2000);
    assert.deepEqual(completion, { type: 'fail', error: 'cas-mismatch', node: 'n2' });
  });

  it('should report a retry in an expired session as unknown, and a first attempt as failed', async () => {
    const expired = answer({ ok: false, error: 'session-expired' });
    assert.equal((await write(clientWith(LOST, expired).client)).type, 'info');
    assert.equal((await write(clientWith(expired).client)).type, 'fail');
  });
});
