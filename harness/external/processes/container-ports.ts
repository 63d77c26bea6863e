/**
 * Whether the program in a container listens. A connection does not show that: Docker's proxy accepts each one, and
 * closes it if the program does not listen. So this file reads the container's table of sockets. If the image has no
 * `cat`, it checks instead whether a connection stays open.
 */
import { connect } from 'node:net';
import { LOOPBACK } from '../../cluster/ports.ts';
import { type DockerEngine, EngineError } from '../../platform/docker/engine.ts';
import { execIn } from '../../platform/docker/exec.ts';
import { LISTENING, LOOPBACK_IN_PROC, parsePort } from '../../platform/process/socket-table.ts';

/** Time for Docker's proxy to close a connection that leads nowhere. */
const CLOSE_MS = 500;

/** How the container listens on the port. Undefined if it cannot tell, as when it is paused. */
export async function findListener(
  engine: DockerEngine,
  container: string,
  port: number,
): Promise<'none' | 'loopback' | 'reachable' | undefined> {
  // Without IPv6, the command fails after the first table.
  const { output } = await execIn(engine, container, ['cat', '/proc/net/tcp', '/proc/net/tcp6']).catch(
    (error: unknown) => {
      if (!(error instanceof EngineError) || error.status === undefined) throw error;
      return { output: '' };
    },
  );
  if (!output.includes('local_address')) return undefined;
  const addresses = output.split('\n').flatMap((line) => {
    const [, local, , state] = line.trim().split(/ +/, 4);
    return state === LISTENING && parsePort(local) === port ? local : [];
  });
  if (addresses.length === 0) return 'none';
  return addresses.every((address) => LOOPBACK_IN_PROC.test(address)) ? 'loopback' : 'reachable';
}

/** Whether a connection to this port of loopback gets a greeting, or stays open. */
export function staysConnected(port: number): Promise<boolean> {
  const socket = connect({ host: LOOPBACK, port, timeout: CLOSE_MS });
  return new Promise<boolean>((resolve) => {
    socket.on('error', () => undefined).once('close', () => resolve(false));
    socket.once('data', () => resolve(true));
    // If this process was busy, the end of the connection may be waiting to be read.
    socket.once('timeout', () => setImmediate(() => resolve(socket.readyState === 'open')));
  }).finally(() => socket.destroy());
}
