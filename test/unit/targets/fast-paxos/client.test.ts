/**
 * The nodes that the client of Fast Paxos asks: all nodes in a fast round, the coordinator in a classic one.
 */
import assert from 'node:assert/strict';
import type { Reply } from '../../../../harness/cluster/cluster.ts';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { fastClient } from '../../../../targets/fast-paxos/client.ts';
import { FAST_ROUND } from '../../../../targets/fast-paxos/messages.ts';

const NODES = ['n1', 'n2', 'n3'];
const LOST: Reply = { kind: 'lost', error: 'no answer' };

/**
 * Makes a function that reads with a client and returns the nodes that were asked. `answerOf` gives the
 * nodes' answers.
 */
function reader(answerOf: (node: string) => Reply): () => Promise<string[]> {
  let asked: string[] = [];
  let now = 0;
  const client = fastClient({
    process: 0,
    session: '0.0',
    node: 'n1',
    nodes: NODES,
    random: createRandom('client'),
    now: () => now,
    sleep: (ms) => {
      now += ms;
      return Promise.resolve();
    },
    call(node) {
      asked.push(node);
      // A lost attempt takes time.
      now += 100;
      return Promise.resolve(answerOf(node));
    },
  });
  return async () => {
    asked = [];
    await client.invoke({ f: 'read', key: 'x', value: null }, 1000);
    return asked;
  };
}

const answering = (hint: JsonObject): Reply => ({ kind: 'answer', body: { ok: true, value: 1, ...hint } });

describe('fast-paxos client', () => {
  it('should not call a command failed whose session has expired, because another copy may be applied', async () => {
    const outcomeOf = async (error: string): Promise<string> => {
      const client = fastClient({
        process: 0,
        session: '0.0',
        node: 'n1',
        nodes: NODES,
        random: createRandom('client'),
        now: () => 0,
        sleep: () => Promise.resolve(),
        call: (_node, path) =>
          Promise.resolve(answering(path === 'open-session' ? {} : { ok: false, error })),
      });
      return (await client.invoke({ f: 'cas', key: 'x', value: [1, 2] }, 1000)).type;
    };
    assert.deepEqual([await outcomeOf('session-expired'), await outcomeOf('cas-mismatch')], ['info', 'fail']);
  });

  it('should ask the coordinator alone while the round is classic, and all nodes in a fast round', async () => {
    let hint: JsonObject = {};
    const read = reader(() => answering(hint));
    assert.deepEqual([await read(), await read()], [NODES, NODES]);
    hint = { coordinator: 'n2' };
    assert.deepEqual([await read(), await read()], [NODES, ['n2']]);
    hint = {};
    assert.deepEqual([await read(), await read()], [['n2'], NODES]);
  });

  it('should ask all nodes when the coordinator refuses because a fast round has begun', async () => {
    let isFast = false;
    const read = reader((node) => {
      if (!isFast) return answering({ coordinator: 'n2' });
      return node === 'n2' ? { kind: 'refused', error: FAST_ROUND, details: {} } : answering({});
    });
    await read();
    assert.deepEqual(await read(), ['n2']);
    isFast = true;
    assert.deepEqual([await read(), await read()], [['n2', ...NODES], NODES]);
  });

  it('should ask all nodes when the coordinator does not answer or is not a member', async () => {
    let coordinator = 'n2';
    let isUp = true;
    const read = reader((node) => (node === 'n2' && !isUp ? LOST : answering({ coordinator })));
    await read();
    isUp = false;
    coordinator = 'n3';
    assert.deepEqual([await read(), await read()], [['n2', ...NODES], ['n3']]);
    coordinator = 'n9';
    assert.deepEqual([await read(), await read()], [['n3'], NODES]);
  });
});
