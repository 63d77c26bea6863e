/** What a client worker does when nodes of an external system refuse its operations. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { ClientWorker } from '../../../../harness/client/worker.ts';
import { findKind } from '../../../../harness/run/kind.ts';

const NODES = ['n1', 'n2', 'n3'];

/** A worker that begins at n1, on a clock that only its own pauses move. */
function createWorker(serves, system = { entries: NODES }, runtime = {}) {
  const seen = { nowMs: 0, clients: 0 };
  const time = {
    now: () => seen.nowMs * NANOS_PER_MS,
    // Only the timeout of an operation has a bell, and it never passes here.
    sleep: (ms, bell) => (bell ? Promise.withResolvers().promise : Promise.resolve((seen.nowMs += ms))),
  };
  const factory = ({ node }) => {
    seen.clients++;
    return {
      invoke: async () =>
        serves(node) ? { type: 'ok', value: 1, node } : { type: 'fail', error: 'no', node },
    };
  };
  const cluster = { nodes: NODES, time, system };
  const { routing } = findKind({ system }, runtime);
  const worker = new ClientWorker(0, { routing, cluster, factory, timeoutMs: 1000, random: createRandom(1) });
  async function perform(count) {
    const nodes = [];
    while (nodes.length < count) nodes.push((await worker.perform({ f: 'read', value: null })).node);
    return nodes;
  }
  return { worker, seen, perform };
}

describe('refusals of an external system', () => {
  it('should lead a client past the followers to the leader, where it stays', async () => {
    const { perform } = createWorker((node) => node === 'n3');
    assert.equal((await perform(10)).join(' '), 'n1 n1 n1 n2 n2 n2 n3 n3 n3 n3');
  });

  it('should not move or slow a client that also succeeds', async () => {
    let count = 0;
    const { perform, seen } = createWorker(() => count++ % 6 === 0);
    await perform(100);
    assert.deepEqual(seen, { nowMs: 0, clients: 1 });
  });

  it('should move a client from a former leader, but only after a while', async () => {
    let leader = 'n1';
    const { perform } = createWorker((node) => node === leader);
    await perform(1);
    leader = 'n2';
    assert.equal((await perform(10)).at(-1), 'n1');
    assert.equal((await perform(20)).at(-1), 'n2');
  });

  it('should slow a client that every node refuses, until one serves it', async () => {
    let isServing = false;
    const { perform, seen } = createWorker(() => isServing);
    await perform(100);
    const { nowMs } = seen;
    assert.ok(nowMs > 8000 && nowMs <= 10_000, `${nowMs} ms of pauses`);
    isServing = true;
    await perform(1);
    isServing = false;
    await perform(2);
    assert.equal(seen.nowMs, nowMs);
  });

  it('should not reconnect a client that has only one node', async () => {
    const [pinned, lone] = [createWorker(() => false), createWorker(() => false, { entries: ['n1'] })];
    pinned.worker.pin('n2');
    for (const { perform, seen } of [pinned, lone]) {
      await perform(10);
      assert.equal(seen.clients, 1);
    }
  });

  it('should leave the client of an application alone', async () => {
    const { perform, seen } = createWorker(() => false, { entries: NODES }, { services: ['db'] });
    await perform(20);
    assert.deepEqual(seen, { nowMs: 0, clients: 1 });
  });
});
