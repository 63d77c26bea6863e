/** The effect of a link proxy on the messages of two real peer networks, on loopback. */
import assert from 'node:assert/strict';
import { LinkProxy } from '../../../../../harness/cluster/links/link-proxy.ts';
import { portsOfTests } from '../../test-ports.ts';
import { createLog } from '../../../../../harness/node/log.ts';
import { startNetwork, type PeerNetwork } from '../../../../../harness/node/network/network.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { FakeClock } from '../../../../support/clock.ts';

const HOST = '127.0.0.1';
const MESSAGES = 400;
const log = createLog('test', { wall: () => 0, monotonic: () => 0 }, () => undefined);

describe('messages through a link proxy', () => {
  const freePort = portsOfTests();
  let clock: FakeClock;
  let proxy: LinkProxy;
  let a: PeerNetwork;
  let b: PeerNetwork;
  let received: number[];

  beforeEach(async () => {
    const ports = { a: await freePort(), b: await freePort() };
    clock = new FakeClock();
    proxy = new LinkProxy(() => ({ host: HOST, port: ports.b }), createRandom('messages'));
    const viaProxy = `${HOST}:${await proxy.listen()}`;
    b = await startNetwork(
      { id: 'b', peers: { a: `${HOST}:${ports.a}` }, host: HOST, peerPort: ports.b },
      log,
    );
    a = await startNetwork({ id: 'a', peers: { b: viaProxy }, host: HOST, peerPort: ports.a }, log);
    received = [];
    b.receive((_from, message) => received.push(message as number));
    await until(() => a.connections()['b']?.out.open === true);
  });

  afterEach(async () => {
    await Promise.all([a.close(), b.close()]);
    proxy.close();
  });

  const until = (condition: () => boolean): Promise<void> => clock.advanceUntil(condition);

  /** Sends `count` numbers in bursts, and one more when the link is undisturbed again. */
  async function send(count = MESSAGES): Promise<void> {
    for (let number = 0; number < count; number++) {
      a.send('b', number);
      if (number % 20 === 0) await clock.advance(1);
    }
  }

  /** Waits until all messages under way have arrived. The last message on an undisturbed link may overtake them. */
  async function settle(): Promise<void> {
    proxy.shape({});
    await clock.advance(60);
    a.send('b', -1);
    await until(() => received.includes(-1));
  }

  const ended = (): unknown => a.connections()['b']?.out.ended;
  const NEVER = { unresolved: 0, unreachable: 0, silent: 0, broken: 0, closed: 0 };

  it('should arrive once and in order on an undisturbed link', async () => {
    await send();
    await settle();
    assert.deepEqual(received, [...Array(MESSAGES).keys(), -1]);
  });

  it('should be lost in part, while the sender takes them for read', async () => {
    proxy.shape({ loss: 0.5 });
    await send();
    await clock.advance(700);
    await settle();
    assert.ok(received.length > 0.35 * MESSAGES && received.length < 0.65 * MESSAGES, `${received.length}`);
    assert.deepEqual(ended(), NEVER, 'longer than the sender waits for an acknowledgement');
  });

  it('should all be lost without a sign to the sender', async () => {
    proxy.shape({ loss: 1 });
    await send();
    await clock.advance(700);
    await settle();
    assert.deepEqual([received, ended()], [[-1], NEVER]);
  });

  it('should arrive twice in part', async () => {
    proxy.shape({ duplicate: 0.5 });
    await send();
    await settle();
    assert.equal(new Set(received).size, MESSAGES + 1);
    assert.ok(received.length > 1.35 * MESSAGES && received.length < 1.65 * MESSAGES, `${received.length}`);
    assert.deepEqual(ended(), NEVER);
  });

  it('should overtake each other without losses', async () => {
    proxy.shape({ reorder: { share: 0.5, byMs: 40 } });
    await send();
    await settle();
    const overtaken = received.filter((number, index) => number < Math.max(...received.slice(0, index)));
    assert.deepEqual(
      received.toSorted((one, other) => one - other),
      [-1, ...Array(MESSAGES).keys()],
    );
    assert.ok(overtaken.length > 0.35 * MESSAGES, `${overtaken.length}`);
  });

  it('should be recognised as damaged by the receiver, which breaks the connection', async () => {
    proxy.shape({ corrupt: 1 });
    a.send('b', 7);
    await until(() => b.connections()['a']?.in.damaged === 1);
    assert.deepEqual(received, []);
    proxy.shape({});
    await until(() => a.connections()['b']?.out.opened === 2);
    a.send('b', 8);
    await until(() => received.length === 1);
    assert.deepEqual(received, [8]);
  });

  it('should be disturbed from one message to the next, even within one read of the socket', async () => {
    const large = 'x'.repeat(300_000);
    const arrived: unknown[] = [];
    b.receive((_from, message) => arrived.push(typeof message === 'string' ? message.length : message));
    for (let round = 0; round < 5; round++) {
      a.send('b', large);
      await new Promise((resolve) => setImmediate(resolve));
      proxy.shape(round % 2 === 0 ? { loss: 1e-9, delayMs: 1 } : {});
    }
    a.send('b', 'end');
    await until(() => arrived.length === 6);
    assert.deepEqual(arrived, [...Array<number>(5).fill(large.length), 3]);
    assert.deepEqual(ended(), NEVER);
  });

  it('should be lost after the receiver has forgotten the connection, until the sender times out', async () => {
    proxy.forget();
    await until(() => b.connections()['a']?.in.open === 0);
    a.send('b', 1);
    await clock.advance(200);
    assert.deepEqual([received, a.connections()['b']?.out.open, ended()], [[], true, NEVER]);
    await until(() => a.connections()['b']?.out.opened === 2);
    assert.deepEqual(ended(), { ...NEVER, silent: 1 });
    a.send('b', 2);
    await until(() => received.length === 1);
    assert.deepEqual(received, [2]);
  });

  it('should delay the end of a connection, and report it at once when the fault ends', async () => {
    const openAtB = (): number | undefined => b.connections()['a']?.in.open;
    assert.equal(a.hangUp('b'), true);
    await until(() => a.connections()['b']?.out.opened === 2 && openAtB() === 1);
    proxy.shape({ closeMs: 60_000 });
    assert.equal(a.hangUp('b'), true);
    await until(() => a.connections()['b']?.out.opened === 3);
    await clock.advance(50);
    assert.equal(openAtB(), 2);
    proxy.shape({});
    await until(() => openAtB() === 1);
    assert.deepEqual(ended(), { ...NEVER, closed: 2 });
  });
});
