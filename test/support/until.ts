/**
 * Waits for conditions in real time, also while a test has replaced the clock. The deadline is long, because only a
 * failing test reaches it.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/** How long a test waits for any one event. It is less than mocha's timeout, so that the failure names the event. */
export const DEADLINE_MS = 5 * 60_000;
const POLL_MS = 5;
/** Several times the hops of a message through a proxy and of its response. */
const ROUND_TRIPS = 10;

const { setTimeout: setRealTimeout } = globalThis;

export async function until(condition: () => unknown): Promise<void> {
  const deadline = process.uptime() + DEADLINE_MS / 1000;
  while (!(await condition())) {
    assert.ok(process.uptime() < deadline, `waited in vain for ${String(condition)}`);
    await new Promise((resolve) => setRealTimeout(resolve, POLL_MS));
  }
}

/**
 * Waits until bytes between sockets of this process would have arrived, before a test asserts that they have not. It
 * counts round trips on another connection, which a busy machine slows down just as much.
 */
export async function drainLoopback(): Promise<void> {
  await using server = createServer((peer) => peer.on('error', () => undefined).pipe(peer)).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  for (let trip = 0; trip < ROUND_TRIPS; trip++) {
    socket.write('.');
    await once(socket, 'data');
  }
  // After an orderly close, the kernel would hold the ports for a minute.
  socket.resetAndDestroy();
}
