/** What a user hears on a machine without the barrier, or if the barrier hinders a program. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { listNamedAddresses } from '../../../../../harness/project/addresses.ts';
import { explainBarrierFailure, explainSelfTest } from '../../../../../harness/project/barrier/barrier.ts';
import {
  describeExposure,
  listExposed,
  listUsualAddresses,
} from '../../../../../harness/project/barrier/exposure.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { drainLoopback } from '../../../../support/until.ts';

describe('the databases that are exposed without the barrier', () => {
  let project, server, bytes;
  beforeEach(() => {
    project = temporaryDirectory();
    bytes = 0;
    server = createServer((socket) => socket.on('data', ({ length }) => (bytes += length)));
  });
  afterEach(() => {
    server.close();
    project.remove();
  });

  async function listen(address = { host: '127.0.0.1', port: 0 }) {
    await once(server.listen(address), 'listening');
    return server.address().port;
  }

  async function list(files, shell = {}) {
    for (const [name, text] of Object.entries({ 'package.json': '{}', ...files })) {
      mkdirSync(dirname(join(project.path, name)), { recursive: true });
      writeFileSync(join(project.path, name), text);
    }
    const lines = await listExposed(listNamedAddresses(project.path, shell));
    return lines.map((line) => line.replace(/(?<= in ).*\//, '')).sort();
  }

  it('should have the remote servers of the shell and of every env file, without their logins', async () => {
    const files = {
      '.env':
        '\uFEFFDATABASE_URL="postgres://ann:hunter2@db.invalid:5433/shop"\r\nMAIL_HOST=mail.invalid\r\n',
      '.env.production': Buffer.from(
        '# Größe\nDB_HOST=192.0.2.7\nDB_PORT=6000\nDB_PASSWORD=hunter2',
        'latin1',
      ),
      'prisma/.env': 'DATABASE_URL=mysql://root@prisma.invalid/shop',
    };
    assert.deepEqual(await list(files, { REDIS_URL: 'rediss://:hunter2@cache.invalid' }), [
      'MySQL at prisma.invalid:3306 (DATABASE_URL in .env)',
      'PostgreSQL at 192.0.2.7:6000 (DB_HOST in .env.production)',
      'PostgreSQL at db.invalid:5433 (DATABASE_URL in .env)',
      'Redis at cache.invalid:6379 (REDIS_URL in your shell)',
    ]);
  });

  it('should lack the remote hosts of an example, of a comment and of a placeholder', async () => {
    const files = {
      '.env.example': 'DATABASE_URL=postgres://user:password@your-host.invalid/shop',
      '.env': '# DATABASE_URL=postgres://old.invalid/shop\nREDIS_HOST=<your.host>',
    };
    assert.deepEqual(await list(files), []);
  });

  const LOCAL = {
    'a URL': (port) => ({ '.env': `DATABASE_URL=postgres://localhost:${port}/shop` }),
    "a URL's options": (port) => ({ '.env': `DATABASE_URL=postgres:///shop?host=127.0.0.1&port=${port}` }),
    'a port alone': (port) => ({ '.env.local': `PGPORT=${port}` }),
    'an example': (port) => ({ '.env.example': `DB_HOST=localhost\nDB_PORT=${port}` }),
    'a Compose file': (port) => ({
      'compose.yaml': `services:\n  db:\n    image: postgres:16\n    ports: ["${port}:5432"]`,
    }),
  };
  for (const [place, write] of Object.entries(LOCAL))
    it(`should have a local server in ${place} only while it listens, and send it nothing`, async () => {
      const port = await listen();
      assert.match((await list(write(port))).join('\n'), new RegExp(`^PostgreSQL at [\\w.]+:${port} .*$`));
      await drainLoopback();
      assert.equal(bytes, 0);
      await once(server.close(), 'close');
      assert.deepEqual(await list(write(port)), []);
    });

  it('should have a usual socket only while it listens', async () => {
    const path = join(project.path, 'mysql.sock');
    const listSockets = () =>
      listExposed(listUsualAddresses([project.path]).filter(({ to }) => to.host === ''));
    await listen({ path });
    assert.deepEqual(await listSockets(), [`MySQL at ${path} (its usual socket)`]);
    await once(server.close(), 'close');
    writeFileSync(path, '');
    assert.deepEqual(await listSockets(), []);
  });

  it('should try the usual port of each database', () => {
    assert.deepEqual(
      listUsualAddresses([])
        .map(({ to }) => `${to.host}:${to.endpoint}`)
        .sort(),
      ['localhost:3306', 'localhost:5432', 'localhost:6379'],
    );
  });

  it('should not show a password that a URL has in an unusual form', async () => {
    const urls = [
      'ann:hunter2?x@a.invalid',
      'ann:hunter2/x@b.invalid',
      'ann:x@hunter2@c.invalid',
      'd.invalid/shop?password=hunter2',
    ];
    const lines = await list({ '.env': urls.map((url, at) => `DB${at}_URL=postgres://${url}`).join('\n') });
    assert.equal(lines.length, urls.length);
    assert.doesNotMatch(lines.join(), /hunter2/);
  });

  it('should fit a screen, with the remedies', () => {
    const many = Array.from({ length: 40 }, (_, at) => `Redis at host${at}\u001b[2J`);
    const message = describeExposure('it needs Linux', many);
    assert.match(message, /host9.*\n {2}30 more addresses\n.*SPLITBRAIN_BARRIER=off.*\n.*it needs Linux/);
    assert.ok(!message.includes('\u001b'));
  });
});

describe('the explanation of a failure', () => {
  it('should name what the self-test has lacked', () => {
    assert.match(explainSelfTest("Error: Cannot find package 'koffi'"), /optional dependencies/);
    assert.match(explainSelfTest("splitbrain's barrier has failed: seccomp: EBUSY"), /WSL/);
    assert.match(explainSelfTest('\nTypeError: odd\n'), /self-test has failed: TypeError: odd/);
  });

  it('should blame the barrier if sudo could not gain rights, and for no other error of sudo', () => {
    const output = 'sudo: The "no new privileges" flag is set, which prevents sudo from running as root.';
    assert.match(explainBarrierFailure(output), /behind the barrier.*SPLITBRAIN_BARRIER=off/);
    assert.equal(explainBarrierFailure('sudo: a password is required'), undefined);
  });
});
