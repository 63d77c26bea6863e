/** This script's own servers and connections. The tests' mocks and tracing libraries must not see them. */
import http, { type RequestListener, Server } from 'node:http';
import { type AddressInfo, Socket, type TcpSocketConnectOpts } from 'node:net';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';

export const { request } = http;
const connect = Reflect.get(Socket.prototype, 'connect') as (options: TcpSocketConnectOpts) => Socket;

export function connectPlainly(options: TcpSocketConnectOpts): Socket {
  return connect.call(new Socket(), { host: '127.0.0.1', ...options }).unref();
}

export const connectTo = (server: Server): Socket =>
  connectPlainly({ port: (server.address() as AddressInfo).port });

/** It begins to listen at once. */
export function createOwnServer(listener: RequestListener): Server {
  const server = new Server();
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
