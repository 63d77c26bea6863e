/**
 * Names an HTTP request alike at its sender and at its receiver, without adding a header: by the two ports of its
 * connection, and its number there. Node.js announces the requests of `node:http` and `fetch`, so any client will do.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import { nameAccepted, nameDialled } from '../../cluster/links/connection-name.ts';

interface Message {
  readonly request: ClientRequest;
  readonly socket: Socket;
}

/** Calls `sent` with the name of each request, and with what `findCause` has returned when the request was made. */
export function followSentRequests<Cause>(
  findCause: () => Cause,
  sent: (request: string, cause: Cause) => void,
): () => void {
  const name = numberRequests(nameDialled);
  const causes = new WeakMap<object, Cause>();
  return listen({
    'http.client.request.created': ({ request }) => {
      const cause = findCause();
      request.once('socket', (socket) => whenConnected(socket, () => sent(name(socket), cause)));
    },
    'undici:request:create': ({ request }) => causes.set(request, findCause()),
    'undici:client:sendHeaders': ({ request, socket }) => sent(name(socket), causes.get(request) as Cause),
  });
}

/** Calls `received` just before the server's listener. */
export function followReceivedRequests(received: (request: string) => void): () => void {
  const name = numberRequests(nameAccepted);
  return listen({ 'http.server.request.start': ({ socket }) => received(name(socket)) });
}

/** Runs the function once the socket has its local port, which it lacks while it connects. */
export function whenConnected(socket: Socket, run: () => void): void {
  if (socket.connecting) socket.prependOnceListener('connect', run);
  else run();
}

function numberRequests(nameConnection: (socket: Socket) => string): (socket: Socket) => string {
  const counts = new WeakMap<Socket, number>();
  return (socket) => {
    const count = (counts.get(socket) ?? 0) + 1;
    counts.set(socket, count);
    return `${nameConnection(socket)}#${count}`;
  };
}

function listen(listeners: Record<string, (message: Message) => unknown>): () => void {
  const all = Object.entries(listeners) as [string, (message: unknown) => void][];
  for (const [channel, listener] of all) subscribe(channel, listener);
  return () => {
    for (const [channel, listener] of all) unsubscribe(channel, listener);
  };
}
