/**
 * Client workers, with clients that answer, fail, throw or hang.
 */
import assert from 'node:assert/strict';
import {
  plainClient,
  type ClientContext,
  type ClientFactory,
  type Completion,
} from '../../../../harness/client/client.ts';
import { Impatience } from '../../../../harness/client/impatience.ts';
import { ClientWorker } from '../../../../harness/client/worker.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { FakeCluster } from '../../../support/fake-cluster.ts';

const NODES = ['n1', 'n2', 'n3'];
const READ = { f: 'read', value: null };

/** A worker with this client, and the contexts in which its clients were opened. */
function workerOf(
  invoke: (context: ClientContext) => Promise<Completion>,
  cluster = new FakeCluster(NODES),
): { worker: ClientWorker; opened: ClientContext[] } {
  const opened: ClientContext[] = [];
  const worker = new ClientWorker(1, {
    cluster,
    timeoutMs: 20,
    random: createRandom(1),
    factory: (context) => {
      opened.push(context);
      return { invoke: () => invoke(context) };
    },
  });
  return { worker, opened };
}

describe('client worker', () => {
  it("should pass on the client's answers, and keep the client", async () => {
    const answers: Completion[] = [
      { type: 'ok', value: 1, node: 'n2' },
      { type: 'fail', error: 'no' },
    ];
    const { worker, opened } = workerOf(() => Promise.resolve(answers.shift() ?? assert.fail()));
    assert.deepEqual(await worker.perform(READ), { type: 'ok', value: 1, node: 'n2' });
    assert.deepEqual(await worker.perform(READ), { type: 'fail', error: 'no' });
    assert.equal(opened.length, 1);
  });

  it('should let one thread in four wait longer, but not beyond the run', async () => {
    const listTimeouts = (nowMs) => {
      const random = createRandom(1);
      const impatience = new Impatience(
        { untilMs: 1000, patienceMs: 500 },
        { now: () => nowMs * NANOS_PER_MS },
        random,
      );
      const factory = () => ({ invoke: async (_, value) => ({ type: 'ok', value }) });
      const options = { cluster: new FakeCluster(NODES), timeoutMs: 20, random, factory, impatience };
      return Promise.all(
        [0, 1, 2, 3].map(async (thread) => (await new ClientWorker(thread, options).perform(READ)).value),
      );
    };
    assert.deepEqual(await listTimeouts(0), [20, 500, 20, 20]);
    assert.deepEqual(await listTimeouts(900), [20, 100, 20, 20]);
    assert.deepEqual(await listTimeouts(2000), [20, 20, 20, 20]);
  });

  it('should send three of four threads to a crowded node', async () => {
    const preferred = async (crowded?: string): Promise<string[]> => {
      const nodes: string[] = [];
      for (const thread of [0, 1, 2, 3]) {
        const factory: ClientFactory = ({ node }) => {
          nodes.push(node);
          return { invoke: () => Promise.resolve({ type: 'ok', value: null }) };
        };
        const options = { cluster: new FakeCluster(NODES), timeoutMs: 20, random: createRandom(1) };
        await new ClientWorker(thread, { ...options, factory, crowded }).perform(READ);
      }
      return nodes;
    };
    assert.deepEqual(await preferred('n2'), ['n2', 'n2', 'n2', 'n1']);
    assert.deepEqual(await preferred(), ['n1', 'n2', 'n3', 'n1']);
  });

  it('should go back to its own node between two keys, after a while, and only when it may', async () => {
    let [nowMs, isCalm] = [0, true];
    const cluster = new FakeCluster(NODES);
    Object.assign(cluster, { time: { now: () => nowMs * NANOS_PER_MS, sleep: cluster.time.sleep } });
    const worker = new ClientWorker(1, {
      cluster,
      timeoutMs: 1000,
      random: createRandom(1),
      factory: ({ node }) => ({ invoke: () => Promise.resolve({ type: 'ok', value: node }) }),
      mayReturn: () => isCalm,
    });
    const nodeFor = async (key) => (await worker.perform({ ...READ, key: [key] })).value;
    assert.equal(await nodeFor(1), 'n2');
    worker.become(4);
    assert.equal(await nodeFor(2), 'n3', 'too soon');
    nowMs = 1000;
    assert.equal(await nodeFor(2), 'n3', 'the same key');
    isCalm = false;
    assert.equal(await nodeFor(3), 'n3', 'a fault is in force');
    isCalm = true;
    assert.equal(await nodeFor(4), 'n2');
    worker.become(7);
    assert.equal(await nodeFor(4), 'n3');
  });

  for (const [title, faultMs, expected] of [
    ['visit its own node in a long fault, for three timeouts', 5000, ['n3', 'n2', 'n2', 'n2', 'n1']],
    ['not visit its own node in a shorter fault', 4999, ['n3', 'n3', 'n1', 'n3', 'n1']],
  ] as const)
    it(`should ${title}`, async () => {
      let nowMs = 0;
      const cluster = new FakeCluster(NODES);
      Object.assign(cluster, { time: { now: () => nowMs * NANOS_PER_MS, sleep: cluster.time.sleep } });
      const worker = new ClientWorker(1, {
        cluster,
        timeoutMs: 1000,
        random: createRandom(1),
        factory: ({ node }) => ({ invoke: () => Promise.resolve({ type: 'ok', value: node }) }),
        mayReturn: () => false,
      });
      const nodes = [];
      const perform = async () => nodes.push((await worker.perform({ ...READ, key: nodes.length })).value);
      worker.avoid(['n2']);
      for (nowMs of [4999, faultMs]) await perform();
      for (const process of [4, 7, 10]) {
        worker.become(process);
        await perform();
      }
      assert.deepEqual(nodes, expected);
    });

  it('should give up on a client that takes too long, as indeterminate', async () => {
    const { worker } = workerOf(() => new Promise(() => undefined));
    assert.deepEqual(await worker.perform(READ), { type: 'info', error: 'timed out after 20 ms' });
  });

  it('should not be harmed by a client that rejects after it was given up', async () => {
    const cluster = new FakeCluster(NODES);
    const { worker } = workerOf(async (context) => {
      await context.sleep(300);
      throw new Error('too late');
    }, cluster);
    assert.equal((await worker.perform(READ)).type, 'info');
    await cluster.time.sleep(400);
  });

  it('should record an unknown outcome for a client that threw', async () => {
    const { worker } = workerOf(() => Promise.reject(new Error('oops')));
    assert.deepEqual(await worker.perform(READ), { type: 'info', error: 'client threw: oops' });
    const { worker: synchronous } = workerOf(() => {
      throw new Error('at once');
    });
    assert.deepEqual(await synchronous.perform(READ), { type: 'info', error: 'client threw: at once' });
  });

  it('should outlive a client that cannot even be opened', async () => {
    const worker = new ClientWorker(0, {
      cluster: new FakeCluster(NODES),
      timeoutMs: 20,
      random: createRandom(1),
      factory: () => {
        throw new Error('no driver');
      },
    });
    assert.deepEqual(await worker.perform(READ), { type: 'info', error: 'client threw: no driver' });
  });

  for (const answer of [undefined, 'ok', { type: 'okay', value: 1 }, { type: 'ok' }, { type: 'fail' }]) {
    it(`should not take ${JSON.stringify(answer)} for an answer`, async () => {
      const { worker } = workerOf(() => Promise.resolve(answer as unknown as Completion));
      const { type, ...rest } = await worker.perform(READ);
      assert.equal(type, 'info');
      assert.match(JSON.stringify(rest), /client threw: expected/);
    });
  }

  it('should open the next process on the next node, under a session of its own', async () => {
    const { worker, opened } = workerOf(() => Promise.resolve({ type: 'info', error: 'who knows' }));
    await worker.perform(READ);
    worker.become(4);
    await worker.perform(READ);
    assert.equal(worker.process, 4);
    assert.deepEqual(
      opened.map(({ process, node, session }) => [process, node, session]),
      [
        [1, 'n2', '1.0'],
        [4, 'n3', '4.1'],
      ],
    );
    assert.notEqual(opened[0]?.random.next(), opened[1]?.random.next());
  });

  it('should move a process to another node when its own is down, after a pause', async () => {
    const cluster = new FakeCluster(NODES);
    cluster.states.set('n2', 'down');
    const opened: ClientContext[] = [];
    const worker = new ClientWorker(1, {
      cluster,
      timeoutMs: 1000,
      random: createRandom(1),
      factory: (context) => {
        opened.push(context);
        return plainClient(context);
      },
    });
    assert.equal((await worker.perform(READ)).type, 'fail');
    assert.ok(cluster.time.now() >= 50 * NANOS_PER_MS, 'a client without a node must not spin');
    assert.equal((await worker.perform(READ)).type, 'ok');
    assert.deepEqual(
      opened.map(({ process, node }) => [process, node]),
      [
        [1, 'n2'],
        [1, 'n3'],
      ],
    );
  });

  it('should show a client the members as they are now, and leave alone the list that it read before', async () => {
    let members = NODES;
    const opened: ClientContext[] = [];
    const worker = new ClientWorker(0, {
      cluster: new FakeCluster(NODES),
      timeoutMs: 1000,
      random: createRandom(1),
      nodes: () => members,
      factory: (context) => {
        opened.push(context);
        return plainClient(context);
      },
    });
    await worker.perform(READ);
    const [context = assert.fail()] = opened;
    const before = context.nodes;
    members = ['n1', 'n4'];
    await worker.perform(READ);
    assert.equal(opened.length, 1);
    assert.deepEqual([before, context.nodes], [NODES, ['n1', 'n4']]);
  });

  it('should stay beside its node, and prefer nodes within its reach', async () => {
    const opened: ClientContext[] = [];
    const besides: unknown[] = [];
    const cluster = new FakeCluster(NODES);
    const worker = new ClientWorker(1, {
      cluster,
      timeoutMs: 20,
      random: createRandom(1),
      call: (...request) => {
        besides.push(request[4]);
        return Promise.resolve({ kind: 'lost', error: 'gone' });
      },
      reaches: (_, node) => node !== 'n3',
      factory: (context) => {
        opened.push(context);
        return plainClient(context);
      },
    });
    for (const process of [4, 7, 10]) {
      await worker.perform(READ);
      worker.become(process);
    }
    assert.deepEqual(
      opened.map(({ node }) => node),
      ['n2', 'n1', 'n2'],
    );
    assert.deepEqual(besides, ['n2', 'n2', 'n2']);
    const [{ near, nodes }] = opened;
    assert.deepEqual([near, nodes], [['n1', 'n2'], NODES], 'it still knows the others');
  });

  it('should stay on a node that refuses requests, because it is running', async () => {
    const cluster = new FakeCluster(NODES);
    cluster.answer = () => Promise.resolve({ kind: 'refused', error: 'not the leader', details: {} });
    const { worker, opened } = workerOf(async (context) => {
      const reply = await context.call(context.node, 'read', {}, 100);
      return { type: 'fail', error: reply.kind };
    }, cluster);
    await worker.perform(READ);
    await worker.perform(READ);
    assert.equal(opened.length, 1);
  });

  it('should not let a client that was given up move its successor', async () => {
    const cluster = new FakeCluster(NODES);
    const { worker, opened } = workerOf(async (context) => {
      if (context.process !== 1) return { type: 'ok', value: null };
      await context.sleep(300);
      cluster.states.set(context.node, 'down');
      await context.call(context.node, 'read', {}, 100);
      return { type: 'ok', value: null };
    }, cluster);
    assert.equal((await worker.perform(READ)).type, 'info');
    worker.become(4);
    await cluster.time.sleep(400);
    await worker.perform(READ);
    await worker.perform(READ);
    assert.deepEqual(
      opened.map(({ node }) => node),
      ['n2', 'n3'],
    );
  });
});
