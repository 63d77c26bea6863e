/** Requests to nodes, and which failures count as refused or as lost. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type AddressInfo, type Server as TcpServer } from 'node:net';
import { callNode } from '../../../../harness/cluster/call.ts';
import { HttpPool } from '../../../../harness/cluster/http-pool.ts';
import { followSentRequests } from '../../../../harness/external/origins/requests.ts';
import { portsOfTests } from '../test-ports.ts';
import { FakeClock } from '../../../support/clock.ts';

const TIMEOUT_MS = 60_000;

describe('callNode', () => {
  const freePort = portsOfTests();
  const servers: (Server | TcpServer)[] = [];

  async function listening(server: Server | TcpServer): Promise<string> {
    servers.push(server);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  const answering = (handle: (request: IncomingMessage, response: ServerResponse) => void): Promise<string> =>
    listening(
      createServer((request, response) => request.resume().on('end', () => handle(request, response))),
    );

  afterEach(() => {
    for (const server of servers.splice(0)) {
      if ('closeAllConnections' in server) server.closeAllConnections();
      server.close();
    }
  });

  it('should send the body and return the answer', async () => {
    const seen: unknown[] = [];
    const endpoint = await listening(
      createServer((request, response) => {
        request.setEncoding('utf8').on('data', (text) => seen.push(request.method, request.url, text));
        request.on('end', () => response.end('{"value":1}'));
      }),
    );
    const reply = await callNode(endpoint, 'read', { key: 'ä' }, TIMEOUT_MS);
    assert.deepEqual(reply, { kind: 'answer', body: { value: 1 } });
    assert.deepEqual(seen, ['POST', '/read', '{"key":"ä"}']);
  });

  it('should reject a request to an invalid address, and throw nothing when its time is up', async () => {
    using clock = new FakeClock();
    const request = { address: '', dial: '10.0.0.256:80', path: '/', method: 'GET', headers: {}, body: '' };
    await assert.rejects(new HttpPool().exchange(request, TIMEOUT_MS), TypeError);
    await clock.advance(TIMEOUT_MS);
  });

  it('should wait for ever if told so, and open no connection for a body that is not JSON', async () => {
    using clock = new FakeClock();
    const endpoint = await answering(
      (_request, response) => void clock.advance(2 ** 32).then(() => response.end('1')),
    );
    let connections = 0;
    servers[0].on('connection', () => connections++);
    const pool = new HttpPool();
    await assert.rejects(callNode(endpoint, 'write', { value: 1n }, TIMEOUT_MS, pool), /BigInt/);
    assert.deepEqual(await callNode(endpoint, 'read', {}, Infinity, pool), { kind: 'answer', body: 1 });
    assert.equal(connections, 1);
    pool.destroy();
  });

  it('should count refusals of the node as refused, and its errors as lost', async () => {
    const answers: Record<string, [number, string]> = {
      '/refused': [409, '{"error":"not here","refused":true,"details":{"leader":"n2"}}'],
      '/failed': [500, '{"error":"half done","refused":false}'],
      '/strange': [500, '<html>'],
    };
    const endpoint = await answering(({ url }, response) => {
      const [status, text] = answers[url ?? ''] ?? [500, ''];
      response.writeHead(status).end(text);
    });
    assert.deepEqual(await callNode(endpoint, 'refused', {}, TIMEOUT_MS), {
      kind: 'refused',
      error: 'not here',
      details: { leader: 'n2' },
    });
    assert.deepEqual(await callNode(endpoint, 'failed', {}, TIMEOUT_MS), {
      kind: 'lost',
      error: 'half done',
    });
    assert.equal((await callNode(endpoint, 'strange', {}, TIMEOUT_MS)).kind, 'lost');
  });

  it('should count a connection that was never established as refused', async () => {
    const reply = await callNode(`http://127.0.0.1:${await freePort()}`, 'read', {}, TIMEOUT_MS);
    assert.ok(reply.kind === 'refused' && reply.unreachable === true);
    assert.match(reply.error, /ECONNREFUSED/);
  });

  it('should count a timeout after sending as lost', async () => {
    using clock = new FakeClock();
    const endpoint = await answering(() => void clock.advance(50));
    assert.deepEqual(await callNode(endpoint, 'read', {}, 50), {
      kind: 'lost',
      error: 'no answer within 50 ms',
    });
  });

  it('should count a connection that breaks after sending as lost, new or kept alive', async () => {
    let answered = 0;
    const endpoint = await answering((request, response) => {
      if (answered++ === 1) response.end('1');
      else request.socket.resetAndDestroy();
    });
    const pool = new HttpPool();
    assert.equal((await callNode(endpoint, 'read', {}, TIMEOUT_MS, pool)).kind, 'lost');
    assert.equal((await callNode(endpoint, 'read', {}, TIMEOUT_MS, pool)).kind, 'answer');
    assert.equal((await callNode(endpoint, 'read', {}, TIMEOUT_MS, pool)).kind, 'lost');
    pool.destroy();
  });

  it('should let tracing see each request', async () => {
    const endpoint = await answering((_request, response) => response.end('1'));
    const traced: string[] = [];
    const stop = followSentRequests(
      () => null,
      (request) => traced.push(request),
    );
    await callNode(endpoint, 'read', {}, TIMEOUT_MS)
      .then(() => callNode(endpoint, 'read', {}, TIMEOUT_MS))
      .finally(stop);
    assert.deepEqual(
      traced.map((name) => name.split('#')[1]),
      ['1', '2'],
    );
  });

  it('should count an incomplete answer as lost', async () => {
    const endpoint = await listening(
      createTcpServer((socket) => {
        socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{"val'));
      }),
    );
    assert.equal((await callNode(endpoint, 'read', {}, TIMEOUT_MS)).kind, 'lost');
  });

  it('should reuse one connection, and lose open requests when the pool is destroyed', async () => {
    let connections = 0;
    const server = createServer(({ url }, response) => (url === '/hang' ? undefined : response.end('1')));
    server.on('connection', () => connections++);
    const endpoint = await listening(server);
    const pool = new HttpPool();
    for (let call = 0; call < 5; call++) await callNode(endpoint, 'read', {}, TIMEOUT_MS, pool);
    assert.equal(connections, 1);
    const hanging = callNode(endpoint, 'hang', {}, TIMEOUT_MS, pool);
    await once(server, 'request');
    pool.destroy();
    assert.equal((await hanging).kind, 'lost');
  });
});
