/** `races -- <tests>` on tests that make races hard, or that reach servers which are not theirs. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:http';
import http2 from 'node:http2';
import { join } from 'node:path';
import { quoted } from '../../../../harness/base/shell.ts';
import { listenOnLoopback, reservePort } from '../../../../harness/cluster/ports.ts';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { splitbrain } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

describe('races inside difficult tests', () => {
  let project, servers, ports, received;
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'curl');
    requireLibraries(this);
  });
  beforeEach(async () => {
    project = copyProject('traps');
    received = [];
    const respond = ({ url }, response) => response.end(String(received.push(url)));
    const plain = createServer({ keepAliveTimeout: 0 }, respond).on(
      'clientError',
      ({ rawPacket }, socket) => {
        if (rawPacket !== undefined) received.push('login');
        socket.destroy();
      },
    );
    const datagrams = createSocket('udp4', (message) => received.push(String(message)));
    servers = [plain, http2.createServer(respond), datagrams];
    await once(datagrams.bind(0, '127.0.0.1'), 'listening');
    ports = {
      OUTSIDE_PORT: await listenOnLoopback(plain),
      OUTSIDE_HTTP2_PORT: await listenOnLoopback(servers[1]),
      OUTSIDE_UDP_PORT: datagrams.address().port,
    };
  });
  afterEach(() => {
    for (const server of servers) server.close();
    project.remove();
  });

  async function search(command, code, env = {}, flags = []) {
    const found = await searchRaces('./package.json', [...flags, '--', command], { cwd: project.path, env });
    assert.equal(found.code, code, found.output);
    return { ...found, doubted: found.doubts.map(({ sentence }) => sentence).join('\n') };
  }

  it('should race before a test drops its table or closes its pool', async () => {
    const { findings, doubts } = await search('node traps.js dropped closed', 1);
    const named = findings.map(({ kind, origin, test }) => `${kind} [${origin}] in ${test.title}`);
    assert.deepEqual(
      named.sort(),
      ['closed', 'dropped'].map((name) => `duplicate row [${name}] in ${name}`),
    );
    assert.deepEqual(doubts, []);
  });

  it('should pass although copies call mocks, throw an uncaught error, and fail a later test @full', async () => {
    const found = await search('node traps.js stub uncaught counted count mocked', 0);
    assert.deepEqual(listPairs(found, 'passed'), [
      'POST /stub,POST /stub',
      'POST /counted,POST /counted',
      'POST /mocked,POST /mocked',
    ]);
    assert.deepEqual(
      found.findings.map(({ kind }) => kind),
      ['concurrent error'],
    );
    assert.match(found.output, /again, because copies may have made them fail/);
  });

  it('should race one pair again in each test of a refusal', async () => {
    const { findings } = await search('node traps.js sameAddress samePhone', 1);
    assert.deepEqual(
      findings.map(({ test }) => test.title),
      ['samePhone'],
    );
  });

  it('should not pass tests that fail by themselves', async () => {
    assert.match((await search('node traps.js plain failing', 2)).doubted, /exit code 1 with no copy sent/);
    assert.match(
      (await search('node traps.js plain failing || true', 2)).doubted,
      /1 test failed.*"failing"/,
    );
  });

  it('should pass beside a test that is expected to fail @full', () => search('node traps.js plain todo', 0));

  it('should not pass a race behind a mutex, but find one behind a single connection @full', async () => {
    assert.match((await search('node traps.js mutex', 2)).doubted, /never overlapped, because a mutex/);
    const { findings, doubts } = await search('node traps.js poolOfOne atomicInPoolOfOne', 1);
    assert.deepEqual([findings.map(({ origin }) => origin), doubts], [['pool_of_one'], []]);
  });

  it('should race work that a request leaves to a timer @full', async () => {
    assert.equal((await search('node traps.js late', 1)).findings[0].origin, 'late');
  });

  it('should find a race beside a worker that polls @full', async () => {
    assert.deepEqual((await search('node traps.js polled', 1)).doubts, []);
  });

  it('should start PostgreSQL at a fixed address, unless another server has it @full', async () => {
    const run = (port) => {
      const url = `postgres://ann@localhost:${port}/shop`;
      return splitbrain(['races', '--database', url, '--', `DATABASE_URL=${url} node traps.js closed`], {
        cwd: project.path,
      });
    };
    const reserved = await reservePort();
    assert.match(
      (await run(reserved.port).finally(() => reserved.release())).stdout,
      /duplicate row \[closed\] at traps.js/,
    );
    assert.match((await run(ports.OUTSIDE_PORT)).stderr, /--database: another program listens on port/);
    assert.deepEqual(received, []);
  });

  it('should list each route that it cannot race, with the reason', async () => {
    const { doubted, ...found } = await search('node traps.js plain transaction oneShot schema', 2);
    assert.deepEqual(listPairs(found, 'passed'), ['POST /plain,POST /plain']);
    assert.match(doubted, /^POST \/transaction was not raced: its writes stay in an open transaction/m);
    assert.match(doubted, /^POST \/one_shot was not raced: its copy did not write to `one_shot`/m);
    assert.match(doubted, /^POST \/schema was not raced: it ran CREATE TABLE public.tenant/m);
  });

  it('should say that no hook of a runner took effect, and race all the same @full', async () => {
    const { notes } = await search('node traps.js closed', 1, { NO_RUNNER: '1' });
    assert.match(notes.join(), /No hook into Jest, Vitest, Mocha, AVA, lab or node:test took effect/);
  });

  it('should not pass tests that send nothing, or that do not load the script', async () => {
    assert.match((await search('node traps.js', 2)).doubted, /^No request reached a server/);
    const command = `NODE_OPTIONS= '${process.execPath}' traps.js plain`;
    assert.match((await search(command, 2)).doubted, /^No Node process of the tests has loaded/);
  });

  it('should let no copy reach a server that the tests have not started', async () => {
    const { doubted, output } = await search('node traps.js outside', 2, ports);
    assert.match(doubted, /^POST \/pay was not raced with POST \/cancel: it calls 127/m);
    assert.ok(!received.includes('/charge'));
    const runs = output.match(/running (?:the tests;|(?:the|some) tests again)/g).length;
    for (const way of ['fetch', 'lookup', 'agent', 'socket', 'session', 'datagram', 'program']) {
      assert.equal(received.filter((url) => url === `/${way}`).length, runs, `${way} in ${received}`);
      assert.match(doubted, new RegExp(`^POST /by_${way} was not raced: .* which copies may not do`, 'm'));
    }
    assert.match(doubted, new RegExp(`by_fetch .* add --allow 127.0.0.1:${ports.OUTSIDE_PORT} if`));
    assert.match(doubted, new RegExp(`by_datagram .* add --allow 127.0.0.1:${ports.OUTSIDE_UDP_PORT} if`));
    assert.doesNotMatch(doubted, /by_program .* --allow/);
  });

  it('should let copies reach the allowed services, and no other @full', async () => {
    const flags = [ports.OUTSIDE_PORT, ports.OUTSIDE_UDP_PORT].map((port) => `--allow=localhost:${port}`);
    const { doubts } = await search('node traps.js outside', 2, ports, flags);
    assert.deepEqual(doubts.map(({ requests }) => requests[0]).sort(), [
      'POST /by_program',
      'POST /by_session',
    ]);
    assert.ok(received.includes('/charge'));
  });

  it('should pass with an allowed port and socket, and still redirect a database driver there', async () => {
    const sink = createServer(({ url }, response) => response.end(String(received.push(url))));
    servers.push(sink);
    await once(sink.listen(join(project.path, 'sms.sock')), 'listening');
    const command = 'DATABASE_URL= PGPORT=$OUTSIDE_PORT node traps.js mail sms';
    await search(command, 0, ports, [`--allow=localhost:${ports.OUTSIDE_PORT}`, '--allow=./sms.sock']);
    assert.deepEqual([...new Set(received)], ['/mail', '/sms']);
  });

  it('should name direct calls as a cause if the tests only change data @full', async () => {
    const { doubted } = await search('node traps.js unserved', 2);
    assert.match(doubted, /but they changed data\. Handlers that tests call directly are not supported/);
    assert.doesNotMatch(doubted, /NODE_OPTIONS/);
  });

  it('should send no copies beside a connection that Node has not made, as that of a native driver', async () => {
    const command = "bash -c 'node traps.js plain 7<>/dev/tcp/127.0.0.1/$OUTSIDE_PORT'";
    const { doubted, pairs } = await search(command, 2, ports);
    assert.match(
      doubted,
      /a server at port \d+ with a driver outside JavaScript, .* stopped\. Set OUTSIDE_PORT/,
    );
    assert.deepEqual(pairs, []);
  });

  it('should stop a test that only waits beside the connection of a native driver', async () => {
    const waits = `node -e 'require("node:test")("waits", () => new Promise(() => setInterval(() => {}, 1000)))'`;
    const { doubted } = await search(
      `bash -c ${quoted(`${waits} 7<>/dev/tcp/127.0.0.1/$OUTSIDE_PORT`)}`,
      2,
      ports,
    );
    assert.match(doubted, /with a driver outside JavaScript, .* stopped/);
  });
});
