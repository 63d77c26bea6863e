/** An operation is a `fail` only if it has sent nothing, whoever has opened the connection. */
import assert from 'node:assert/strict';
import { AsyncResource } from 'node:async_hooks';
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { connect, createServer as createTcpServer } from 'node:net';
import { ClientWatch, WatchedSockets } from '../../../../harness/external/sockets.ts';
import { NeverSent, hostAndPort, running } from '../../../../harness/index.ts';
import { clientOn, keepExchanges, listening, release } from '../../../fixtures/external/loopback.ts';

const REQUEST = 'add 1 to the counter';
const createEchoServer = () => createTcpServer((socket) => socket.pipe(socket));

async function ask(socket, text = REQUEST): Promise<void> {
  socket.write(text);
  await once(socket, 'data');
}

describe('a connection that clients share', () => {
  afterEach(release);

  /** `open` returns a function that sends a request. An unknown outcome gives the next operation a new client. */
  async function listOutcomes(server, open): Promise<string[]> {
    const address = await listening(server);
    const send = open(address);
    const { perform } = await clientOn({
      system: running({ nodes: { n1: { client: address } } }),
      exchanges: keepExchanges(),
      disconnect: () => undefined,
      client: {
        async write({ value }) {
          if (value) await send().catch(() => undefined);
          throw new NeverSent('offline');
        },
      },
    });
    const outcomes = [];
    for (const sends of [true, true, true, false]) outcomes.push((await perform('write', sends)).type);
    return outcomes;
  }

  const createHttpServer = () => createServer((_, response) => response.end());
  const put = (address) => async () => (await fetch(`http://${address}`, { method: 'PUT' })).text();
  const POOLS = {
    fetch: [createHttpServer, put],
    'an agent': [
      createHttpServer,
      (address) => {
        const options = { agent: new Agent({ keepAlive: true }), method: 'PUT' };
        return () =>
          once(request(`http://${address}`, options, (response) => response.resume()).end(), 'close');
      },
    ],
    'a session of HTTP/2': [
      () => createHttp2Server((_, response) => response.end()),
      (address) => {
        const session = connectHttp2(`http://${address}`).on('error', () => undefined);
        return () => once(session.request({ ':method': 'PUT' }).end().resume(), 'end');
      },
    ],
    "a driver's socket that the first operation has opened": [
      createEchoServer,
      (address) => {
        let socket;
        return () => ask((socket ??= connect(hostAndPort(address))));
      },
    ],
    "a driver's socket that the target's module has opened": [
      createEchoServer,
      (address) => {
        const socket = connect(hostAndPort(address));
        return () => ask(socket);
      },
    ],
  };
  for (const [pool, [create, open]] of Object.entries(POOLS))
    it(`should leave an operation unknown only if it has sent through ${pool}`, async () =>
      assert.deepEqual(await listOutcomes(create(), open), ['info', 'info', 'info', 'fail']));

  it('should not count a request of fetch that got no connection', async () => {
    const server = createHttpServer();
    const closeAndPut = (address) => () => (server.close(), put(address)());
    assert.deepEqual(await listOutcomes(server, closeAndPut), ['fail', 'fail', 'fail', 'fail']);
  });

  it("should count a write in another client's context, but only for operations that use the pool", async () => {
    const socket = connect(hostAndPort(await listening(createEchoServer())));
    await once(socket, 'connect');
    const watch = new ClientWatch(() => undefined);
    const [flushing, queued, unrelated] = [0, 1, 2].map(() => new WatchedSockets(watch));
    const flushed = flushing.during('write', () => Promise.resolve().then(() => ask(socket)));
    await Promise.all([queued.during('write', () => flushed), unrelated.during('buy', () => flushed)]);
    assert.deepEqual([queued.hasSent(), unrelated.hasSent()], [true, false]);
  });
});

describe('a request that is sent again on a new connection', () => {
  afterEach(release);

  /** Returns how often the driver was seen to retry, and the kinds of operations that were repeated. */
  async function resend({ isByDriver = true, text = REQUEST, times = 1 }) {
    const address = hostAndPort(await listening(createEchoServer()));
    const watch = new ClientWatch(() => undefined);
    const client = new WatchedSockets(watch);
    let socket;
    const reconnect = async () => {
      socket?.destroy();
      await ask((socket = connect(address)), 'a handshake, which is long too');
    };
    const retry = () => reconnect().then(() => ask(socket, text));
    const retryInDriver = await client.during('connect', () =>
      reconnect().then(() => AsyncResource.bind(retry)),
    );
    let retries = 0;
    const add = async () => {
      socket.write(REQUEST);
      for (let count = 0; count < times; count++) await (isByDriver ? retryInDriver() : retry());
    };
    await client.during('add', add, () => retries++);
    return [retries, [...watch.repeated]];
  }

  it("should count as the driver's retry, each time", async () => {
    assert.deepEqual(await resend({ times: 1 }), [1, ['add']]);
    assert.deepEqual(await resend({ times: 3 }), [3, ['add']]);
  });

  it("should be intended if the client's function sends it", async () =>
    assert.deepEqual(await resend({ isByDriver: false }), [0, ['add']]));

  it('should not be confused with another request', async () =>
    assert.deepEqual(await resend({ text: 'add 2 to the counter' }), [0, []]));
});
