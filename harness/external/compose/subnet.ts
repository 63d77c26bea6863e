/**
 * The subnet of a file with fixed addresses. Programs have such addresses in their settings, so the run must use the
 * file's own subnet. Without a fixed address, the run chooses a free subnet, and can run beside the user's stack.
 */
import { isIPv4 } from 'node:net';
import { type Subnet, contains } from '../../platform/docker/network.ts';
import type { PodSpec } from '../pods/spec.ts';
import type { Field } from './field.ts';
import { readAttachments } from './network.ts';
import type { Project } from './project.ts';
import { type Keys, Section } from './section.ts';

const IPAM: Keys = { read: 'config', ignored: 'driver options' };
const POOL: Keys = { read: 'subnet gateway', ignored: 'ip_range aux_addresses' };

const ipToNumber = (ip: string): number => ip.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0);
const numberToIp = (number: number): string =>
  [24, 16, 8, 0].map((bits) => (number >>> bits) & 255).join('.');

/** Undefined if no service has a fixed address. The addresses are in the order of the pods. */
export function findFixedSubnet(project: Project, pods: readonly PodSpec[]): Subnet | undefined {
  const fixed = project.services.flatMap((service) =>
    readAttachments(service, project).flatMap(({ settings, network }) => {
      const field = settings.get('ipv4_address');
      return field === undefined || field.text() === '' ? [] : { service, field, network };
    }),
  );
  if (fixed.length === 0) {
    for (const { network } of project.services.flatMap((service) => readAttachments(service, project)))
      network?.get('ipam')?.ignore('ipam');
    return undefined;
  }
  const pool = findPool(fixed[0].field, fixed[0].network);
  const cidr = pool.need('subnet').text();
  const { place } = pool.need('subnet');
  const size = 2 ** (32 - Number(cidr.split('/')[1]));
  const first = Math.floor(ipToNumber(cidr.split('/')[0]) / size) * size;
  const gateway = pool.text('gateway') ?? numberToIp(first + 1);
  if (!isIPv4(gateway) || !contains(cidr, gateway))
    pool.need('gateway').refuse(`expected an address in ${cidr}`);
  const taken = new Set([numberToIp(first), numberToIp(first + size - 1), gateway]);
  for (const { service, field, network } of fixed) {
    if (findPool(field, network).need('subnet').text() !== cidr)
      field.refuse(`a test has one network, and that is ${cidr}; keep all fixed addresses in one subnet`);
    if (service.ids.length > 1 || taken.has(field.text()))
      field.refuse(`${field.text()} is reserved, or would belong to two containers; choose another address`);
    taken.add(field.text());
  }
  let next = first;
  const takeFreeAddress = (): string => {
    next++;
    while (taken.has(numberToIp(next))) next++;
    if (next >= first + size) pool.need('subnet').refuse('has too few addresses; choose a larger subnet');
    return numberToIp(next);
  };
  const addresses = pods.map(
    ({ id }) => fixed.find(({ service }) => service.ids[0] === id)?.field.text() ?? takeFreeAddress(),
  );
  return { cidr, gateway, addresses, place };
}

/** The entry of the network's `ipam.config` whose subnet contains the address. */
function findPool(address: Field, network: Section | undefined): Section {
  if (!isIPv4(address.text())) address.refuse(`expected an IPv4 address, got "${address.text()}"`);
  network?.get('driver')?.match(/^(bridge|overlay)$/, 'bridge, because a test cannot join a real network');
  const pools = (network?.section('ipam', IPAM).items('config') ?? []).map(
    (item) => new Section([item], POOL),
  );
  const fits = (pool: Section): boolean => {
    const subnet = pool.need('subnet');
    if (subnet.text().includes(':')) return false;
    const [ip] = subnet.match(/^([\d.]+)\/(?:[12]?\d|30)$/, 'a subnet such as 172.28.0.0/16');
    if (!isIPv4(ip)) subnet.refuse(`expected a subnet such as 172.28.0.0/16, got "${subnet.text()}"`);
    return contains(subnet.text(), address.text());
  };
  return (
    pools.findLast(fits) ??
    address.refuse('the address is not in any subnet of its network; add one under ipam.config')
  );
}
