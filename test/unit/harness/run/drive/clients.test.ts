import assert from 'node:assert/strict';
import { NANOS_PER_MS } from '../../../../../harness/base/time.ts';
import { createLedger } from '../../../../../harness/cluster/ledger.ts';
import { createClients } from '../../../../../harness/run/drive/clients.ts';
import { register } from '../../../../../targets/workloads/index.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

describe('a client whose own node is cut off for a minute', () => {
  async function findNode(runtime) {
    let nowMs = 0;
    const cluster = new FakeCluster(['n1', 'n2', 'n3']);
    const time = { now: () => nowMs * NANOS_PER_MS, sleep: cluster.time.sleep };
    Object.assign(cluster, { time });
    const client = ({ node }) => ({ invoke: async () => ({ type: 'fail', error: node }) });
    const plan = { seed: 1, concurrency: 1, operationTimeoutMs: 1000 };
    const request = { plan, runtime, target: { client }, workload: register };
    const kind = { routing: { returnsHome: true } };
    const watch = { time, isCalm: () => false };
    const [worker] = createClients(request, kind, createLedger(cluster), watch).workers;
    worker.avoid(['n1']);
    await worker.perform({ f: 'read', key: 1, value: null });
    nowMs = 60_000;
    return (await worker.perform({ f: 'read', key: 2, value: null })).error;
  }

  it('should visit that node in a real cluster', async () => {
    assert.equal(await findNode({}), 'n1');
  });

  it('should stay away in the simulator, where a visit would change the run of each seed', async () => {
    assert.equal(await findNode({ simulates: true }), 'n2');
  });
});
