import assert from 'node:assert/strict';
import { createNetwork, nodeAddress } from '../../../../../harness/platform/docker/network.ts';

describe('a network on a demanded subnet', () => {
  const subnet = {
    cidr: '203.0.113.0/24',
    gateway: '203.0.113.1',
    addresses: ['203.0.113.9'],
    place: 'here',
  };
  const engineThat = (createNetwork) => ({ ask: (_, request) => request({ createNetwork }) });

  it('should have the demanded addresses', async () => {
    const asked = [];
    const network = await createNetwork(
      engineThat(({ IPAM }) => asked.push(...IPAM.Config)),
      'r',
      {},
      subnet,
    );
    assert.deepEqual(
      [asked, nodeAddress(network, 0)],
      [[{ Subnet: subnet.cidr, Gateway: subnet.gateway }], '203.0.113.9'],
    );
  });

  it('should try again if Podman says that a random subnet is in use, but not after other errors', async () => {
    const failOnce = (...errors: Error[]) =>
      engineThat(() => errors.length > 0 && Promise.reject(errors.pop()));
    const used = new Error('subnet 10.213.7.0/24 is already used on the host or by another config');
    assert.match((await createNetwork(failOnce(used), 'r', {})).cidr, /^10\.213\./);
    await assert.rejects(
      createNetwork(failOnce(new Error('network name r already used')), 'r', {}),
      /name r/,
    );
  });

  it('should be refused if the engine or this machine uses the subnet', async () => {
    const full = engineThat(() => Promise.reject(new Error('Pool overlaps with other one')));
    await assert.rejects(createNetwork(full, 'r', {}, subnet), {
      name: 'UsageError',
      message: /^here: .*docker network ls/,
    });
    const own = { ...subnet, cidr: '127.9.0.0/16' };
    await assert.rejects(
      createNetwork(engineThat(assert.fail), 'r', {}, own),
      /127.0.0.1\/8 of this machine/,
    );
  });
});
