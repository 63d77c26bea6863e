import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, request as httpRequest } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { UsageError } from '../../../../../../harness/base/errors.ts';
import { quoted } from '../../../../../../harness/base/shell.ts';
import { listenOnLoopback } from '../../../../../../harness/cluster/ports.ts';
import { HttpClient } from '../../../../../../harness/external/http/client.ts';
import { processStart } from '../../../../../../harness/platform/owner.ts';
import { RouteNames } from '../../../../../../harness/races/planning/route-names.ts';
import { AppProfile } from '../../../../../../harness/races/profile/profile.ts';
import { FileWriters } from '../../../../../../harness/races/execution/file-writers.ts';
import { recordRequests } from '../../../../../../harness/races/sources/record/record.ts';
import { Recorder } from '../../../../../../harness/races/sources/record/recorder.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';
import { DEADLINE_MS, drainLoopback, until } from '../../../../../support/until.ts';

describe('recordRequests', () => {
  let directory, server, address, client, changes, received, routes;

  const write = () =>
    changes.push({ kind: 'row', service: 'db', table: 'item', key: [], before: null, after: { n: 1 } });
  const access = () => {
    const reach = { http: address };
    const http = client.to(() => ({ address, dial: address }), performance.now() + DEADLINE_MS);
    return { reach, advertised: reach, ...http };
  };

  beforeEach(async () => {
    directory = temporaryDirectory();
    client = new HttpClient();
    changes = [];
    received = [];
    routes = {};
    // By default a POST writes.
    server = createServer(async (request, response) => {
      const { method, url, headers } = request;
      received.push({ method, url, headers, body: await buffer(request) });
      if (routes[url] !== undefined) return routes[url](response, request);
      if (method === 'POST') write();
      response.end('done');
    });
    address = `127.0.0.1:${await listenOnLoopback(server)}`;
  });

  afterEach(() => {
    client.close();
    server.close().closeAllConnections();
    directory.remove();
  });

  async function record(command, { settle = async () => [], log = {}, ...options } = {}) {
    const unraced = [];
    const recorder = new Recorder({
      onUnraced: (name, reason) => unraced.push(`${name}: ${reason}`),
      noise: new AppProfile().noise,
      routes: new RouteNames(new AppProfile().ignored),
      log: {
        mark: async () => [changes.length],
        read: async ([since]) => changes.slice(since),
        findBarrier: () => undefined,
        ...log,
      },
      settle,
    });
    const recording = await recordRequests({
      fileWriters: new FileWriters(),
      command,
      recorder,
      file: join(directory.path, 'record.log'),
      system: {
        entries: ['app-1'],
        access,
        databases: () => [{ name: 'main-db', wire: 'redis', address: '127.0.0.1:1' }],
      },
      say: () => undefined,
      signal: new AbortController().signal,
      ...options,
    });
    return { ...recording, ...(await recorder.finishSegment()), secrets: [...recorder.secrets], unraced };
  }

  /** The test sends the requests itself, while the command waits. */
  async function recordWhile(send, { exitCode = 0, ...options } = {}) {
    const done = join(directory.path, 'done');
    const announced = Promise.withResolvers();
    const say = (line) => announced.resolve(/http:[^;]+/.exec(line)?.[0]);
    const command = `until [ -e ${quoted(done)} ]; do sleep 0.02; done; exit ${exitCode}`;
    const sending = announced.promise.then(send).finally(() => writeFileSync(done, ''));
    return (await Promise.all([record(command, { say, ...options }), sending]))[0];
  }

  const post = async (url, options = {}) => (await fetch(url, { method: 'POST', ...options })).text();
  const listStarts = ({ states }) => states.map(({ recorded, start }) => `${recorded} from ${start}`);

  it('gives the state before each request that wrote, the latest first, also after a test has written', async () => {
    routes['/visit'] = (response) => response.end(String(write()));
    routes['/search'] = (response) => response.end();
    const recording = await recordWhile(async (url) => {
      await post(`${url}/first`);
      write();
      await post(`${url}/search`);
      await fetch(`${url}/visit`);
      await fetch(`${url}/page`);
    });
    assert.deepEqual(listStarts(recording), ['GET /visit from 2', 'POST /first from 0']);
    assert.deepEqual([recording.unknownReasons, recording.notes], [[], []]);
  });

  it('lets requests through one at a time, and responds only when their work has settled', async () => {
    const events = [];
    const settle = async () => {
      await drainLoopback();
      events.push(`settled ${received.length}`);
    };
    const send = (url, path) => post(url + path).then(() => events.push(path));
    const recording = await recordWhile((url) => Promise.all([send(url, '/a'), send(url, '/b')]), { settle });
    const [first, second] = received.map(({ url }) => url);
    assert.deepEqual(events, ['settled 1', first, 'settled 2', second]);
    assert.deepEqual(listStarts(recording), [`POST ${second} from 1`, `POST ${first} from 0`]);
  });

  it('sends the same bytes and headers again, hides what they hold, and writes none of it to disk', async () => {
    const body = gzipSync(JSON.stringify({ password: 'correct horse' }));
    const { states, secrets } = await recordWhile((url) =>
      post(`${url}/a?b=c`, {
        body,
        headers: { origin: url, cookie: 'sid=0123456789', 'content-encoding': 'gzip' },
      }),
    );
    const { status, text } = await states[0].requests['POST /a'](access());
    assert.deepEqual([status, text], [200, 'done']);
    for (const { headers } of received) delete headers.connection;
    assert.deepEqual(received[1], received[0]);
    assert.deepEqual(received[0].body, body);
    assert.equal(received[0].headers.origin, `http://${received[0].headers.host}`);
    assert.deepEqual(secrets, ['0123456789', 'correct horse']);
    assert.deepEqual(readdirSync(directory.path).sort(), ['done', 'record.log']);
  });

  it('turns a redirect to the instance into one to the proxy, and leaves others alone', async () => {
    routes['/own'] = (response) => response.writeHead(302, { location: `http://${address}/a?b` }).end();
    routes['/other'] = (response) => response.writeHead(302, { location: 'https://pay.test/a' }).end();
    await recordWhile(async (url) => {
      const locate = async (path) =>
        (await fetch(url + path, { redirect: 'manual' })).headers.get('location');
      assert.equal(await locate('/own'), `${url}/a?b`);
      assert.equal(await locate('/other'), 'https://pay.test/a');
    });
  });

  it('records beside server-sent events, a long poll and a WebSocket', async () => {
    let poll;
    routes['/poll'] = (response) => (poll = response);
    routes['/events'] = (response) =>
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('hi');
    server.on('upgrade', (_, socket) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n');
      socket.on('error', () => undefined).pipe(socket);
    });
    const recording = await recordWhile(async (url) => {
      const event = await (await fetch(`${url}/events`)).body.getReader().read();
      assert.equal(Buffer.from(event.value).toString(), 'hi');
      const upgrade = httpRequest(url, { headers: { connection: 'upgrade', upgrade: 'echo' } }).end();
      const [, socket] = await once(upgrade, 'upgrade');
      const polled = fetch(`${url}/poll`);
      await until(() => poll);
      await post(`${url}/a`);
      poll.end('news');
      assert.equal(await (await polled).text(), 'news');
      assert.equal(String(await once(socket.end('ping'), 'data')), 'ping');
    });
    assert.deepEqual(listStarts(recording), ['POST /a from 0']);
    assert.deepEqual(recording.notes, ['The messages of 1 WebSocket were not raced.']);
  });

  it('records a request that offers HTTP/2, and one whose client has left', async () => {
    let leaving;
    routes['/left'] = async (response) => {
      leaving.destroy();
      await drainLoopback();
      response.end(String(write()));
    };
    const recording = await recordWhile(async (url) => {
      leaving = httpRequest(`${url}/left`, { method: 'POST' }).end();
      await once(leaving, 'error');
      const headers = { connection: 'upgrade', upgrade: 'h2c' };
      await once(httpRequest(`${url}/java`, { method: 'POST', headers }).end(), 'response');
    });
    assert.deepEqual(listStarts(recording), ['POST /java from 1', 'POST /left from 0']);
  });

  it('passes on a request that calls the application itself', async () => {
    routes['/outer'] = async (response, { headers }) =>
      response.end(await post(`http://${headers.host}/inner`));
    const recording = await recordWhile(async (url) => {
      assert.equal(await (await fetch(`${url}/outer`)).text(), 'done');
    });
    assert.deepEqual(listStarts(recording), ['POST /inner from 0']);
  });

  it('passes on large bodies, and reports that they are not raced', async () => {
    const large = 'x'.repeat(5 * 2 ** 20);
    routes['/export'] = (response) => response.end(large);
    const recording = await recordWhile(async (url) => {
      await post(`${url}/small`, { body: 'x'.repeat(2 ** 20) });
      assert.equal((await post(`${url}/export`)).length, large.length);
      await post(`${url}/upload`, { body: large });
    });
    assert.equal(received[2].body.length, large.length);
    assert.deepEqual(listStarts(recording), ['POST /small from 0']);
    assert.match(recording.unraced.join('\n'), /^POST \/export: .*above 1 MiB.*\nPOST \/upload: [^\n]*$/);
  });

  it('responds with 502 if the application hangs up, and gives no pass to a recording without writes', async () => {
    routes['/crash'] = (response) => response.destroy();
    const { unknownReasons } = await recordWhile(async (url) => {
      assert.equal((await fetch(`${url}/crash`, { method: 'POST' })).status, 502);
      await fetch(`${url}/page`);
    });
    assert.match(
      unknownReasons.join(),
      /^No recorded request succeeded and changed data \(2 requests, 1 refused or failed\)/,
    );
  });

  it('gives no pass to a command that fails, and keeps its requests', async () => {
    const recording = await recordWhile((url) => post(`${url}/a`), { exitCode: 3 });
    assert.match(
      recording.unknownReasons.join(),
      /^The recorded command failed with exit code 3.*record\.log\.$/,
    );
    assert.deepEqual(listStarts(recording), ['POST /a from 0']);
  });

  it('gives no pass to a command that sends nothing, keeps its output, and tells it the addresses', async () => {
    const { unknownReasons } = await record('echo $BASE_URL; echo $SPLITBRAIN_MAIN_DB_URL >&2');
    assert.match(unknownReasons.join(), /^No request was recorded\. .*SPLITBRAIN_URL/);
    const output = readFileSync(join(directory.path, 'record.log'), 'utf8');
    assert.match(output, /^http:\/\/127\.0\.0\.1:\d+\nredis:\/\/127\.0\.0\.1:1\n$/);
  });

  it('rejects a command that is not found', async () => {
    await assert.rejects(record('./no-such-command'), UsageError);
  });

  it('rejects with an error of the log', async () => {
    const log = { mark: () => Promise.reject(new Error('the database is gone')) };
    const recording = recordWhile((url) => post(`${url}/a`).catch(() => undefined), { log });
    await assert.rejects(recording, /the database is gone/);
  });

  it('ends the command with the signal, and a child that ignores SIGTERM', async () => {
    const file = join(directory.path, 'pid');
    const stop = new AbortController();
    const child = 'trap "" TERM; echo $$ > "$0.new"; mv "$0.new" "$0"; exec sleep 600';
    const recording = record(`sh -c '${child}' ${quoted(file)} & wait`, { signal: stop.signal });
    await until(() => existsSync(file));
    const pid = Number(readFileSync(file, 'utf8'));
    assert.notEqual(processStart(pid), undefined);
    stop.abort();
    assert.match((await recording).unknownReasons[0], /stopped early/);
    await until(() => processStart(pid) === undefined);
  });
});
