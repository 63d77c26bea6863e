/**
 * The session of a build with BuildKit: a connection on which the engine calls us by gRPC. Before it pulls a base image
 * or the frontend of `# syntax=`, it asks there for a login, and fails if the session is gone.
 *
 * dockerode's own session does not answer health checks, so engines close it after 1 to 10 s.
 */
import { randomUUID } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import type Docker from 'dockerode';

/** An empty response to these calls means "alive", and "no login". */
const IMPLEMENTED_CALLS = ['/grpc.health.v1.Health/Check', '/moby.filesync.v1.Auth/Credentials'];
/** A gRPC frame with a message of no bytes. */
const EMPTY_MESSAGE = Buffer.alloc(5);
const GRPC_STATUS = { ok: '0', unimplemented: '12' };

interface Session {
  readonly id: string;
  close(): void;
}

export async function openSession(docker: Docker, abortSignal: AbortSignal): Promise<Session> {
  const id = randomUUID();
  const socket = (await promisify(docker.modem.dial.bind(docker.modem))({
    method: 'POST',
    path: '/session',
    hijack: true,
    headers: { Upgrade: 'h2c', 'X-Docker-Expose-Session-Uuid': id },
    statusCodes: {},
    abortSignal,
  })) as Duplex;
  // Loaded late, because few commands build an image.
  const { performServerHandshake } = process.getBuiltinModule('node:http2');
  // If the connection breaks, the build reports it.
  const session = performServerHandshake(socket).on('error', () => undefined);
  session.on('stream', (call, { ':path': path = '' }) => {
    const isImplemented = IMPLEMENTED_CALLS.includes(path);
    call.on('error', () => undefined).resume();
    call.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    call.once('wantTrailers', () =>
      call.sendTrailers({ 'grpc-status': isImplemented ? GRPC_STATUS.ok : GRPC_STATUS.unimplemented }),
    );
    call.end(isImplemented ? EMPTY_MESSAGE : undefined);
  });
  // Node.js reads the first bytes in the next tick, and throws if the session is gone by then.
  await setImmediate();
  return { id, close: () => session.destroy() };
}
