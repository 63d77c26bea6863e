/** Real sockets for direct.ts. They read without streams, because a response is usually a single packet. */
import { channel } from 'node:diagnostics_channel';
import { connect } from 'node:net';
import { TRACING_CHANNEL } from '../../cluster/links/connection-name.ts';
import { messageOf } from '../../base/errors.ts';
import { startTimer } from '../../base/time.ts';
import { unwatched } from '../sockets.ts';
import { KEEP_ALIVE_MS, type Network } from './direct.ts';

const tracing = channel(TRACING_CHANNEL);
/** All sockets read into this buffer, so each must copy its bytes at once. */
const buffer = Buffer.allocUnsafe(64 * 1024);

export const realNetwork: Network = {
  // Tracing learns only of the requests that `node:http` sends.
  isUsable: () => !tracing.hasSubscribers,
  startTimer,
  connect(address, receive) {
    const callback = (length: number): true => {
      receive(Buffer.from(buffer.subarray(0, length)));
      return true;
    };
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    const socket = unwatched(() => connect({ ...address, ...options, onread: { buffer, callback } }));
    socket.on('connect', () => receive('open'));
    socket.on('end', () => receive('end'));
    socket.on('error', (error) => receive({ error: messageOf(error) }));
    // An idle connection must not keep the process alive. During a request, the request's timer does.
    socket.unref();
    return { send: (bytes) => void unwatched(() => socket.write(bytes)), close: () => void socket.destroy() };
  },
};
