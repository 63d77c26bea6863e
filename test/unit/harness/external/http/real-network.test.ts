/** On real sockets, the direct client and Node's client talk to the same scripted server, and must behave alike. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { listenOnLoopback } from '../../../../../harness/cluster/ports.ts';
import { HttpClient, NODE_HTTP } from '../../../../../harness/external/http/client.ts';
import { followSentRequests } from '../../../../../harness/external/origins/requests.ts';

const TIMEOUT_MS = 10_000;
const toResponse = (text) => `HTTP/1.1 200 OK\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`;
const respond = (socket) => socket.write(toResponse('ok'));

/** Sends one request for each reaction of the server. Returns what both sides have seen, without the server's port. */
async function converse(reactions, transport?) {
  const seen = { connections: 0, requests: [], outcomes: [] };
  const client = new HttpClient({}, transport);
  const server = createServer((socket) => {
    seen.connections++;
    socket.on('error', () => undefined);
    socket.on('data', (bytes) =>
      reactions[seen.requests.push(String(bytes)) - 1](socket, { server, client }),
    );
  });
  const address = `127.0.0.1:${await listenOnLoopback(server)}`;
  const { post } = client.to(() => ({ address, dial: address }), performance.now() + TIMEOUT_MS);
  for (const number of reactions.keys()) seen.outcomes.push(await post('', '/', { number }).catch(String));
  client.close();
  await new Promise((resolve) => server.close(resolve));
  return JSON.parse(JSON.stringify(seen).replaceAll(address, 'server'));
}

async function compare(...reactions) {
  const seen = await converse(reactions);
  assert.deepEqual(seen, await converse(reactions, NODE_HTTP));
  return seen;
}

describe('direct HTTP on real sockets', () => {
  it('should keep its connection, and read a response that is longer than its buffer', async () => {
    const long = Array.from({ length: 50_000 }, (_, at) => `é${at}`).join();
    const { connections, outcomes } = await compare((socket) => socket.write(toResponse(long)), respond);
    assert.deepEqual({ connections, outcomes }, { connections: 1, outcomes: [long, 'ok'] });
  });

  it('should leave the outcome unknown, and never resend, if a kept connection breaks', async () => {
    for (const breakOff of [
      (socket) => socket.end(),
      (socket) => socket.resetAndDestroy(),
      (socket) => socket.end(toResponse('ok').slice(0, -1)),
      (_socket, { client }) => client.close(),
    ]) {
      const { requests, outcomes } = await compare(respond, breakOff, respond);
      assert.match(outcomes[1], /^Error: /);
      assert.deepEqual([requests.length, outcomes[2]], [3, 'ok']);
    }
  });

  it('should say that a request without a connection was never sent', async () => {
    const stop = (socket, { server }) => {
      server.close();
      socket.end();
    };
    assert.equal((await compare(stop, respond)).outcomes[1], 'NeverSent: connect ECONNREFUSED server');
  });

  it('should let tracing see each request', async () => {
    const traced = [];
    const stop = followSentRequests(
      () => null,
      (request) => traced.push(request),
    );
    await converse([respond, respond]).finally(stop);
    assert.equal(traced.length, 2);
  });
});
