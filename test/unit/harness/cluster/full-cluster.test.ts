/** Every part of a cluster, under its present names and under the names of version 0.1. */
import assert from 'node:assert/strict';
import type { Cluster } from '../../../../harness/cluster/cluster.ts';
import { withEveryPart } from '../../../../harness/cluster/full-cluster.ts';
import { FakeCluster } from '../../../support/fake-cluster.ts';

/** The fault methods of version 0.1, each with its part and its present name. */
const RELEASED = {
  cut: 'links.cut',
  heal: 'links.heal',
  reset: 'links.reset',
  forget: 'links.forget',
  shape: 'links.shape',
  skew: 'clocks.skew',
  breakDisk: 'disks.break',
  flip: 'disks.flip',
  unflip: 'disks.unflip',
  truncate: 'disks.truncate',
  swap: 'disks.swap',
  saveDisk: 'disks.save',
  loadDisk: 'disks.load',
  wipe: 'disks.wipe',
  slow: 'processors.slow',
  throttle: 'processors.throttle',
  limitDescriptors: 'descriptors.limit',
  cutPower: 'power.cut',
  armCrash: 'crashes.arm',
  exhaustMemory: 'memory.exhaust',
};

type Methods = Record<string, (...parameters: unknown[]) => Promise<unknown>>;
type Parts = Record<string, Methods>;

/** A cluster that has only these parts. */
function clusterWith(parts: Parts): Methods & Parts {
  return withEveryPart({ runtime: 'bare', ...parts } as unknown as Cluster) as unknown as Methods & Parts;
}

describe('a cluster with every part', () => {
  for (const [name, place] of Object.entries(RELEASED)) {
    const [part = '', method = ''] = place.split('.');

    it(`should forward ${name} and ${place} to the part`, async () => {
      const answer = (...parameters: unknown[]): Promise<unknown> => Promise.resolve([place, ...parameters]);
      const cluster = clusterWith({ [part]: { [method]: answer } });
      assert.deepEqual(await cluster[name]?.('n1', 2), [place, 'n1', 2]);
      assert.deepEqual(await cluster[part]?.[method]?.('n1', 2), [place, 'n1', 2]);
    });

    it(`should refuse ${name} and ${place} if the runtime lacks the part or the method`, async () => {
      const refusal = {
        name: 'UsageError',
        message: `The bare runtime does not support ${part}.${method}(). Choose a different --runtime.`,
      };
      for (const parts of [{}, { [part]: {} }]) {
        const cluster = clusterWith(parts);
        await assert.rejects(async () => cluster[name]?.('n1', 2), refusal);
        await assert.rejects(async () => cluster[part]?.[method]?.('n1', 2), refusal);
      }
    });
  }

  it('should have the core of the cluster, with access to its private fields', async () => {
    const fake = new FakeCluster(['n1', 'n2']);
    const cluster = withEveryPart(fake);
    await cluster.kill('n1');
    assert.deepEqual([cluster.runtime, cluster.nodes, cluster.time], ['fake', fake.nodes, fake.time]);
    assert.equal(await cluster.state('n1'), 'down');
    assert.equal(cluster.versions, undefined);
  });

  it('should notice if a part changes later', async () => {
    const fake = new FakeCluster(['n1', 'n2']);
    const cluster = withEveryPart(fake);
    fake.links.cut = () => Promise.reject(new Error('not today'));
    await assert.rejects(cluster.cut([]), /not today/);
  });

  it('should be usable as the result of a promise', async () => {
    const { links } = withEveryPart(new FakeCluster(['n1', 'n2']));
    assert.equal(await Promise.resolve(links), links);
  });
});
