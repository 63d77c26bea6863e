/**
 * A channel over which the harness and a process of the user's tests call each other's functions (protocol.ts). Each
 * message is one line of JSON. The socket keeps a process alive only while it awaits a reply, so the tests exit as
 * usual.
 */
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../../base/attempt.ts';

type Functions<Calls> = Record<keyof Calls, (...args: never[]) => unknown>;

/** Calls a function at the other end of a channel, as in `call('serve', 1)`. Rejects if the channel closes first. */
export type RemoteCaller<Calls extends Functions<Calls>> = <Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
) => Promise<Awaited<ReturnType<Calls[Name]>>>;

interface Call {
  readonly id: number;
  readonly name: string;
  readonly args: unknown[];
}

/** The reply to the call with the same id. It has an `error` if the function has thrown. */
interface Reply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

/** @param localCalls the functions that the other end may call. They are looked up at each call. */
export function openChannel<RemoteCalls extends Functions<RemoteCalls>>(
  socket: Socket,
  localCalls: object,
): RemoteCaller<RemoteCalls> {
  const pendingCalls = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  let lastId = 0;

  function send(message: Call | Reply): void {
    if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
  }

  async function handleCall({ id, name, args }: Call): Promise<void> {
    try {
      const method = Reflect.get(localCalls, name) as (...args: unknown[]) => unknown;
      send({ id, result: await method.apply(localCalls, args) });
    } catch (error) {
      send({ id, error: String(error) });
    }
  }

  function handleReply({ id, result, error }: Reply): void {
    if (error === undefined) pendingCalls.get(id)?.resolve(result);
    else pendingCalls.get(id)?.reject(new Error(error));
    pendingCalls.delete(id);
    if (pendingCalls.size === 0) socket.unref();
  }

  function rejectPendingCalls(): void {
    for (const call of pendingCalls.values()) call.reject(new Error('its process has exited'));
    pendingCalls.clear();
  }

  socket.setNoDelay().on('close', rejectPendingCalls);
  const lines = createInterface(socket);
  lines.on('line', (line) => {
    // A line that is not JSON becomes an empty object, which is a reply to no call, and so is ignored.
    const message = Object(tryParseJson(line)) as Call | Reply;
    if ('name' in message) void handleCall(message);
    else handleReply(message);
  });
  // An error needs no handling, because the `close` event that follows it rejects the pending calls.
  for (const emitter of [socket, lines]) emitter.on('error', () => undefined);

  return (name, ...args) =>
    new Promise((resolve, reject) => {
      const id = ++lastId;
      pendingCalls.set(id, { resolve, reject });
      send({ id, name: String(name), args });
      if (socket.destroyed) rejectPendingCalls();
      else socket.ref();
    });
}
