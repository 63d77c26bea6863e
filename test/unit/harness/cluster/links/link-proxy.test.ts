/** One link proxy between two plain sockets on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { LinkProxy } from '../../../../../harness/cluster/links/link-proxy.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { FakeClock } from '../../../../support/clock.ts';
import { until } from '../../../../support/until.ts';

/** Milliseconds for which no bytes may arrive and no connection may end. */
const SETTLE_MS = 60_000;

/** A socket with the text that has arrived on it. */
interface Watched {
  readonly socket: Socket;
  readonly text: () => string;
  readonly ended: () => boolean;
}

describe('link proxy', () => {
  let clock: FakeClock;
  let proxy: LinkProxy;
  let receiver: Server;
  let accepted: Socket[];
  let address: { host: string; port: number };
  const dialled: Socket[] = [];

  /** Connects through the proxy, and collects what arrives as text. */
  function dial(): Watched {
    const socket = connect(address);
    dialled.push(socket);
    return watch(socket);
  }

  function watch(socket: Socket): Watched {
    let text = '';
    let ended = false;
    socket.on('data', (chunk) => (text += chunk.toString()));
    socket.on('error', () => undefined);
    socket.on('close', () => (ended = true));
    return { socket, text: () => text, ended: () => ended };
  }

  /** Waits until `read` returns the expected value. */
  async function becomes<T>(read: () => T, expected: T): Promise<void> {
    // The assertion says more about a failure than the end of the wait does.
    await until(() => isDeepStrictEqual(read(), expected)).catch(() => undefined);
    assert.deepEqual(read(), expected);
  }

  async function pair(): Promise<
    { sender: ReturnType<typeof dial>; socket: Socket } & ReturnType<typeof watch>
  > {
    const sender = dial();
    await once(receiver, 'connection');
    const socket = accepted.at(-1) as Socket;
    return { sender, ...watch(socket) };
  }

  beforeEach(async () => {
    clock = new FakeClock();
    accepted = [];
    receiver = createServer((socket) => accepted.push(socket));
    receiver.listen(0, '127.0.0.1');
    await once(receiver, 'listening');
    const port = (receiver.address() as AddressInfo).port;
    proxy = new LinkProxy(() => ({ host: '127.0.0.1', port }), createRandom('link'));
    address = { host: '127.0.0.1', port: await proxy.listen() };
  });

  afterEach(async () => {
    for (const socket of dialled.splice(0)) socket.destroy();
    proxy.close();
    receiver.close();
  });

  it('should forward bytes in both directions, and the end of the stream', async () => {
    const { sender, socket, text, ended } = await pair();
    sender.socket.write('forth');
    socket.write('back');
    await becomes(() => [text(), sender.text()], ['forth', 'back']);
    sender.socket.end('last');
    await becomes(() => [text(), ended()], ['forthlast', true]);
  });

  it('should be silent while cut, and continue at the same byte when healed', async () => {
    const { sender, text, ended } = await pair();
    proxy.cut();
    sender.socket.write('held');
    await clock.advance(SETTLE_MS);
    assert.deepEqual([text(), ended(), sender.ended()], ['', false, false]);
    proxy.heal();
    await becomes(() => [text(), sender.ended()], ['held', false]);
  });

  it('should leave new connections on a cut link without an answer, and reset them when it heals', async () => {
    proxy.cut();
    const sender = dial();
    sender.socket.write('anybody?');
    await clock.advance(SETTLE_MS);
    assert.deepEqual([accepted.length, sender.ended()], [0, false]);
    proxy.heal();
    await becomes(() => [accepted.length, sender.ended()], [0, true]);
    await pair();
  });

  it('should hide from each end that the other is gone while the link is cut', async () => {
    for (const end of ['resetAndDestroy', 'destroy'] as const) {
      const { sender, ended } = await pair();
      proxy.cut();
      sender.socket[end]();
      await clock.advance(SETTLE_MS);
      assert.equal(ended(), false);
      proxy.heal();
      await becomes(ended, true);
      const second = await pair();
      proxy.cut();
      second.socket[end]();
      await clock.advance(SETTLE_MS);
      assert.equal(second.sender.ended(), false);
      proxy.heal();
      await becomes(second.sender.ended, true);
    }
  });

  it('should reset open connections at both ends, and accept new ones', async () => {
    const { sender, socket, ended } = await pair();
    const error = once(socket, 'error');
    proxy.reset();
    await becomes(() => [ended(), sender.ended()], [true, true]);
    assert.match(String((await error)[0]), /ECONNRESET/);
    await pair();
  });

  it('should reset the sender if no program listens', async () => {
    receiver.close();
    const sender = dial();
    await becomes(sender.ended, true);
    assert.equal(accepted.length, 0);
  });

  it('should delay only one direction, and keep the order despite jitter', async () => {
    const { sender, socket, text } = await pair();
    proxy.shape({ delayMs: 1000, jitterMs: 40 });
    for (const letter of 'abcdefgh') {
      sender.socket.write(letter);
      await clock.advance(2);
    }
    socket.write('back');
    await becomes(sender.text, 'back');
    await clock.advance(999 - clock.elapsedMs);
    assert.equal(text(), '');
    await clock.advance(100);
    await becomes(text, 'abcdefgh');
    proxy.shape({});
    sender.socket.write('!');
    await becomes(text, 'abcdefgh!');
  });

  it('should limit the rate', async () => {
    const { sender, text } = await pair();
    proxy.shape({ rate: 100_000 });
    sender.socket.write('x'.repeat(45_000));
    // A burst of 5,000 bytes is free; the other 40,000 take 400 ms.
    await clock.advance(380);
    assert.ok(text().length < 45_000);
    await clock.advance(40);
    await becomes(() => text().length, 45_000);
  });
});
