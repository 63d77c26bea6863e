/**
 * Messages between nodes over real TCP connections on loopback.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { portsOfTests } from '../../test-ports.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import {
  decodeFrame,
  encodeFrame,
  FRAME,
  splitFrames,
  FrameSplitter,
} from '../../../../../harness/node/network/frames.ts';
import { createLog } from '../../../../../harness/node/log.ts';
import { startNetwork, type PeerNetwork } from '../../../../../harness/node/network/network.ts';
import { QUEUE_MAX } from '../../../../../harness/node/network/peer-link.ts';
import { FakeClock } from '../../../../support/clock.ts';
import { until } from '../../../../support/until.ts';

describe('peer network', () => {
  const freePort = portsOfTests();
  const open: PeerNetwork[] = [];
  let clock: FakeClock;
  let events: string[] = [];
  let ports = { a: 0, b: 0 };

  const log = createLog('test', { wall: () => 0, monotonic: () => 0 }, (line) => {
    const { event, end } = JSON.parse(line) as { event: string; end?: string };
    events.push(end === undefined ? event : `${event}:${end}`);
  });

  async function start(id: 'a' | 'b'): Promise<PeerNetwork> {
    const other = id === 'a' ? 'b' : 'a';
    const peers = { [other]: `127.0.0.1:${ports[other]}` };
    const network = await startNetwork({ id, peers, host: '127.0.0.1', peerPort: ports[id] }, log);
    open.push(network);
    return network;
  }

  /** Collects messages, and waits until this many have arrived. */
  function inbox(network: PeerNetwork): { messages: Json[]; wait(count: number): Promise<void> } {
    const messages: Json[] = [];
    network.receive((_from, message) => void messages.push(message));
    const wait = (count: number): Promise<void> => clock.advanceUntil(() => messages.length >= count);
    return { messages, wait };
  }

  beforeEach(async () => {
    events = [];
    ports = { a: await freePort(), b: await freePort() };
    clock = new FakeClock();
  });

  afterEach(async () => {
    await Promise.all(open.splice(0).map((network) => network.close()));
  });

  it('should carry messages both ways, in the order of one link', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const [atA, atB] = [inbox(a), inbox(b)];
    for (let number = 0; number < 3; number++) a.send('b', { number });
    b.send('a', 'hello');
    await Promise.all([atB.wait(3), atA.wait(1)]);
    assert.deepEqual(atB.messages, [{ number: 0 }, { number: 1 }, { number: 2 }]);
    assert.deepEqual(atA.messages, ['hello']);
  });

  it('should refuse to send to a node that is no peer', async () => {
    const a = await start('a');
    assert.throws(() => a.send('c', 1), /no peer 'c'; the peers of a are b/);
  });

  it('should reach a peer that started later, and one that restarted', async () => {
    const a = await start('a');
    a.send('b', 'queued');
    const first = await start('b');
    const atFirst = inbox(first);
    await atFirst.wait(1);
    await first.close();
    await until(() => !a.connections()['b'].out.open);
    a.send('b', 'again');
    const atSecond = inbox(await start('b'));
    await atSecond.wait(1);
    assert.deepEqual([atFirst.messages, atSecond.messages], [['queued'], ['again']]);
    assert.deepEqual(events.slice(0, 1), ['peer-lost:broken']);
  });

  it('should drop the oldest beyond the bound, and say so once', async () => {
    const a = await start('a');
    for (let number = 0; number < QUEUE_MAX.messages + 10; number++) a.send('b', number);
    const atB = inbox(await start('b'));
    await atB.wait(QUEUE_MAX.messages);
    assert.equal(atB.messages[0], 10);
    assert.equal(atB.messages.at(-1), QUEUE_MAX.messages + 9);
    assert.deepEqual(events, ['peer-queue-full', 'peer-queue-drained']);
  });

  it('should bound the queue by bytes as well', async () => {
    const a = await start('a');
    const megabytes = QUEUE_MAX.bytes / 1024 / 1024;
    for (let number = 0; number < megabytes + 2; number++) a.send('b', `${number}`.padEnd(1024 * 1024));
    const atB = inbox(await start('b'));
    await clock.advanceUntil(() => a.connections()['b'].out.open);
    // The fake clock does not advance while the kernel transfers these bytes.
    await until(() => atB.messages.length === megabytes - 1);
    assert.equal((atB.messages[0] as string).trim(), '3');
  });

  it('should give up a connection that falls silent, and dial again', async () => {
    const sockets: Socket[] = [];
    const mute = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', (hello) => socket.write(encodeFrame(FRAME.ack, { bytes: hello.length })));
      sockets.push(socket);
    });
    mute.listen(ports.b, '127.0.0.1');
    const a = await start('a');
    while (sockets.length === 0) await once(mute, 'connection');
    await clock.advance(60_000);
    assert.equal(sockets.length, 1, 'an idle connection is left alone');
    a.send('b', 'anybody there?');
    await clock.advanceUntil(() => sockets.length === 2);
    assert.deepEqual(events, ['peer-lost:silent']);
    for (const socket of sockets) socket.destroy();
    mute.close();
  });

  it('should acknowledge a hello at once, and all that follows with few answers', async () => {
    const atB = inbox(await start('b'));
    const sender = connect({ port: ports.b, host: '127.0.0.1', noDelay: true });
    const splitter = new FrameSplitter();
    const acknowledged: number[] = [];
    sender.on('data', (chunk) => {
      for (const { body } of splitFrames(splitter.push(chunk)).map(decodeFrame))
        acknowledged.push((body as { bytes: number }).bytes);
    });
    const hello = encodeFrame(FRAME.hello, { from: 'a', to: 'b' });
    sender.write(hello);
    await until(() => acknowledged.at(-1) === hello.length);
    const message = encodeFrame(FRAME.message, 'x');
    for (let number = 1; number <= 100; number++) {
      sender.write(message);
      await clock.advance(1);
    }
    await atB.wait(100);
    await clock.advanceUntil(() => acknowledged.at(-1) === hello.length + 100 * message.length);
    // One for the hello, and one every 20 ms.
    const most = 1 + clock.elapsedMs / 20;
    assert.ok(acknowledged.length <= most, `${acknowledged.length} answers, not ${most}`);
    sender.destroy();
  });

  it('should close a connection that is malformed or meant for another node, and keep the others', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const atB = inbox(b);
    for (const bytes of [
      Buffer.from('GET / HTTP/1.1\r\n\r\n'),
      encodeFrame(FRAME.message, 'no hello'),
      encodeFrame(FRAME.hello, { from: 'a', to: 'z' }),
      encodeFrame(FRAME.hello, { from: 'stranger', to: 'b' }),
    ]) {
      const stranger = connect(ports.b, '127.0.0.1');
      stranger.write(bytes);
      stranger.resume();
      await once(stranger, 'close');
      assert.equal(stranger.bytesRead, 0);
    }
    a.send('b', 'still here');
    await atB.wait(1);
    assert.deepEqual(events, Array(4).fill('peer-refused'));
  });

  it('should remember probes, and keep them from the program', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const atB = inbox(b);
    a.probe('b', 'nonce-1');
    a.send('b', 'after the probe');
    await atB.wait(1);
    assert.deepEqual(b.heard('nonce-1'), { from: 'a', times: 1 });
    assert.equal(b.heard('nonce-2'), undefined);
    assert.deepEqual(atB.messages, ['after the probe']);
  });

  it('should count its connections, and close one in order', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const atB = inbox(b);
    a.send('b', 1);
    await atB.wait(1);
    assert.equal(a.hangUp('b'), true);
    assert.equal(a.hangUp('b'), false, 'it is closing already');
    await clock.advanceUntil(
      () => a.connections()['b']?.out.opened === 2 && b.connections()['a']?.in.open === 1,
    );
    a.send('b', 2);
    await atB.wait(2);
    const { out } = a.connections()['b'] ?? {};
    assert.deepEqual([out?.opened, out?.open, out?.ended.closed, out?.ended.broken], [2, true, 1, 0]);
    assert.equal(out?.dialled, 2 + Number(out?.ended.unreachable));
    assert.deepEqual(b.connections()['a']?.in, { opened: 2, open: 1, damaged: 0 });
    assert.throws(() => a.hangUp('c'), /no peer 'c'/);
  });

  it('should find peers by the names in its file, anew at each dial', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-hosts-'));
    const hostsFile = join(directory, 'hosts');
    writeFileSync(hostsFile, '127.0.0.1 localhost\n');
    const b = await start('b');
    const atB = inbox(b);
    const peers = { b: `b:${ports.b}` };
    const a = await startNetwork({ id: 'a', peers, host: '127.0.0.1', peerPort: ports.a, hostsFile }, log);
    open.push(a);
    a.send('b', 'found');
    await clock.advanceUntil(() => a.connections()['b']?.out.ended.unresolved >= 2);
    writeFileSync(hostsFile, '127.0.0.1 localhost b\n');
    await atB.wait(1);
    writeFileSync(hostsFile, '');
    a.send('b', 'still open');
    await atB.wait(2);
    rmSync(directory, { recursive: true });
    a.hangUp('b');
    const before = a.connections()['b']?.out.ended.unresolved ?? 0;
    await clock.advanceUntil(() => a.connections()['b']?.out.ended.unresolved > before);
    assert.equal(a.connections()['b']?.out.open, false, 'a file that is not there holds no names');
  });
});
