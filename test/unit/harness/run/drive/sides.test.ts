import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { followSides, withRestingClients } from '../../../../../harness/run/drive/sides.ts';
import { ClientWorker } from '../../../../../harness/client/worker.ts';
import { Workers } from '../../../../../harness/generator/context.ts';
import { fromSteps } from '../../../../../harness/generator/wrapper.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

const WRITE = { f: 'write', value: 1 };

/** Four clients that have gathered at n1, which responds after `delayMs`. */
function createWorkers(delayMs, nodes = ['n1', 'n2', 'n3']) {
  const cluster = new FakeCluster(nodes);
  const factory = ({ node, sleep }) => ({
    invoke: () => sleep(node === 'n1' ? delayMs : 0).then(() => ({ type: 'ok', value: 1, node })),
  });
  const options = { cluster, factory, timeoutMs: 3000, random: createRandom(1) };
  const workers = [0, 1, 2, 3].map((thread) => new ClientWorker(3 * thread, options));
  const perform = (worker) =>
    worker.perform(WRITE).then(({ type, node }) => {
      if (type === 'info') worker.become(worker.process + 100);
      return node ?? type;
    });
  return { workers, performAll: () => Promise.all(workers.map(perform)) };
}

/** Tells the clients of a pause of these nodes, or of another fault. */
function splitClients(workers, nodes, effect = { by: 'pause' }): void {
  const listeners = new Set();
  const kind = { routing: { takesSides: true } };
  followSides({ kind, faults: { listeners }, clients: { workers }, leaders: { listLeading: () => [] } });
  for (const listener of listeners)
    listener.onInjected({ scripted: { id: 0, end: [] }, logged: { record: { nodes, effect } } });
}

describe('the sides of clients', () => {
  it('should let every other client give up a stuck call, and go on at another node', async () => {
    const { workers, performAll } = createWorkers(2000);
    const stuck = performAll();
    splitClients(workers, ['n1']);
    assert.deepEqual(await stuck, ['info', 'n1', 'info', 'n1']);
    assert.deepEqual(await performAll(), ['n3', 'n1', 'n3', 'n1']);
  });

  it('should end the process of a client that leaves a node which still serves', async () => {
    const { workers, performAll } = createWorkers(0);
    assert.deepEqual(await performAll(), ['n1', 'n1', 'n1', 'n1']);
    splitClients(workers, ['n1']);
    assert.deepEqual(await performAll(), ['info', 'n1', 'info', 'n1']);
  });

  it('should let all clients stay if the fault spares their node, or leaves no other', async () => {
    for (const victims of [['n2'], ['n1', 'n2', 'n3']]) {
      const { workers, performAll } = createWorkers(10);
      const calls = performAll();
      splitClients(workers, victims);
      assert.deepEqual(await calls, ['n1', 'n1', 'n1', 'n1']);
    }
  });

  it('should let all clients stay at a dead node, which they leave by themselves', async () => {
    const { workers, performAll } = createWorkers(10);
    const calls = performAll();
    splitClients(workers, ['n1'], { by: 'kill', stops: true });
    assert.deepEqual(await calls, ['n1', 'n1', 'n1', 'n1']);
  });

  it('should keep a client of the old leader idle while its successor is awaited', async () => {
    const { workers, performAll } = createWorkers(0);
    await performAll();
    const listFree = (victims) => {
      let seen;
      const work = fromSteps(({ free }) => void (seen = free));
      withRestingClients(work, workers, () => victims).next(new Workers(4, 'seed').at(0));
      return seen;
    };
    assert.deepEqual(listFree(['n1']), [0, 2, 3, 'nemesis']);
    assert.deepEqual(listFree(['n2']), [0, 1, 2, 3, 'nemesis']);
    assert.deepEqual(listFree(undefined), [0, 1, 2, 3, 'nemesis']);
  });
});
