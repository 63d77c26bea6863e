/**
 * The preload script's own servers and connections. Mocks, tracers and this script itself all patch `node:http` and
 * `node:net`, and none of them may see this traffic, so Node's functions are saved before any patch. The sockets and
 * servers are unreferenced, so they never keep the tests' process alive.
 */
import http, { type RequestListener, Server } from 'node:http';
import { type AddressInfo, Socket, type TcpSocketConnectOpts } from 'node:net';
import { wrapMethod } from '../../../../base/wrap-method.ts';

export const unpatchedRequest = http.request;
const unpatchedConnect = Reflect.get(Socket.prototype, 'connect') as (
  options: TcpSocketConnectOpts,
) => Socket;

/** The host defaults to loopback. */
export function connectUnpatched(options: TcpSocketConnectOpts): Socket {
  return unpatchedConnect.call(new Socket(), { host: '127.0.0.1', ...options }).unref();
}

export const connectToPrivateServer = (server: Server): Socket =>
  connectUnpatched({ port: (server.address() as AddressInfo).port });

/** Starts an HTTP server at a free port on loopback. Wait for its `listening` event before connecting. */
export function startPrivateServer(listener: RequestListener): Server {
  const server = new Server();
  // Hooks see requests by patching `Server.prototype.emit`. This `emit` on the instance bypasses those patches.
  wrapMethod(server, 'emit', (_, [event, ...args], emit) => {
    if (event !== 'request') return emit();
    listener(...(args as Parameters<RequestListener>));
    return true;
  });
  return server
    .on('connection', (socket) => socket.unref())
    .listen(0, '127.0.0.1')
    .unref();
}
