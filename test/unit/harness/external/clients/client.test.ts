/** A client of an outside system says `fail` only if the operation cannot have had an effect. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { NeverSent, Refusal, hostAndPort, running } from '../../../../../harness/index.ts';
import { clientOn, listening, release } from '../../../../fixtures/external/loopback.ts';
import { createCertificate } from '../../../../fixtures/external/certificate.ts';
import { FakeClock } from '../../../../support/clock.ts';

async function answer(request, response) {
  const body = await text(request);
  response.setHeader('connection', 'close');
  if (request.url === '/drop') request.socket.destroy();
  else if (request.url === '/error') response.writeHead(503).end('no leader');
  else if (request.url === '/who') response.end(request.headers.authorization);
  else response.end(body);
}

async function twoNodes(parts, timeoutMs?) {
  const servers = [createServer(answer), createServer(answer)];
  const nodes = { a: { client: await listening(servers[0]) }, b: { client: await listening(servers[1]) } };
  return { servers, ...(await clientOn({ system: running({ nodes }), ...parts }, timeoutMs)) };
}

const posting = { client: { post: ({ post, value }) => post('client', value, { echo: 1 }) } };

describe('client of an outside system', () => {
  afterEach(release);

  it('should record the result as JSON, or the given value if there is none', async () => {
    const client = { ...posting.client, write: () => undefined, date: () => new Date(0) };
    const { perform } = await twoNodes({ client });
    assert.deepEqual(await perform('post', '/'), { type: 'ok', value: { echo: 1 }, node: 'a' });
    assert.equal((await perform('write', 5)).value, 5);
    assert.equal((await perform('date')).value, '1970-01-01T00:00:00.000Z');
  });

  it('should keep the keys of this run apart from older data', async () => {
    const { perform } = await twoNodes({ client: { read: ({ key }) => key } });
    assert.equal((await perform('read', null, 7)).value, 'run-7');
    assert.equal((await perform('read', null, ['counter', 1])).value, 'run-["counter",1]');
  });

  it('should say info after a lost answer or an error status, and go to the other node each time', async () => {
    const { perform } = await twoNodes(posting);
    assert.partialDeepStrictEqual(await perform('post', '/drop'), { type: 'info', node: 'a' });
    assert.deepEqual(await perform('post', '/error'), {
      type: 'info',
      error: 'status 503: no leader',
      node: 'b',
    });
    assert.partialDeepStrictEqual(await perform('post', '/'), { type: 'ok', node: 'a' });
  });

  it('should say fail after a refusal, and stay with its node', async () => {
    const { perform } = await twoNodes({ client: { no: () => Promise.reject(new Refusal('locked')) } });
    for (const _ of [1, 2])
      assert.deepEqual(await perform('no'), { type: 'fail', error: 'locked', node: 'a' });
  });

  it('should send the body of any method, with its length unless the caller frames it', async () => {
    const client = {
      request: async ({ request, value }) => (await request('client', '/', value)).text,
      stream: async ({ stream, value }) => (await Array.fromAsync(stream('client', '/', value))).join(),
      bytes: async ({ request, value }) =>
        (await request('client', '/', { ...value, body: Buffer.from(value.body) })).text,
    };
    const { perform } = await twoNodes({ client });
    for (const f of Object.keys(client))
      for (const method of ['DELETE', 'GET', 'OPTIONS', 'POST'])
        for (const headers of [{}, { 'content-length': '5' }, { 'Transfer-Encoding': 'chunked' }])
          assert.equal((await perform(f, { method, headers, body: 'café' })).value, 'café', `${f} ${method}`);
    assert.equal((await perform('request', { method: 'DELETE' })).value, '');
  });

  it('should say fail without a connection, unless an earlier request of the operation was sent', async () => {
    const both = async ({ nodes: [a, b] }) => [await b.post('client', '/'), await a.post('client', '/')];
    const { perform, servers } = await twoNodes({ client: { ...posting.client, both } });
    servers[0].close();
    assert.partialDeepStrictEqual(await perform('post', '/'), { type: 'fail', node: 'a' });
    const { type, error } = await perform('both');
    assert.equal(type, 'info');
    assert.match(error, /ECONNREFUSED.*after a part of the operation was sent/);
  });

  it("should believe NeverSent only if the driver's socket has not sent anything", async () => {
    const { perform } = await twoNodes({
      connect: ({ reach }) => connect(hostAndPort(reach.client)),
      client: {
        send({ connection, value }) {
          if (value !== null) connection.write(value);
          throw new NeverSent('offline');
        },
      },
    });
    assert.equal((await perform('send')).type, 'fail');
    assert.equal((await perform('send', 'bytes')).type, 'info');
  });

  it('should never perform an operation whose connection comes too late, and close that connection', async () => {
    const [opened, closed] = [Promise.withResolvers(), Promise.withResolvers()];
    const performed = [];
    const parts = {
      connect: ({ id }) => (id === 'a' ? opened.promise : 'prompt'),
      disconnect: closed.resolve,
      client: { write: ({ connection }) => void performed.push(connection) },
    };
    const { perform } = await twoNodes(parts, 20);
    using clock = new FakeClock();
    const late = perform('write');
    await clock.advance(1000);
    assert.deepEqual(await late, {
      type: 'fail',
      error: 'no connection: no answer within 20 ms',
      node: 'a',
    });
    opened.resolve('late');
    assert.equal(await closed.promise, 'late');
    await perform('write');
    assert.deepEqual(performed, ['prompt']);
  });

  for (const [disconnect, isEnded] of [
    [undefined, true],
    [() => undefined, false],
  ]) {
    it(`should ${isEnded ? 'end its sockets' : 'leave its sockets to disconnect'} after an info`, async () => {
      let socket;
      const open = ({ reach }) => once((socket = connect(hostAndPort(reach.client))), 'connect');
      const { perform } = await twoNodes({
        disconnect,
        client: { open, bad: () => Promise.reject(new Error('lost')) },
      });
      await perform('open');
      assert.equal(socket.destroyed, false);
      await perform('bad');
      assert.equal(socket.destroyed, isEnded);
      socket.destroy();
    });
  }

  it('should survive a driver that emits an error', async () => {
    const client = { read: ({ connection }) => connection.emit('error', new Error('reset')) };
    const { perform } = await twoNodes({ connect: () => new EventEmitter(), client });
    assert.equal((await perform('read')).type, 'ok');
  });

  it('should name a misspelt port and a missing operation', async () => {
    const { perform } = await twoNodes({ client: { read: ({ reach, value }) => reach[value] } });
    assert.equal((await perform('read', 'client')).type, 'ok');
    assert.match((await perform('read', 'clint')).error, /no port "clint".*client/);
    assert.match((await perform('cas')).error, /no function "cas", only read/);
  });

  it('should send credentials over mutual TLS, and only to a node that it trusts', async function () {
    const pem = createCertificate(this, 'db');
    const own = { ca: pem, cert: pem, key: pem };
    const client = await listening(createTlsServer({ ...own, requestCert: true }, answer));
    async function who(tls) {
      const system = running({
        nodes: { a: { client } },
        http: { tls, headers: { authorization: 'Bearer x' } },
      });
      return (await clientOn({ system, client: { who: ({ get }) => get('client', '/who') } })).perform('who');
    }
    assert.equal((await who({ ...own, servername: 'db' })).value, 'Bearer x');
    assert.match((await who({ servername: 'db' })).error, /self-signed certificate/);
  });
});
