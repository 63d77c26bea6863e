/** Compressed bodies, in the HTTP helpers, in the evidence of exchanges and in a mock. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { decodeBody } from '../../../../harness/base/content-coding.ts';
import { RECEIVED_PATH } from '../../../../harness/databases/http/received.ts';
import { httpMock } from '../../../../harness/external/app/http-mock.ts';
import { running } from '../../../../harness/index.ts';
import { clientOn, keepExchanges, listening, release } from '../../../fixtures/external/loopback.ts';

const VALUE = { name: 'Zoë' };
const TEXT = JSON.stringify(VALUE);
const BODIES = {
  gzip: gzipSync(TEXT),
  deflate: deflateSync(TEXT),
  br: brotliCompressSync(TEXT),
  zstd: zstdCompressSync(TEXT),
};

describe('a compressed body', () => {
  afterEach(release);

  it('should be decoded as fetch would', () => {
    const decode = (bytes, header) => String(decodeBody(bytes, header));
    assert.equal(decode(deflateRawSync(TEXT), 'deflate'), TEXT);
    assert.equal(decode(brotliCompressSync(BODIES.gzip), 'GZIP, br'), TEXT);
    for (const header of [undefined, 'identity', 'utf-8'])
      assert.equal(decode(Buffer.from(TEXT), header), TEXT);
    assert.equal(decode(Buffer.alloc(0), 'gzip'), '');
  });

  it('should have a limit @full', () => {
    const mebibyte = gzipSync(Buffer.alloc(2 ** 20));
    const decode = (count) => decodeBody(Buffer.concat(Array(count).fill(mebibyte)), 'gzip');
    assert.equal(decode(2).length, 2 ** 21);
    assert.throws(() => decode(257), /Content-Encoding gzip: expected at most 256 MiB/);
  });

  async function serve(encoding, body) {
    const server = createServer((_, response) =>
      response.writeHead(200, { 'content-encoding': encoding }).end(body),
    );
    const headers = { 'content-encoding': encoding };
    const exchanges = keepExchanges();
    const { perform } = await clientOn({
      system: running({ nodes: { n1: { client: await listening(server) } } }),
      exchanges,
      client: {
        get: ({ get }) => get('client', '/'),
        stream: async ({ stream }) => (await Array.fromAsync(stream('client', '/')))[0],
        fetch: async ({ reach }) =>
          (await fetch(`http://${reach.client}`, { method: 'PUT', headers, body })).json(),
        async http({ reach }) {
          const outgoing = request(`http://${reach.client}`, { method: 'PUT', headers }, (response) =>
            response.resume(),
          );
          await once(outgoing.end(body), 'close');
        },
      },
    });
    return { perform, logs: exchanges.logs };
  }

  for (const [encoding, body] of Object.entries(BODIES))
    it(`should be text for the helpers and in the evidence, in ${encoding}`, async () => {
      const { perform, logs } = await serve(encoding, body);
      for (const f of ['get', 'stream']) assert.deepEqual((await perform(f)).value, VALUE, f);
      for (const f of ['fetch', 'http']) {
        await perform(f);
        assert.partialDeepStrictEqual(logs.at(-1).exchanges, [{ body: TEXT, response: TEXT }]);
      }
    });

  it('should leave the outcome unknown if it is damaged', async () => {
    for (const [encoding, body] of Object.entries(BODIES))
      for (const f of ['get', 'stream']) {
        const { perform } = await serve(encoding, body.subarray(0, 15));
        const { type, error } = await perform(f);
        assert.equal(type, 'info');
        assert.match(error, /unexpected end of file/);
      }
  });

  it("should be decoded in a mock's record, and keep its header unless fetch has decoded it", async () => {
    const headers = { 'content-encoding': 'gzip' };
    const respond = ({ url }) => new Response(url.endsWith('/decoded') ? TEXT : BODIES.gzip, { headers });
    let server;
    const http = { createServer: (listener) => (server = createServer(listener)) };
    await httpMock(respond).main({ host: '127.0.0.1', port: 0 }, { getBuiltinModule: () => http });
    await using _ = server;
    const url = `http://127.0.0.1:${server.address().port}`;
    for (const path of ['/encoded', '/decoded'])
      assert.deepEqual(
        await (await fetch(url + path, { method: 'PUT', headers, body: BODIES.gzip })).json(),
        VALUE,
      );
    assert.deepEqual((await (await fetch(`${url}${RECEIVED_PATH}0`)).json())[0].body, VALUE);
  });
});
