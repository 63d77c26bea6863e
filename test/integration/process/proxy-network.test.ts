/** Connections through the proxies of local processes behave as TCP would, also when their dialler is unknown. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { isPortFree, listenOnLoopback, reservePort } from '../../../harness/cluster/ports.ts';
import { takeCensus } from '../../../harness/external/processes/census.ts';
import { ProxyNetwork } from '../../../harness/external/processes/network.ts';
import { socketsByLsof, socketsOf } from '../../../harness/platform/process/socket-table.ts';
import { requirePrograms } from '../../support/programs.ts';
import { drainLoopback, until } from '../../support/until.ts';

const NODES = ['a', 'b', 'c'];
const [AB, BA, CB] = ['ab', 'ba', 'cb'].map(([from, to]) => [{ from, to }]);

describe('the proxies of local processes', () => {
  const sockets: Socket[] = [];
  let network: ProxyNetwork;
  let server: Server;
  let proxyPort: number;
  let isBlind: boolean;

  /** This process is the node a, and dials b. */
  beforeEach(async () => {
    isBlind = false;
    network = new ProxyNetwork(NODES, '1', () =>
      isBlind
        ? Promise.reject(new Error('no table'))
        : takeCensus([{ id: 'a', pids: () => [process.pid] }], false),
    );
    server = createServer({ allowHalfOpen: true }, keep);
    const port = await listenOnLoopback(server);
    proxyPort = await network.proxy(NODES, 'b', () => port);
  });
  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    server.close();
    await network.close();
  });

  function keep(socket: Socket): Socket {
    sockets.push(socket.on('error', () => undefined).resume());
    return socket;
  }
  const dial = () => keep(connect({ host: '127.0.0.1', port: proxyPort, allowHalfOpen: true }));
  const pair = async (): Promise<Socket[]> => [dial(), ...(await once(server, 'connection'))];

  it('should hold back bytes and their end, and carry the answer to a half-closed connection', async () => {
    const [a, b] = await pair();
    await network.cut(AB);
    a.end('question');
    await drainLoopback();
    assert.deepEqual([b.bytesRead, b.readableEnded], [0, false]);
    await network.heal(AB);
    await until(() => b.readableEnded);
    b.end('answer');
    await until(() => a.readableEnded);
    assert.deepEqual([b.bytesRead, a.bytesRead], [8, 6]);
  });

  it('should hold back a reset', async () => {
    const [a, b] = await pair();
    await network.cut(BA);
    b.resetAndDestroy();
    await drainLoopback();
    assert.equal(a.destroyed, false);
    await network.heal(BA);
    await until(() => a.destroyed);
  });

  it('should carry only a window of bytes against a one-way cut', async () => {
    const [a, b] = await pair();
    await network.cut(AB);
    b.write(Buffer.alloc(1_000_000));
    await until(() => a.bytesRead > 0);
    await drainLoopback();
    assert.ok(a.bytesRead <= 128 * 1024);
    await network.heal(AB);
    await until(() => a.bytesRead === 1_000_000);
  });

  it('should connect a node past the cut of another', async () => {
    await network.cut(CB);
    assert.match(String(network.findMiss()?.why), /no node connected/);
    const [a, b] = await pair();
    a.write('!');
    await until(() => b.bytesRead === 1);
    assert.equal(network.findMiss(), undefined);
  });

  it('should count traffic that ended before the fault, but not that of a node to itself', async () => {
    const port = (server.address() as AddressInfo).port;
    keep(connect({ host: '127.0.0.1', port: await network.proxy(NODES, 'a', () => port) }));
    await once(server, 'connection');
    await network.cut(AB);
    await network.heal(AB);
    assert.match(String(network.findMiss()?.why), /no node connected/);
    const [a, b] = await pair();
    a.resetAndDestroy();
    await until(() => b.destroyed);
    await network.cut(AB);
    assert.equal(network.findMiss(), undefined);
  });

  it('should see UDP at the address of a proxy as a bypass, and no other UDP', async () => {
    await pair();
    for (const port of [0, proxyPort]) {
      await using udp = createSocket('udp4').bind(port, '127.0.0.1');
      await once(udp, 'listening');
      await network.cut(AB);
      assert.equal(network.findMiss()?.isBypassed, port === 0 ? undefined : true);
    }
  });

  it('should keep an unknown dialler behind every cut', async () => {
    isBlind = true;
    const [a, b] = await pair();
    await network.cut(CB);
    a.write('!');
    const late = dial();
    await once(late, 'connect');
    await drainLoopback();
    assert.deepEqual([b.bytesRead, sockets.length, late.destroyed], [0, 3, false]);
    await network.heal(CB);
    await until(() => b.bytesRead === 1 && late.destroyed);
  });

  for (const read of [socketsOf, socketsByLsof]) {
    it(`should find listeners and connections with ${read.name}`, async function () {
      requirePrograms(this, 'lsof');
      const [a] = await pair();
      const found = (await read([process.pid])).map(({ pid, port, peerPort }) =>
        [pid, port, peerPort].join(),
      );
      assert.ok(found.includes(`${process.pid},${proxyPort},`));
      assert.ok(found.includes(`${process.pid},${a.localPort},${proxyPort}`));
    });
  }

  it('should reserve each port only once, and leave it free for its program', async () => {
    const reserved = await Promise.all(Array.from({ length: 200 }, reservePort));
    const isFree = await isPortFree(reserved[0].port);
    for (const port of reserved) port.release();
    assert.deepEqual([new Set(reserved.map(({ port }) => port)).size, isFree], [200, true]);
  });
});
