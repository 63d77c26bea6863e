/**
 * One bridge network per run, with a subnet that the harness chooses. Only then does the engine allow fixed addresses,
 * and only with fixed addresses do packet filter rules stay right over restarts. It also saves the engine's own address
 * pools, which are good for about 30 networks.
 */
import { randomInt } from 'node:crypto';
import { BlockList } from 'node:net';
import { networkInterfaces } from 'node:os';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { tryListen } from '../../cluster/ports.ts';
import { isRefusal, type DockerEngine } from './engine.ts';

const ATTEMPTS = 40;
/** The gateway is .1, and nodes begin at .11. */
const FIRST_HOST = 11;
const HOSTS_MAX = LIMITS.dockerNodes.most;

export interface RunNetwork {
  readonly name: string;
  /** `10.213.7.0/24` */
  readonly cidr: string;
  /** Address of the engine's machine in this network. */
  readonly gateway: string;
  readonly addresses: readonly string[];
}

/** A subnet that the user's file demands. */
export interface Subnet extends Omit<RunNetwork, 'name'> {
  /** The file, the line and the field, for messages. */
  readonly place: string;
}

/** Makes the run's network: on the demanded subnet, or else on a free /24 of 10.213.0.0/16. */
export async function createNetwork(
  engine: DockerEngine,
  runId: string,
  labels: Record<string, string>,
  demanded?: Subnet,
): Promise<RunNetwork> {
  const name = `splitbrain-${runId}`;
  const tryCreate = async ({ cidr, gateway }: Omit<Subnet, 'place'>): Promise<boolean> => {
    // reach.ts uses this address to detect a local engine, so this machine must not have it already.
    if (await isOwnAddress(gateway)) return false;
    const IPAM = { Config: [{ Subnet: cidr, Gateway: gateway }] };
    const options = { Name: name, CheckDuplicate: true, Driver: 'bridge', IPAM, Labels: labels };
    try {
      await engine.ask(`create network ${name}`, (docker) => docker.createNetwork(options));
      return true;
    } catch (error) {
      // Docker says that the pool "overlaps", and Podman that the subnet is "already used".
      const overlaps = error instanceof Error && /overlap|subnet .*already used/i.test(error.message);
      if (!overlaps || isRefusal(error, 409)) throw error;
      return false;
    }
  };
  if (demanded !== undefined) {
    const neighbour = findOverlappingInterface(demanded.cidr);
    if (neighbour === undefined && (await tryCreate(demanded))) return { name, ...demanded };
    throw new UsageError(
      `${demanded.place}: the fixed addresses need the subnet ${demanded.cidr}, but it overlaps with ` +
        `${neighbour ?? 'an existing Docker network (docker network ls)'}. Remove the network of your own stack ` +
        '(docker compose down), or choose another subnet.',
    );
  }
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const prefix = `10.213.${randomInt(256)}`;
    const addresses = Array.from(
      { length: HOSTS_MAX },
      (_, position) => `${prefix}.${FIRST_HOST + position}`,
    );
    const network = { name, cidr: `${prefix}.0/24`, gateway: `${prefix}.1`, addresses };
    if (await tryCreate(network)) return network;
  }
  throw new HarnessError(
    `No free subnet for network ${name}: ` +
      `all ${ATTEMPTS} subnets tried in 10.213.0.0/16 overlap with existing networks. ` +
      'Remove unused Docker networks (docker network ls).',
  );
}

/** A network of this machine that overlaps with the subnet. The engine would take over its route silently. */
function findOverlappingInterface(cidr: string): string | undefined {
  for (const [device, addresses = []] of Object.entries(networkInterfaces()))
    for (const { family, cidr: local } of addresses)
      if (family === 'IPv4' && local !== null && (contains(cidr, local) || contains(local, cidr)))
        return `${local} of this machine's interface ${device}`;
  return undefined;
}

/** Whether the IPv4 subnet contains the address, whose own prefix length is ignored. */
export function contains(cidr: string, address: string): boolean {
  const [ip, bits] = cidr.split('/');
  const list = new BlockList();
  list.addSubnet(ip, Number(bits));
  return list.check(address.split('/')[0]);
}

export async function isOwnAddress(host: string): Promise<boolean> {
  return (await tryListen(0, host)) === undefined;
}

export function nodeAddress(network: RunNetwork, position: number): string {
  if (position >= network.addresses.length) {
    throw new UsageError(`The docker runtime runs at most ${HOSTS_MAX} nodes; use fewer (--nodes).`);
  }
  return network.addresses[position];
}
