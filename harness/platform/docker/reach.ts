/**
 * Finds out how this machine reaches the ports that the engine publishes. Where engine and harness share a network,
 * that is 127.0.0.1. For an engine on another machine, in a virtual machine, or beside the harness's own container, a
 * test container responds on a published port, and the harness tries to reach it. That takes under a second per run.
 */
import { randomUUID } from 'node:crypto';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { sleep } from '../../base/time.ts';
import { choosePort, drawPort, PORT_RANGE } from '../../cluster/ports.ts';
import { Container } from './container.ts';
import { EngineError, type DockerEngine } from './engine.ts';
import { CLIENT_PORT } from './layout.ts';
import { type Machine, inspectMachine } from './machine.ts';
import { isOwnAddress, type RunNetwork } from './network.ts';

export interface PublishedPorts {
  /** Address of the engine's machine on which the ports listen. */
  readonly boundTo: string;
  /** Name or address of that machine as the harness reaches it, in the form for URLs. */
  readonly reachedAt: string;
  /** Chooses a port that is probably free. */
  readonly pickPort: () => Promise<number>;
}

/** Ports of an engine on this machine. Other machines cannot reach them. */
export const LOCAL: PublishedPorts = { boundTo: '127.0.0.1', reachedAt: '127.0.0.1', pickPort: choosePort };

/** Ports of another machine. A conflict shows only when the engine publishes the port. */
function portsAt(boundTo: string, reachedAt: string): PublishedPorts {
  return { boundTo, reachedAt, pickPort: () => Promise.resolve(drawPort()) };
}

/** Whether the engine failed to publish a port because it is taken. The message differs by version and platform. */
export function isPortConflict(error: unknown): error is EngineError {
  const words =
    /port is already allocated|address already in use|ports are not available|proxy already running/i;
  return error instanceof EngineError && words.test(error.message);
}

/**
 * The port of the host that a conflict names. It comes first, also where Docker 28 adds the container's port:
 * `0.0.0.0:20001:10.213.0.11:9092/tcp`.
 */
export function findConflictingPort(error: unknown): number | undefined {
  if (!isPortConflict(error)) return undefined;
  const port = /(?:[\d\] ]:|:::|bind port )(\d+)\b/.exec(error.reason)?.[1];
  return port === undefined ? undefined : Number(port);
}

/** Time for a container to start listening on a busy machine. */
const RESPONSE_TIMEOUT_MS = 10_000;
const POLL_MS = 50;
const PORT_ATTEMPTS = 5;

/**
 * Calls `start` with `count` ports for a container to publish, and again with other ports after a port conflict.
 * `start` must remove its container before it rejects with such a conflict.
 */
export async function onFreePorts<T>(
  subject: string,
  published: PublishedPorts,
  count: number,
  start: (ports: readonly number[]) => Promise<T>,
): Promise<T> {
  const tried: number[] = [];
  for (let attempt = 0; attempt < PORT_ATTEMPTS; attempt++) {
    const ports = await Promise.all(Array.from({ length: count }, () => published.pickPort()));
    tried.push(...ports);
    try {
      return await start(ports);
    } catch (error) {
      if (!isPortConflict(error)) throw error;
    }
  }
  throw new HarnessError(
    `${subject}: ports ${tried.join(', ')} of ${published.boundTo} were all in use when Docker tried to publish ` +
      'them; find the process that uses them (ss -ltnp)',
  );
}

export interface ReachOptions {
  readonly engine: DockerEngine;
  readonly image: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly progress: (line: string) => void;
  readonly signal: AbortSignal;
}

export class PortsUnreachable extends HarnessError {
  /** The error for each address that was tried. */
  readonly reason: string;

  constructor(message: string, reason: string) {
    super(message);
    this.reason = reason;
  }
}

/** A suite of runs searches only once. */
const portsByEngine = new Map<string, PublishedPorts>();

/** Finds the address on which to publish ports. Rejects with PortsUnreachable, which lists the attempts. */
export async function findPublishedPorts(
  network: RunNetwork,
  options: ReachOptions,
): Promise<PublishedPorts> {
  // The gateway of the run's network is an address of the engine's machine.
  if (await isOwnAddress(network.gateway)) return LOCAL;
  const { engine, progress, signal } = options;
  const cached = portsByEngine.get(engine.address);
  if (cached !== undefined) return cached;
  progress(`checking whether ports that ${engine.address} publishes can be reached from here`);
  const tried: string[] = [];
  for (const ports of listCandidates(engine, await inspectMachine(engine.address))) {
    const obstacle = await checkPublishedPort(ports, network, options);
    if (obstacle === undefined) {
      portsByEngine.set(engine.address, ports);
      return ports;
    }
    if (signal.aborted)
      throw new HarnessError(
        'Interrupted while checking whether the ports that Docker publishes are reachable.',
      );
    tried.push(obstacle);
  }
  throw new PortsUnreachable(
    `The Docker engine at ${engine.address} works, but ports that it publishes cannot be reached from here:\n` +
      tried.map((obstacle) => `  - ${obstacle}\n`).join('') +
      'If the container did not start, fix that error first. ' +
      `Open TCP ports ${PORT_RANGE} on the Docker host to this machine, set the Docker host's address in ` +
      'TESTCONTAINERS_HOST_OVERRIDE, or use --runtime process.',
    tried.join('; '),
  );
}

/** Whether the engine publishes its ports on another machine, as far as that shows without a trial. */
export function publishesElsewhere(engine: DockerEngine, machine: Machine): boolean {
  if (machine.lacksDocker) return false;
  const [{ reachedAt }, fallback] = listCandidates(engine, machine) as [PublishedPorts, PublishedPorts?];
  // A container may have an engine of its own, whose bridge is then one of its devices.
  return reachedAt !== LOCAL.reachedAt && !(fallback === LOCAL && machine.hasBridge);
}

/** Addresses at which published ports may be reached, the likeliest first. */
function listCandidates(
  { host }: DockerEngine,
  { hostOverride, gateway, isContainer }: Machine,
): PublishedPorts[] {
  if (hostOverride !== undefined) return [portsAt('0.0.0.0', hostOverride)];
  if (host !== undefined && !/^(?:localhost|127\..*|\[?::1\]?)$/.test(host))
    return [portsAt('0.0.0.0', host)];
  // Docker Desktop forwards ports of its virtual machine to 127.0.0.1. A CI job in a container that was given the
  // engine's socket reaches the engine's machine at its default gateway.
  if (gateway === undefined) return [LOCAL];
  const atGateway = portsAt(gateway, gateway);
  return isContainer ? [atGateway, LOCAL] : [LOCAL, atGateway];
}

/** Publishes a test port as `ports` says. Returns why it cannot be reached, or undefined if it can. */
export function checkPublishedPort(
  ports: PublishedPorts,
  network: RunNetwork,
  { engine, image, labels, signal }: ReachOptions,
): Promise<string | undefined> {
  const token = randomUUID();
  const program = `require('http').createServer((_, reply) => reply.end('${token}')).listen(${CLIENT_PORT})`;
  return onFreePorts('The port check', ports, 1, async ([port]) => {
    const container = await Container.make(engine, 'a container for the port check', {
      Image: image,
      Cmd: ['node', '-e', program],
      Labels: { ...labels },
      ExposedPorts: { [`${CLIENT_PORT}/tcp`]: {} },
      HostConfig: {
        NetworkMode: network.name,
        PortBindings: { [`${CLIENT_PORT}/tcp`]: [{ HostIp: ports.boundTo, HostPort: String(port) }] },
      },
    });
    try {
      await container.start();
      return await pollForToken(`http://${ports.reachedAt}:${port}`, token, signal);
    } finally {
      await container.remove();
    }
  }).catch((error: unknown) => {
    const isForeign = /cannot assign requested address/.test(messageOf(error));
    return isForeign ? `${ports.boundTo} is not an address of the Docker host` : messageOf(error);
  });
}

/** Returns undefined once the URL responds with `token`, or the last error on a timeout. */
async function pollForToken(url: string, token: string, signal: AbortSignal): Promise<string | undefined> {
  const timeout = AbortSignal.any([signal, AbortSignal.timeout(RESPONSE_TIMEOUT_MS)]);
  let obstacle = 'no response';
  for (;;) {
    try {
      const response = await fetch(url, { signal: timeout });
      if ((await response.text()) === token) return undefined;
      obstacle = 'a different program responded';
    } catch (error) {
      if (timeout.aborted) return `${obstacle} at ${url} in ${RESPONSE_TIMEOUT_MS / 1000} s`;
      // oxlint-disable-next-line no-useless-assignment -- the next round reads it if the time is up
      obstacle = messageOf((error as Error).cause ?? error);
    }
    await sleep(POLL_MS, timeout);
  }
}
