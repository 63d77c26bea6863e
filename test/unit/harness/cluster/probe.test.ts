/** Probes of a cluster with scripted answers. test/integration has probes of real nodes. */
import assert from 'node:assert/strict';
import type { Cluster, Reply } from '../../../../harness/cluster/cluster.ts';
import { probeHealth, probeLinks } from '../../../../harness/cluster/probe.ts';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { World } from '../../../../harness/simulator/world.ts';

/** A cluster whose nodes report a ping at the `hearsAt`-th request, or never if it is 0. */
function clusterThatHears(hearsAt: number): { cluster: Cluster; calls: string[] } {
  const calls: string[] = [];
  let asked = 0;
  const call = (node: string, path: string, body: JsonObject): Promise<Reply> => {
    calls.push(`${node}/${path}`);
    if (node === 'down') return Promise.resolve({ kind: 'refused', error: 'down', details: {} });
    if (path !== '_/heard') return Promise.resolve({ kind: 'answer', body: { sent: body['to'] ?? null } });
    return Promise.resolve({ kind: 'answer', body: { heard: ++asked === hearsAt } });
  };
  return { cluster: { time: new World('probe').time, call } as unknown as Cluster, calls };
}

describe('probeLinks', () => {
  const link = { from: 'a', to: 'b' };

  it('should ask the receiver until it has heard the ping', async () => {
    const { cluster, calls } = clusterThatHears(2);
    assert.deepEqual(await probeLinks(cluster, [link], 1000), ['heard']);
    assert.deepEqual(calls, ['a/_/ping', 'b/_/heard', 'b/_/heard']);
  });

  it('should call a link silent if no ping arrives in time', async () => {
    const { cluster } = clusterThatHears(0);
    assert.deepEqual(await probeLinks(cluster, [link], 50), ['silent']);
    assert.ok(cluster.time.now() >= 50 * NANOS_PER_MS);
  });

  it('should make no statement about a link if one of its nodes does not answer', async () => {
    const { cluster } = clusterThatHears(1);
    const fromDown = { from: 'down', to: 'b' };
    const toDown = { from: 'a', to: 'down' };
    assert.deepEqual(await probeLinks(cluster, [fromDown, toDown], 50), ['unasked', 'unasked']);
  });
});

describe('probeHealth', () => {
  it('should distinguish a node that answers from one that does not', async () => {
    const { cluster } = clusterThatHears(0);
    assert.equal(await probeHealth(cluster, 'a', 100), true);
    assert.equal(await probeHealth(cluster, 'down', 100), false);
  });
});
