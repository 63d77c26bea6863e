/** The barrier around a command, with clients in Python. Each server says its name, and keeps what it gets. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { choosePort } from '../../../../harness/cluster/ports.ts';
import { prepareBarrier, readReports } from '../../../../harness/project/barrier/barrier.ts';
import { AS_NOBODY, requireBarrier } from '../../../fixtures/barrier/machines.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { drainLoopback, until } from '../../../support/until.ts';

const CLIENTS = join(ROOT, 'test/fixtures/barrier/clients.py');
const hex = (bytes) => Buffer.from(bytes, 'latin1').toString('hex');
const STARTUP = '\0\0\0\x12\0\x03\0\0user\0ann\0\0';
const FLUSH = '*1\r\n$8\r\nFLUSHALL\r\n';
const GET = 'GET / HTTP/1.1\r\n\r\n';
const TLS = '\x16\x03\x01\0\x04test';
const MYSQL_GREETING = 'J\0\0\0\n8.4.2\0';

describe('the barrier', () => {
  let directory, servers, routes;
  before(async function () {
    requirePrograms(this, 'python3', 'setpriv');
    await requireBarrier(this);
  });
  beforeEach(async () => {
    directory = temporaryDirectory();
    servers = [];
    const [postgres, mysql, redis] = await Promise.all([
      serve('our postgres'),
      serve('our mysql', { greeting: 'our greeting, ' }),
      serve('our redis'),
    ]);
    routes = {
      servers: { postgres: postgres.port, mysql: mysql.port, redis: redis.port },
      ownPorts: [],
      kinds: {},
    };
  });
  afterEach(() => {
    for (const server of servers) server.close();
    directory.remove();
  });

  /** Responds when the client has ended its side, with its name and the number of bytes. */
  async function serve(name, { greeting = '', path, host = '127.0.0.1' } = {}) {
    const seen = { connections: 0, bytes: 0 };
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      seen.connections++;
      socket.on('error', () => undefined).write(greeting, 'latin1');
      socket.on('data', ({ length }) => (seen.bytes += length));
      socket.on('end', () => socket.end(`${name} got ${socket.bytesRead}`));
    });
    servers.push(server);
    await once(server.listen(path === undefined ? { host, port: 0 } : { path }), 'listening');
    const { port } = server.address();
    return { seen, port, address: path?.replace('\0', '@') ?? `${host}:${port}` };
  }

  async function start(words, prefix = []) {
    const enclose = await prepareBarrier();
    const command = {
      command: words[0],
      args: words.slice(1),
      env: { ...process.env, NODE_OPTIONS: '--no-warnings' },
    };
    const { command: program, args, env } = enclose(command, { directory: directory.path, routes });
    const [first, ...rest] = [...prefix, program, ...args];
    return spawn(first, rest, { cwd: directory.path, env, stdio: ['ignore', 'pipe', 'pipe', 'pipe'] });
  }

  async function run(words, prefix) {
    const child = await start(words, prefix);
    const [output, errors] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ]);
    return (errors + output).trim();
  }

  const client = (...words) => run(['python3', CLIENTS, ...words]);
  /** Several clients behind one barrier. Returns their lines. */
  async function clients(...lines) {
    const script = lines.map((words) => `python3 "$0" ${words.join(' ')}`).join('\n');
    return (await run(['sh', '-c', script, CLIENTS])).split('\n');
  }

  async function assertUntouched(...users) {
    await drainLoopback();
    assert.deepEqual(
      users.map(({ seen }) => seen.bytes),
      users.map(() => 0),
    );
  }

  it("should lead each database to splitbrain's server by its first bytes, at any address", async () => {
    const users = await Promise.all([
      serve('theirs'),
      serve('theirs', { host: '127.0.0.2' }),
      serve('theirs', { path: join(directory.path, 'any') }),
      serve('theirs', { path: `\0${basename(directory.path)}` }),
    ]);
    const mysql = await serve('theirs', { greeting: MYSQL_GREETING });
    symlinkSync('any', join(directory.path, 'link'));
    const addresses = [...users.map(({ address }) => address), `::ffff:${users[0].address}`, './link'];
    const lines = await clients(
      ...addresses.map((address) => ['talk', address, hex(STARTUP)]),
      ['talk', users[0].address, hex(FLUSH)],
      ['talk', users[0].address, hex('FLUSHALL\n')],
      ['talk', mysql.address, 'wait', hex('login')],
    );
    assert.deepEqual(lines, [
      ...addresses.map(() => 'our postgres got 18'),
      'our redis got 18',
      'our redis got 9',
      'our greeting, our mysql got 5',
    ]);
    await assertUntouched(...users, mysql);
  });

  it('should pass on the bytes of other services in both directions, and add none', async () => {
    const web = await serve('web');
    const mail = await serve('mail', { greeting: '220 ' });
    const docker = await serve('docker', { path: join(directory.path, 'docker.sock') });
    const lines = await clients(
      ['talk', web.address, hex(GET)],
      ['talk', web.address, hex(TLS)],
      ['talk', mail.address, 'wait', hex('EHLO')],
      ['talk', docker.address, hex(GET)],
      ['send_much', web.address, 20_000_000],
    );
    assert.deepEqual(lines, [
      'web got 18',
      'web got 9',
      '220 mail got 4',
      'docker got 18',
      'web got 20000000',
    ]);
    assert.deepEqual(
      [web, mail, docker].map(({ seen }) => seen.connections),
      [3, 1, 1],
    );
  });

  it('should not dial an address that the project names as a database, unless the client speaks HTTP', async () => {
    const [postgres, mysql, web] = await Promise.all([serve('theirs'), serve('theirs'), serve('web')]);
    routes.kinds = { [postgres.port]: 'postgres', [mysql.port]: 'mysql', [web.port]: 'redis' };
    const lines = await clients(
      ['talk', postgres.address, hex('anything')],
      ['talk', mysql.address, 'wait'],
      ['talk', './missing/.s.PGSQL.5432', hex(STARTUP)],
      ['talk', web.address, hex(GET)],
    );
    assert.deepEqual(lines, [
      'our postgres got 8',
      'our greeting, our mysql got 0',
      'our postgres got 18',
      'web got 18',
    ]);
    assert.deepEqual([postgres.seen.connections, mysql.seen.connections], [0, 0]);
  });

  it('should recognise a login that arrives in parts', async () => {
    const user = await serve('theirs');
    const script = `const socket = net.connect(${user.port}, '127.0.0.1');
      socket.write(Buffer.from('${hex(STARTUP.slice(0, 4))}', 'hex'));
      const timer = setInterval(() => {
        if (!fs.existsSync('arrived')) return;
        clearInterval(timer);
        socket.end(Buffer.from('${hex(STARTUP.slice(4))}', 'hex')).pipe(process.stdout);
      }, 5)`;
    const running = run([process.execPath, '-e', script]);
    await until(() => user.seen.bytes === 4);
    mkdirSync(join(directory.path, 'arrived'));
    assert.deepEqual([await running, user.seen.bytes], ['our postgres got 18', 4]);
  });

  it('should end and report a connection that cannot be redirected', async () => {
    const user = await serve('theirs');
    delete routes.servers.redis;
    assert.match(await client('talk', user.address, hex(FLUSH), 'wait'), /^ECONNRESET$/);
    const foreign = { cause: 'no server', kind: 'redis', address: user.address };
    assert.deepEqual(readReports(directory.path, 'foreign')[0], foreign);
    await assertUntouched(user);
  });

  it('should tell a Redis by its program if the client begins with TLS', async function () {
    requirePrograms(this, 'redis-server');
    const [port, path] = [await choosePort(), join(directory.path, 'any')];
    const redis = spawn('redis-server', [
      '--port',
      port,
      '--bind',
      '127.0.0.1',
      '--unixsocket',
      path,
      '--save',
      '',
    ]);
    const exit = once(redis, 'exit');
    try {
      let log = '';
      redis.stdout.on('data', (chunk) => (log += chunk));
      await until(() => /ready to accept/i.test(log));
      const lines = await clients(
        ...[`127.0.0.1:${port}`, path].map((address) => ['talk', address, hex(TLS), 'wait']),
      );
      assert.doesNotMatch(lines.join(), /got|ERR/);
      const foreign = { cause: 'unsupported', kind: 'redis', address: `127.0.0.1:${port}` };
      assert.deepEqual(readReports(directory.path, 'foreign')[0], foreign);
      assert.equal(await client('talk', path, hex('HDEL a b\n')), 'our redis got 9');
    } finally {
      redis.kill();
      await exit;
    }
  });

  it("should give a client the server's errors and address", async () => {
    const web = await serve('web', { host: '127.0.0.2' });
    const docker = await serve('docker', { path: join(directory.path, 'docker.sock') });
    const lines = await clients(
      ['peer', web.address],
      ['peer', docker.address],
      ['peer', `127.0.0.1:${await choosePort()}`],
      ['peer', './missing'],
    );
    assert.deepEqual(lines, [web.address, docker.address, 'ECONNREFUSED', 'ENOENT']);
  });

  it('should leave a connection to a slow server pending, until that server accepts or refuses it', async () => {
    const lines = await clients(['slow', 'accepts'], ['slow', 'closes']);
    assert.deepEqual(lines, ['EINPROGRESS True None', 'EINPROGRESS True ECONNREFUSED']);
  });

  it('should close the ways to connect that it cannot see', async () => {
    const user = await serve('theirs');
    assert.match(
      (await clients(['fast_open', user.address, hex(FLUSH)], ['io_uring'])).join(),
      /^E\w+SUPP?,ENOSYS$/,
    );
    assert.equal(user.seen.connections, 0);
  });

  it('should refuse a program that hides its memory, for a user who is not root', async () => {
    const user = await serve('theirs');
    chmodSync(directory.path, 0o777);
    const prefix = process.geteuid() === 0 ? AS_NOBODY : [];
    assert.match(await run(['python3', CLIENTS, 'hidden', user.address], prefix), /cannot check[^]*EACCES$/);
    assert.equal(
      await run(['python3', CLIENTS, 'talk', user.address, hex(FLUSH)], prefix),
      'our redis got 18',
    );
    await assertUntouched(user);
  });

  it('should leave a fake database in a Node process alone, but not another server with its port', async () => {
    const user = await serve('theirs', { host: '127.0.0.2' });
    const script = `const { text } = require('stream/consumers');
      const talk = (host) => text(net.connect(${user.port}, host).end('FLUSHALL\\n'));
      const fake = net.createServer((socket) => socket.resume().end('fake'));
      fake.listen(${user.port}, '127.0.0.1', async () => {
        console.log(await talk('127.0.0.1'), await talk('127.0.0.2'));
        fake.close();
      })`;
    assert.equal(await run([process.execPath, '-e', script]), 'fake our redis got 9');
    await assertUntouched(user);
  });

  it('should keep a client from a tunnel that the command has started', async () => {
    const script = "net.connect('tunnel').end('FLUSHALL\\n').pipe(process.stdout)";
    assert.equal(await client('tunnel', process.execPath, '-e', script), 'our redis got 9tunnel got 0');
  });

  it('should let the processes of the command pass descriptors, and stop their daemons', async () => {
    assert.deepEqual(await clients(['pass_descriptor'], ['stop_daemon']), ['passed', 'gone']);
  });

  it('should give the command its variables, and end as the command does', async () => {
    assert.equal(await run(['sh', '-c', 'echo $NODE_OPTIONS']), '--no-warnings');
    assert.deepEqual(await once(await start(['sh', '-c', 'exit 7']), 'close'), [7, null]);
    assert.deepEqual(await once(await start(['sh', '-c', 'kill -TERM $$']), 'close'), [null, 'SIGTERM']);
  });

  it('should let no connection through once its own process is killed', async () => {
    const user = await serve('theirs');
    const script = `kill -KILL $PPID; python3 "$0" talk ${user.address} ${hex(FLUSH)}`;
    assert.equal(await run(['sh', '-c', script, CLIENTS]), 'ENOSYS');
    assert.equal(user.seen.connections, 0);
  });
});
