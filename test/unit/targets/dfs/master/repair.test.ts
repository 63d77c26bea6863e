/** Repair, with a log whose entries become durable when the test says so. */
import assert from 'node:assert/strict';
import { setImmediate as settled } from 'node:timers/promises';
import { createRandom } from '../../../../../harness/base/random.ts';
import { Namespace } from '../../../../../targets/dfs/master/namespace.ts';
import { Repair } from '../../../../../targets/dfs/master/repair.ts';
import { Roster } from '../../../../../targets/dfs/master/roster.ts';

describe('dfs: repair', () => {
  it('should copy a chunk only when the end of its lease is durable', async () => {
    const [timers, waiting, orders] = [[], [], []];
    const context = {
      id: 'n1',
      peers: ['n2', 'n3', 'n4'],
      options: {},
      random: createRandom('repair'),
      timers: { after: (_ms, run) => timers.push(run) },
    };
    const namespace = new Namespace(() => ({
      record: () => undefined,
      durable: () => new Promise((resolve) => waiting.push(resolve)),
    }));
    const peers = { ask: async (_to, f, chunk) => void orders.push([f, chunk]) };
    const state = { context, namespace, peers, roster: new Roster(context), busy: new Set() };
    const release = async (callbacks) => {
      for (const run of callbacks.splice(0)) run();
      await settled();
    };
    // No replica answers the revocation that the repair asks for.
    void new Repair(state, { revoke: async () => undefined }).run();
    const leased = { id: 1, version: 1, servers: ['n2', 'n3'], length: 0, lease: { primary: 'n2' } };
    namespace.log({ change: { f: 'add', path: '/a', chunks: [leased] } });
    await release(timers);
    // A client's revocation succeeds while the repair waits for the log. The next master may find another length.
    const ended = { id: 1, version: 2, servers: ['n2'], length: 5 };
    namespace.log({ chunk: ended });
    await release(waiting);
    assert.deepEqual(orders, []);
    for (const callbacks of [timers, timers, waiting]) await release(callbacks);
    assert.deepEqual(orders, [['copy', ended]]);
  });
});
