/** The life cycle under all TCP proxies, with real sockets on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { hostAndPort } from '../../../../../harness/cluster/access.ts';
import { ProxyConnection, TcpProxy } from '../../../../../harness/cluster/links/tcp-proxy.ts';
import {
  isPortFree,
  listenOnLoopback,
  LOOPBACK,
  reservePort,
  type ReservedPort,
} from '../../../../../harness/cluster/ports.ts';

describe('TCP proxy', () => {
  let proxy: TcpProxy<ProxyConnection>;
  let upstream: Server;
  let upstreamPort: number;
  let reserved: ReservedPort;
  const sockets: Socket[] = [];

  function track(socket: Socket): Socket {
    sockets.push(socket);
    return socket.on('error', () => undefined);
  }

  const dial = (port = reserved.port): Socket =>
    track(connect({ host: LOOPBACK, port, allowHalfOpen: true }));

  function forward(inbound: Socket): ProxyConnection {
    const connection = new ProxyConnection(inbound);
    inbound.pipe(connection.connect({ host: LOOPBACK, port: upstreamPort })).pipe(inbound);
    return connection;
  }

  /** Resolves when a byte has passed the proxy, so that all four sockets are established. */
  async function establish() {
    const client = dial();
    client.write('.');
    const [server] = await once(upstream, 'connection');
    await once(server, 'data');
    return { client, server, connection: [...proxy.connections].at(-1) };
  }

  async function assertReset(...ends: Socket[]): Promise<void> {
    await Promise.all(ends.map((end) => assert.rejects(once(end.resume(), 'end'), { code: 'ECONNRESET' })));
  }

  beforeEach(async () => {
    proxy = new TcpProxy();
    upstream = createServer({ allowHalfOpen: true }, track);
    upstreamPort = await listenOnLoopback(upstream);
    reserved = await reservePort();
  });

  afterEach(() => {
    proxy.close();
    upstream.close();
    reserved.release();
    for (const socket of sockets.splice(0)) socket.destroy();
  });

  it('should carry a response after the client has ended its side, and then drop the connection', async () => {
    await proxy.listen(forward, reserved.port);
    const { client, server, connection } = await establish();
    client.end();
    await once(server, 'end');
    server.end('response');
    assert.equal(await text(client), 'response');
    await connection.closed;
    assert.equal(proxy.connections.size, 0);
  });

  it('should give each named upstream an address of its own', async () => {
    const addresses = await proxy.listenAll(
      { client: 'a', peer: 'b' },
      (inbound, word) => new ProxyConnection(inbound.end(word)),
    );
    assert.equal(await text(dial(hostAndPort(addresses.client).port)), 'a');
    assert.equal(await text(dial(hostAndPort(addresses.peer).port)), 'b');
  });

  it('should reset both ends, and accept new connections', async () => {
    await proxy.listen(forward, reserved.port);
    const { client, server } = await establish();
    proxy.reset();
    await assertReset(client, server);
    await establish();
    assert.equal(proxy.connections.size, 1);
  });

  it('should still reset the upstream when the client is gone', async () => {
    await proxy.listen(forward, reserved.port);
    const { client, server, connection } = await establish();
    client.resetAndDestroy();
    await new Promise((resolve) => connection.inbound.once('close', resolve));
    assert.equal(proxy.connections.size, 1);
    proxy.reset();
    await assertReset(server);
  });

  it('should end a connection that is in its handshake or in an orderly end', async () => {
    const accepted = Promise.withResolvers<ProxyConnection>();
    await proxy.listen((inbound) => {
      const connection = forward(inbound.end());
      accepted.resolve(connection);
      return connection;
    }, reserved.port);
    dial();
    const connection = await accepted.promise;
    assert.ok(connection.outbound.connecting);
    proxy.reset();
    const [server] = await once(upstream, 'connection');
    await assertReset(server);
    await connection.closed;
  });

  it('should hold its port until it is closed, and then reset the connections', async () => {
    await proxy.listen(forward, reserved.port);
    const { client, server } = await establish();
    await assert.rejects(proxy.listen(forward, reserved.port), { code: 'EADDRINUSE' });
    proxy.close();
    const [isFree] = await Promise.all([isPortFree(reserved.port), assertReset(client, server)]);
    assert.ok(isFree);
  });

  it('should leave no listener when it is closed while it starts', async () => {
    const listening = proxy.listen(forward, reserved.port);
    proxy.close();
    assert.ok(await isPortFree(await listening));
  });
});
