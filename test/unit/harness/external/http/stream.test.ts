import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { running } from '../../../../../harness/index.ts';
import { readMessages } from '../../../../../harness/external/http/stream.ts';
import { clientOn, listening, release } from '../../../../fixtures/external/loopback.ts';
import { until } from '../../../../support/until.ts';

async function serve(respond, read = ({ stream }) => Array.fromAsync(stream('client', '/'))) {
  const responses = [];
  const server = createServer((_, response) => respond(responses[responses.push(response) - 1]));
  const system = running({ nodes: { a: { client: await listening(server) } } });
  const client = { read, crash: () => Promise.reject(new Error('crash')) };
  return { server, responses, ...(await clientOn({ system, client })) };
}

const respondWith = (chunks, headers = {}) => ({
  status: 200,
  headers,
  body: Readable.from(chunks, { objectMode: false, highWaterMark: 1 }),
});

describe('the HTTP helper stream', () => {
  afterEach(release);

  it('should yield JSON lines, and other lines as texts', async () => {
    const { perform } = await serve((response) => response.end('{"a":1}\r\n\nplain\n2'));
    assert.deepEqual((await perform('read')).value, [{ a: 1 }, 'plain', 2]);
  });

  it('should yield complete server-sent events, however their bytes are split', async () => {
    const bytes = Buffer.from(': ping\n\nid: 1\r\ndata: é\r\ndata:b\r\n\r\ndata: half\n');
    const response = respondWith(
      [...bytes].map((byte) => Buffer.of(byte)),
      { 'content-type': 'text/event-stream' },
    );
    assert.deepEqual(await Array.fromAsync(readMessages(response)), ['é\nb']);
  });

  it('should say info after an error status or a cut, and fail without a connection', async () => {
    const busy = await serve((response) => response.writeHead(503).end('busy'));
    assert.partialDeepStrictEqual(await busy.perform('read'), { type: 'info', error: 'status 503: busy' });
    const cut = await serve((response) => response.write('1\n2', () => response.destroy()));
    assert.equal((await cut.perform('read')).type, 'info');
    cut.server.close();
    assert.equal((await cut.perform('read')).type, 'fail');
  });

  it('should not read ahead of its loop', async () => {
    let sent = 0;
    function* count() {
      while (sent < 1000) yield `${sent++}\n`;
    }
    const messages = readMessages(respondWith(count()));
    await messages.next();
    await new Promise(setImmediate);
    assert.ok(sent < 10, `${sent} lines were read`);
    assert.equal((await Array.fromAsync(messages)).length, 999);
  });

  for (const end of ['loop', 'signal', 'client'])
    it(`should outlive its operation, and close with its ${end}`, async () => {
      const stop = new AbortController();
      let messages;
      const { perform, responses } = await serve(
        (response) => response.write('1\n'),
        ({ stream }) => (messages = stream('client', '/', { signal: stop.signal })).next(),
      );
      await perform('read');
      responses[0].write('2\n');
      assert.equal((await messages.next()).value, 2);
      await { loop: () => messages.return(), signal: () => stop.abort(), client: () => perform('crash') }[
        end
      ]();
      await until(() => responses[0].closed);
    });
});
