/** The direct client and Node's client talk to the same scripted server, and must behave alike. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { listenOnLoopback } from '../../../../../harness/cluster/ports.ts';
import { HttpClient, NODE_HTTP } from '../../../../../harness/external/http/client.ts';
import { createSimulatedTransport } from '../../../../../harness/external/simulated/direct-http.ts';
import { Simulation } from '../../../../../harness/simulator/application/simulation.ts';

const TIMEOUT_MS = 1000;
const HEAD = 'HTTP/1.1 200 OK\r\n';
const OK = `${HEAD}Content-Length: 2\r\n\r\nok`;
const CHUNKED = `${HEAD}Transfer-Encoding: chunked\r\n\r\n`;

/** Sends the request twice. Each time, the server writes `response` in pieces, and then calls its socket's `ending`. */
async function converse(
  isDirect,
  { request = {}, path = '/a?b=c', response = OK, ending, pieceBytes = Infinity },
) {
  const simulation = new Simulation({ seed: '1', nodes: [], settings: {} });
  const seen = { connections: [], outcomes: [] };
  let directRequests = 0;
  const direct = createSimulatedTransport(simulation);
  const counting = {
    exchange(...given) {
      const outcome = direct.exchange(...given);
      if (outcome !== undefined) directRequests++;
      return outcome;
    },
    close: () => direct.close(),
  };
  const serve = (socket) => {
    const received = [];
    seen.connections.push(received);
    socket.on('error', () => undefined).on('end', () => received.push('FIN'));
    socket.on('data', async (bytes) => {
      received.push(bytes.toString('latin1'));
      for (let rest = Buffer.from(response); rest.length > 0; rest = rest.subarray(pieceBytes)) {
        socket.write(rest.subarray(0, pieceBytes));
        await simulation.time.sleep(1);
      }
      if (ending !== undefined) socket[ending]();
    });
  };
  const talk = async () => {
    const server = createServer(serve);
    const address = `127.0.0.1:${await listenOnLoopback(server)}`;
    if (ending === 'refuse') server.close();
    const client = new HttpClient({}, isDirect ? counting : NODE_HTTP);
    for (let count = 0; count < 2; count++) {
      const http = client.to(() => ({ address, dial: address }), performance.now() + TIMEOUT_MS);
      // Only Node's parser knows its own wording.
      const outcome = await http
        .request('', path, request)
        .catch((error) => String(error).replace(/(Parse Error).*/, '$1'));
      seen.outcomes.push(outcome);
      await simulation.time.sleep(TIMEOUT_MS);
    }
    client.close();
    await simulation.time.sleep(1);
  };
  await simulation.enter(talk).finally(() => simulation.end());
  return { seen, directRequests };
}

/** Returns what both clients and their server have seen. */
async function compare(script, directRequests = 2) {
  const { seen } = await converse(false, script);
  assert.deepEqual(await converse(true, script), { seen, directRequests }, JSON.stringify(script));
  return seen;
}

describe('direct HTTP in the simulator', () => {
  it("should send the bytes of Node's client, on one connection", async () => {
    const headers = { 'content-type': 'application/json', 'X-Empty': '' };
    for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'])
      for (const body of [undefined, '{"é":1}', new Uint8Array([0, 255])]) {
        const { connections, outcomes } = await compare({ request: { method, headers, body } });
        assert.deepEqual([connections.length, outcomes[1].text], [1, 'ok']);
      }
    await compare({ request: { headers: { host: 'example.test' } } });
  });

  it("should leave unusual and invalid requests to Node's client", async () => {
    const unusualHeaders = [
      { connection: 'close' },
      { a: 'b\r\nc' },
      { 'a b': 'c' },
      { a: '1', A: '2' },
      { a: 'é' },
    ];
    for (const headers of unusualHeaders) await compare({ request: { headers } }, 0);
    await compare({ request: { method: 'post' } }, 0);
    await compare({ path: '/a b' }, 0);
  });

  it('should read each kind of response, in pieces of any size', async () => {
    const repeated = 'Set-Cookie: a\r\nset-cookie: b\r\nVary: a\r\nVary:  b \r\nETag: a\r\nETag: b\r\n';
    const scripts = [
      { text: 'é', connections: 1, response: `${HEAD}${repeated}Content-Length: 2\r\n\r\né` },
      {
        text: 'é\r\n0123456789',
        connections: 1,
        response: `${CHUNKED}4;x=y\r\né\r\n\r\nA\r\n0123456789\r\n0\r\nA: b\r\n\r\n`,
      },
      { text: 'ok', connections: 1, response: `HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\n${OK}` },
      { text: '', connections: 1, response: 'HTTP/1.1 204 No Content\r\n\r\n' },
      { text: '', connections: 1, response: `${HEAD}Content-Length: 0\r\n\r\n` },
      { text: '', connections: 1, response: `${HEAD}Content-Length: 9\r\n\r\n`, request: { method: 'HEAD' } },
      { text: 'ok', connections: 2, response: `${HEAD}Connection: close\r\nContent-Length: 2\r\n\r\nok` },
      { text: 'ok', connections: 2, response: `${HEAD}Keep-Alive: timeout=1\r\nContent-Length: 2\r\n\r\nok` },
      { text: 'ok', connections: 2, response: OK.replace('1.1', '1.0') },
      { text: 'ok', connections: 2, response: OK, ending: 'end' },
      { text: 'ok', connections: 2, response: OK, ending: 'resetAndDestroy' },
      { text: 'until the end', connections: 2, response: `${HEAD}\r\nuntil the end`, ending: 'end' },
    ];
    for (const { text, connections, ...script } of scripts)
      for (const pieceBytes of [1, 7, Infinity]) {
        const seen = await compare({ ...script, pieceBytes });
        assert.deepEqual([seen.outcomes[1].text, seen.connections.length], [text, connections]);
      }
  });

  it('should say that a request was never sent only if it got no connection', async () => {
    assert.match((await compare({ ending: 'refuse' })).outcomes[0], /^NeverSent: connect ECONNREFUSED/);
    const incomplete = ['', HEAD, OK.slice(0, -1), `${CHUNKED}2\r\nok\r\n`];
    for (const response of incomplete)
      for (const ending of [undefined, 'end', 'resetAndDestroy'])
        assert.match((await compare({ response, ending })).outcomes[0], /^Error: /);
  });

  it('should reject a response that is not HTTP', async () => {
    const lengths = ['x', '2\r\nContent-Length: 3'].map(
      (length) => `${HEAD}Content-Length: ${length}\r\n\r\nok`,
    );
    for (const response of [
      '+OK\r\n',
      `${HEAD}no header\r\n\r\n`,
      `${CHUNKED}x\r\n`,
      `${CHUNKED}1\r\nok\r\n`,
      ...lengths,
    ])
      assert.equal((await compare({ response })).outcomes[0], 'Error: Parse Error');
  });
});
