/**
 * Connects dockerode and testcontainers to an endpoint. Left alone, both would read DOCKER_HOST by rules of their own,
 * and would ignore Docker's contexts.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { Agent } from 'node:http';
import { createRequire } from 'node:module';
import { type Socket, connect, createServer, isIP } from 'node:net';
import { join } from 'node:path';
import type Docker from 'dockerode';
import { UsageError } from '../../base/errors.ts';
import { ensureHome } from '../../base/home.ts';
import { DEFAULT_SOCKET, type Endpoint, parseSocketPath } from './address.ts';
import { connectOverSsh, parseHost, parseRemoteSocket } from './ssh.ts';

/** A login takes long, so all clients of an engine share their connections. */
const sshAgents = new Map<string, Agent>();
/** testcontainers keeps its first address for the life of the process. */
const relays = new Map<string, Promise<string>>();

/** `timeoutMs` closes the socket of a request that the caller has abandoned. */
export function createClient(endpoint: Endpoint, timeoutMs: number): Docker {
  // dockerode and testcontainers look for settings in the home directory, and throw for a user without one.
  ensureHome();
  // Loaded only here: the library has two hundred modules, and most commands never ask an engine.
  const Client = createRequire(import.meta.url)('dockerode') as typeof Docker;
  const options = { ...createOptions(endpoint), timeout: timeoutMs };
  // The constructor would mix in DOCKER_HOST, and throw unless DOCKER_CERT_PATH has all three files.
  const { DOCKER_HOST } = process.env;
  delete process.env.DOCKER_HOST;
  try {
    return new Client(options);
  } finally {
    if (DOCKER_HOST !== undefined) process.env.DOCKER_HOST = DOCKER_HOST;
  }
}

function createOptions({ address, tls }: Endpoint): Docker.DockerOptions & { agent?: Agent } {
  const socketPath = parseSocketPath(address);
  if (socketPath !== undefined) return { socketPath };
  if (address.startsWith('ssh:'))
    return { host: 'docker', agent: sshAgents.getOrInsertComputed(address, () => createSshAgent(address)) };
  const url = new URL(address);
  const place = { host: parseHost(url), port: url.port };
  if (tls === undefined) return place;
  return { ...place, protocol: 'https', agent: new (process.getBuiltinModule('node:https').Agent)(tls) };
}

function createSshAgent(address: string): Agent {
  const agent = new (process.getBuiltinModule('node:http').Agent)({ keepAlive: true });
  return Object.assign(agent, {
    createConnection(_: unknown, done: (error: unknown, socket?: Socket) => void): void {
      connectOverSsh(address).then((socket) => done(null, socket), done);
    },
  });
}

/**
 * The variables with which any version of testcontainers uses this endpoint. It lacks SSH and most forms of TLS, and
 * would silently go on to the next engine that it finds. So it gets a local socket that leads to the endpoint.
 */
export async function prepareTestcontainers(endpoint: Endpoint): Promise<Record<string, string>> {
  const { address } = endpoint;
  const socketPath = parseSocketPath(address);
  // testcontainers does not decode the path of a URL, so a path with a space needs the relay too.
  const isDirect = socketPath !== undefined && URL.parse(address)?.pathname === socketPath;
  const DOCKER_HOST = isDirect
    ? address
    : await relays.getOrInsertComputed(address, () => openRelay(endpoint));
  const isLinux = process.platform === 'linux';
  if (isDirect && isLinux) return { DOCKER_HOST };
  // Ryuk mounts the socket by its path on the engine's machine, which outside Linux is a virtual machine.
  const remoteSocket = address.startsWith('ssh:') ? parseRemoteSocket(new URL(address)) : undefined;
  const mounted = remoteSocket ?? (isLinux ? socketPath : undefined) ?? DEFAULT_SOCKET;
  const { TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE = mounted } = process.env;
  return { DOCKER_HOST, TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE };
}

/** Returns the address of the relay. Its directory is private, because the socket gives access to the engine. */
async function openRelay(endpoint: Endpoint): Promise<string> {
  if (/^tcp:\/\/[^/]+\/./.test(endpoint.address))
    throw new UsageError(
      `testcontainers cannot use Docker at ${endpoint.address}; use an address without a path`,
    );
  // The user's temporary folder may have a space in its path, which testcontainers cannot read from a URL.
  const directory = mkdtempSync('/tmp/splitbrain-relay-');
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const close = (): void => void client.destroy();
    client.on('error', close).unref();
    openSocket(endpoint).then((engine) => {
      if (client.destroyed) engine.destroy();
      client.on('close', () => engine.destroy());
      client.pipe(engine.on('error', close).unref()).pipe(client);
    }, close);
  });
  const path = join(directory, 'docker.sock');
  await once(server.listen(path).unref(), 'listening');
  return `unix://${path}`;
}

async function openSocket({ address, tls }: Endpoint): Promise<Socket> {
  if (address.startsWith('ssh:')) return connectOverSsh(address);
  const socketPath = parseSocketPath(address);
  if (socketPath !== undefined) return connect(socketPath);
  const url = new URL(address);
  const host = parseHost(url);
  if (tls === undefined) return connect(Number(url.port || 80), host);
  const servername = isIP(host) === 0 ? host : '';
  return process
    .getBuiltinModule('node:tls')
    .connect({ ...tls, host, servername, port: Number(url.port || 443) });
}
