/**
 * Chooses ports for nodes. A restarted node must return to its port, so the harness chooses ports, below the system's
 * ephemeral range: while a node is down, an outgoing connection of any program could take an ephemeral port.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { tryReadFile } from '../base/attempt.ts';
import { HarnessError } from '../base/errors.ts';

/** Below the default ephemeral ranges of Linux (32768-60999) and macOS (49152-65535). */
const LOWEST_PORT = 20_000;
const PORT_LIMIT = 32_000;
/** `reservePort` uses the ports from here up to LOWEST_PORT, which `choosePort` never returns. */
const RESERVED_LOWEST = 12_000;
const ATTEMPTS_MAX = 100;
export const LOOPBACK = '127.0.0.1';

export const PORT_RANGE = `${LOWEST_PORT} to ${PORT_LIMIT - 1}`;

/** A random port of the range, for a remote machine on which the harness cannot test whether it is free. */
export function drawPort(): number {
  return randomInt(LOWEST_PORT, PORT_LIMIT);
}

/** A port on which no program of this machine listens now. It is not reserved: the caller must handle a conflict. */
export async function choosePort(): Promise<number> {
  const bound = Math.min(PORT_LIMIT, readEphemeralStart());
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const port = randomInt(LOWEST_PORT, bound);
    if (await isPortFree(port)) return port;
  }
  throw createNoPortError(LOWEST_PORT, bound);
}

export interface ReservedPort {
  readonly port: number;
  release(): void;
}

/**
 * Reserves a free port against all harnesses on this machine, so that a program can start and restart on it.
 * Reserved ports are even. The lock is a listener on the next odd port, so it ends with this process.
 */
export async function reservePort(): Promise<ReservedPort> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const port = 2 * randomInt(RESERVED_LOWEST / 2, LOWEST_PORT / 2);
    const lock = await tryOccupy(port + 1);
    if (lock !== undefined && (await isPortFree(port))) return { port, release: () => void lock.close() };
    lock?.close();
  }
  throw createNoPortError(RESERVED_LOWEST, LOWEST_PORT);
}

export async function isPortFree(port: number): Promise<boolean> {
  return (await tryListen(port, LOOPBACK)) === undefined;
}

/** Listens for a moment. Returns the error if that fails. */
export function tryListen(port: number, host: string): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once('error', resolve);
    server.listen({ port, host, exclusive: true }, () => server.close(resolve));
  });
}

/** Listens on a free port unless one is given; returns the port. Only a proxy inside a container needs another host. */
export async function listenOnLoopback(server: Server, port = 0, host = LOOPBACK): Promise<number> {
  await once(server.listen({ port, host, exclusive: true }), 'listening');
  return (server.address() as AddressInfo).port;
}

function tryOccupy(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  return listenOnLoopback(server, port).then(
    () => server,
    () => undefined,
  );
}

function createNoPortError(lowest: number, bound: number): HarnessError {
  return new HarnessError(
    `No free port on ${LOOPBACK}: ${ATTEMPTS_MAX} ports tried between ${lowest} and ${bound}. Run ss -ltn to ` +
      'see which ports are in use.',
  );
}

function readEphemeralStart(): number {
  const lowest = Number.parseInt(tryReadFile('/proc/sys/net/ipv4/ip_local_port_range'), 10);
  return lowest > LOWEST_PORT ? lowest : PORT_LIMIT;
}
