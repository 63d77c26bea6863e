/**
 * Keeps a test away from the user's own stack, which may run from the same Compose file and use the same host ports.
 *
 * A test locks each host port that it needs, and fails if another program has it. If another program has an optional
 * port, drivers in this process are prevented from connecting to it. Inside the pods, host ports are redirected to the
 * test's own pods.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { tryListen } from '../../cluster/ports.ts';
import type { BuildWatch } from '../../platform/image/build.ts';
import { takeLock } from '../../platform/image/lock.ts';
import { UNTRACK_DETOUR } from './agent/detour.ts';
import type { HostPort } from './spec.ts';

export const HOST_NAME = 'host.docker.internal';
const LOCK_TIMEOUT_MS = 30 * 60_000;

const listLocalAddresses = (): string[] =>
  Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));

/**
 * Waits until no other test of this user has any of these resources, such as `port 9092`. The runs of a suite share a
 * file, and run at the same time. The returned function releases them.
 */
export async function lockResources(
  resources: readonly string[],
  { progress, signal }: BuildWatch,
): Promise<() => void> {
  const held: (() => void)[] = [];
  const release = (): void => held.splice(0).forEach((unlock) => unlock());
  try {
    // In one order for all, so that two tests never wait for each other.
    for (const resource of [...new Set(resources)].sort()) {
      const name = `splitbrain-${process.geteuid?.() ?? ''}-${resource.replaceAll(/\W/g, '-')}.lock`;
      const onWait = (owner: string): void =>
        progress(`waiting for process ${owner}, whose test is using ${resource}`);
      held.push(await takeLock(join(tmpdir(), name), { timeoutMs: LOCK_TIMEOUT_MS, onWait, signal }));
    }
    signal.throwIfAborted();
    return release;
  } catch (error) {
    release();
    throw error;
  }
}

export function portIsTaken({ place, outer, pod }: HostPort): UsageError {
  return new UsageError(
    `${place}: ${pod} seems to advertise port ${outer} of the host, so the test needs that port, but it is in ` +
      'use. Stop your own stack (docker compose stop). If no driver connects to that port, write ' +
      'x-splitbrain-advertised: [] in the service.',
  );
}

/** The ports on which another program listens. Throws a UsageError if the test needs one of them. */
export async function findTakenPorts(ports: readonly HostPort[]): Promise<HostPort[]> {
  const taken: HostPort[] = [];
  for (const port of ports) {
    if (!(await isTaken(port))) continue;
    if (port.isNeeded) throw portIsTaken(port);
    taken.push(port);
  }
  return taken;
}

/** Tries each address, because some systems let a program listen on one address while another listens on all. */
async function isTaken({ outer: port, loopback }: HostPort): Promise<boolean> {
  for (const host of loopback === undefined ? ['0.0.0.0', ...listLocalAddresses()] : [loopback]) {
    if ((await tryListen(port, host))?.code === 'EADDRINUSE') return true;
  }
  return false;
}

/** Ends this process's connections to these ports before they carry a byte. The returned function stops that. */
export function closeToDrivers(ports: readonly HostPort[]): () => void {
  const localAddresses = ['0.0.0.0', '::', ...listLocalAddresses()];
  const watch = (message: unknown): void => {
    const { socket } = message as { socket: Socket };
    socket.on('connectionAttempt', (ip: string, number: number) => {
      const port = ports.find(({ outer }) => outer === number);
      if (port === undefined || !(ip.startsWith('127.') || localAddresses.includes(ip))) return;
      const explanation =
        `${port.place}: a driver connected to port ${number} of this machine, which belongs to another program. ` +
        `If ${port.pod} advertises that port, stop your own stack, and write x-splitbrain-advertised: ` +
        `[${number}] in the service.`;
      // Node.js still uses the socket's handle after this event.
      process.nextTick(() => socket.destroy(new Error(explanation)));
    });
  };
  if (ports.length > 0) subscribe('net.client.socket', watch);
  return () => void unsubscribe('net.client.socket', watch);
}

/**
 * A script for the holder, which turns connections to the host's ports into direct ones between pods. By way of the
 * host, they would also escape the faults on links. Undefined if the pod has no name for the host.
 *
 * @param gateway the host's address in the run's network
 * @param hosts the pod's host entries, as `name:address`
 */
export function createRedirectScript(
  ports: readonly HostPort[],
  gateway: string,
  hosts: readonly string[],
): string | undefined {
  const entries = hosts.map((entry) => entry.split(':'));
  const names = entries.flatMap(([name, address]) =>
    address === 'host-gateway' && /^[\w.-]+$/.test(name) ? name : [],
  );
  if (ports.length === 0 || names.length === 0) return undefined;
  const rules = ports.map(({ outer, inner, pod }) => {
    const target = `${entries.findLast(([name]) => name === pod)?.[1]}:${inner}`;
    return `iptables -w 5 -t nat -A OUTPUT -d $host -p tcp --dport ${outer} -j DNAT --to-destination ${target}`;
  });
  const addresses = `${gateway} $(getent -s files ahostsv4 ${names.join(' ')} | cut -d' ' -f1 | sort -u)`;
  return `(${UNTRACK_DETOUR}; for host in ${addresses}; do ${rules.join(' && ')} || exit; done)`;
}
