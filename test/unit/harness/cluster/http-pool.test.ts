/** The HTTP client talks to a scripted server on simulated sockets, where each timeout is exact and takes no time. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { listenOnLoopback } from '../../../../harness/cluster/ports.ts';
import { HttpClient } from '../../../../harness/external/http/client.ts';
import { Simulation } from '../../../../harness/simulator/application/simulation.ts';

const TIMEOUT_MS = 1000;
const HEAD = 'HTTP/1.1 200 OK\r\n';
const OK = `${HEAD}Content-Length: 2\r\n\r\nok`;
const CHUNKED = `${HEAD}Transfer-Encoding: chunked\r\n\r\n`;

/** Sends the request twice. Each time, the server writes `response` in pieces, and then calls its socket's `ending`. */
async function converse({ request = {}, path = '/a?b=c', response = OK, ending, pieceBytes = Infinity }) {
  const simulation = new Simulation({ seed: '1', nodes: [], settings: {} });
  const seen = { connections: [], outcomes: [] };
  const serve = (socket) => {
    const received = [];
    seen.connections.push(received);
    socket.on('error', () => undefined);
    socket.on('data', async (bytes) => {
      received.push(bytes.toString('latin1').replace(/127.0.0.1:\d+/, 'node'));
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
    const client = new HttpClient({ headers: { 'X-System': 'own' } });
    for (let count = 0; count < 2; count++) {
      const http = client.to(() => ({ address, dial: address }), performance.now() + TIMEOUT_MS);
      seen.outcomes.push(await http.request('', path, request).catch(String));
      await simulation.time.sleep(TIMEOUT_MS);
    }
    client.close();
    await simulation.time.sleep(1);
  };
  await simulation.enter(talk).finally(() => simulation.end());
  return seen;
}

describe('the HTTP client', () => {
  it('should send each body with its length, on one connection', async () => {
    const head =
      '/a?b=c HTTP/1.1\r\nhost: node\r\nconnection: keep-alive\r\nx-system: own\r\ncontent-length: 2';
    for (const method of ['GET', 'POST', 'put', 'PATCH', 'DELETE', 'OPTIONS'])
      for (const body of ['é', Buffer.from('é'), new Uint8Array([0xc3, 0xa9])]) {
        const { connections } = await converse({ request: { method, body } });
        const sent = `${method.toUpperCase()} ${head}\r\n\r\n\xc3\xa9`;
        assert.deepEqual(connections, [[sent, sent]]);
      }
  });

  it("should prefer a request's headers, but for those that frame the body", async () => {
    const headers = {
      Host: 'a.test',
      'x-system': 'new',
      'Transfer-Encoding': 'chunked',
      expect: '100-continue',
    };
    const { connections } = await converse({ request: { method: 'PUT', headers, body: '1' } });
    assert.equal(
      connections[0][0],
      'PUT /a?b=c HTTP/1.1\r\nhost: a.test\r\nconnection: keep-alive\r\nx-system: new\r\ncontent-length: 1\r\n\r\n1',
    );
  });

  it('should throw a TypeError for an invalid request, and open no connection', async () => {
    const requests = [{ headers: { a: 'b\r\nc' } }, { headers: { 'a b': 'c' } }, { method: 'a b' }];
    for (const script of [...requests.map((request) => ({ request })), { path: '/a b' }]) {
      const { connections, outcomes } = await converse(script);
      assert.match(outcomes[0], /^TypeError: invalid/);
      assert.deepEqual(connections, []);
    }
  });

  it('should give cookies as a list, and join other repeated headers', async () => {
    const response = `${HEAD}Set-Cookie: a\r\nVary: a\r\nVary:  b\r\nContent-Length: 0\r\n\r\n`;
    const { outcomes } = await converse({ response });
    assert.deepEqual(
      { ...outcomes[0].headers },
      { 'set-cookie': ['a'], vary: 'a, b', 'content-length': '0' },
    );
  });

  it('should read each kind of response, in pieces of any size', async () => {
    const scripts = [
      { text: 'é', connections: 1, response: `${HEAD}Content-Length: 2\r\n\r\né` },
      {
        text: 'é\r\n0123456789',
        connections: 1,
        response: `${CHUNKED}4;x=y\r\né\r\n\r\nA\r\n0123456789\r\n0\r\nA: b\r\n\r\n`,
      },
      { text: 'ok', connections: 1, response: `HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\n${OK}` },
      { text: '', connections: 1, response: 'HTTP/1.1 204 No Content\r\n\r\n' },
      { text: '', connections: 1, response: `${HEAD}Content-Length: 0\r\n\r\n` },
      {
        text: '',
        connections: 1,
        response: `${HEAD}Connection: keep-alive\r\nContent-Length: 9\r\n\r\n`,
        request: { method: 'HEAD' },
      },
      { text: 'ok', connections: 2, response: `${HEAD}Connection: close\r\nContent-Length: 2\r\n\r\nok` },
      { text: 'ok', connections: 2, response: `${HEAD}Keep-Alive: timeout=1\r\nContent-Length: 2\r\n\r\nok` },
      { text: 'ok', connections: 2, response: OK.replace('1.1', '1.0') },
      { text: 'ok', connections: 2, response: OK, ending: 'end' },
      { text: 'ok', connections: 2, response: OK, ending: 'resetAndDestroy' },
      { text: 'until the end', connections: 2, response: `${HEAD}\r\nuntil the end`, ending: 'end' },
    ];
    for (const { text, connections, ...script } of scripts)
      for (const pieceBytes of [1, 7, Infinity]) {
        const seen = await converse({ ...script, pieceBytes });
        assert.deepEqual([seen.outcomes[1].text, seen.connections.length], [text, connections]);
      }
  });

  it('should say that a request was never sent only if it got no connection', async () => {
    assert.match((await converse({ ending: 'refuse' })).outcomes[0], /^NeverSent: connect ECONNREFUSED/);
    const incomplete = ['', HEAD, OK.slice(0, -1), `${CHUNKED}2\r\nok\r\n`];
    for (const response of incomplete)
      for (const ending of [undefined, 'end', 'resetAndDestroy']) {
        const { connections, outcomes } = await converse({ response, ending });
        assert.match(outcomes[0], /^Error: /);
        assert.equal(connections.flat().length, 2, 'each request is sent once');
      }
  });

  it('should not take a reset for the end of a body without a length', async () => {
    const { outcomes } = await converse({ response: `${HEAD}\r\nhal`, ending: 'resetAndDestroy' });
    assert.equal(outcomes[0], 'Error: read ECONNRESET');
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
      assert.match((await converse({ response })).outcomes[0], /^Error: Response .*does not match/);
  });
});
