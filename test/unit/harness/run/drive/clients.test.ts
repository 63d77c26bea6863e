import assert from 'node:assert/strict';
import { NANOS_PER_MS } from '../../../../../harness/base/time.ts';
import { createLedger } from '../../../../../harness/cluster/ledger.ts';
import { createClients } from '../../../../../harness/run/drive/clients.ts';
import { register } from '../../../../../targets/workloads/index.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

describe('a client whose own node is cut off', () => {
  async function findNode(awayMs) {
    let nowMs = 0;
    const cluster = new FakeCluster(['n1', 'n2', 'n3']);
    const time = { now: () => nowMs * NANOS_PER_MS, sleep: cluster.time.sleep };
    Object.assign(cluster, { time });
    const client = ({ node }) => ({ invoke: async () => ({ type: 'fail', error: node }) });
    const plan = { seed: 1, concurrency: 1, operationTimeoutMs: 1000 };
    const request = { plan, target: { client }, workload: register };
    const kind = { routing: { returnsHome: true } };
    const watch = { time, isCalm: () => false };
    const [worker] = createClients(request, kind, createLedger(cluster), watch).workers;
    worker.avoid(['n1']);
    await worker.perform({ f: 'read', key: 1, value: null });
    nowMs = awayMs;
    return (await worker.perform({ f: 'read', key: 2, value: null })).error;
  }

  it('should visit that node after a minute', async () => {
    assert.equal(await findNode(60_000), 'n1');
  });

  it('should stay away during a short fault', async () => {
    assert.equal(await findNode(2000), 'n2');
  });
});
