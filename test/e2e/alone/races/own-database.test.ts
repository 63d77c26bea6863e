/** A target beside a PostgreSQL of the developer, whose address is in the project's `.env`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { runCommand } from '../../../../harness/platform/run-command.ts';
import { AS_NOBODY, WITHOUT_BARRIER, requireBarrier } from '../../../fixtures/barrier/machines.ts';
import { requireDocker } from '../../../integration/docker/engine.ts';
import { writeProject } from '../../../support/e2e/cases.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { startPostgres } from '../../../support/e2e/postgres.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { skip } from '../../../support/skip.ts';
import { DEADLINE_MS } from '../../../support/until.ts';
import { sized } from '../../../support/size.ts';

const SPLITBRAIN = [process.execPath, join(ROOT, 'harness/cli/splitbrain.js')];
const RACES = ['races', './shop.ts', '--operation-timeout=60s'];
const HOOK = 'a function of the target';
const CHILD = `a program that ${HOOK} has started`;
const REAL_ROWS = ['real one', 'real two'];

describe("a target beside the developer's own database", () => {
  let directory, server, project, otherServer;
  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'strace', 'setpriv');
    await requireBarrier(this);
    directory = temporaryDirectory();
    server = await startPostgres(directory.path);
  });
  beforeEach(async () => {
    project = temporaryDirectory();
    await query(`DROP TABLE IF EXISTS customer; CREATE TABLE customer (id serial, name text);
      INSERT INTO customer (name) VALUES ('real one'), ('real two')`);
  });
  afterEach(() => {
    otherServer?.close();
    project?.remove();
  });
  after(async () => {
    await server?.stop();
    directory?.remove();
  });

  const query = (text) =>
    withPostgres(`127.0.0.1:${server.port}`, DEADLINE_MS, (client) => client.query(text));
  const listRows = async () =>
    (await query('SELECT name FROM customer ORDER BY id')).rows.map(({ name }) => name);

  function write(part, { edits = [], address = `127.0.0.1:${server.port}` } = {}) {
    const config = { tests: [{ target: './shop.ts' }] };
    const straying = ['shop.ts', /const STRAYS = .*/, `const STRAYS: string = '${part}';`];
    writeProject('own-database', { config, edits: [straying, ...edits] }, project.path);
    writeFileSync(join(project.path, '.env'), `DB_URL=postgres://postgres@${address}/postgres\n`);
  }

  async function run(words, { prefix = [], environment = {} } = {}) {
    const line = ['-C', project.path, ...prefix, ...SPLITBRAIN, ...words];
    const { code, output } = await runCommand('env', line, { timeoutMs: DEADLINE_MS, environment });
    return { code, output: output.replaceAll(/\s+/g, ' ') };
  }

  async function assertRefused(caller, words = RACES, options = {}) {
    const { code, output } = await run(words, options);
    assert.deepEqual([code, await listRows()], [254, REAL_ROWS], output);
    assert.ok(output.includes(`${caller} connects to PostgreSQL at 127.0.0.1:${server.port}`), output);
    assert.match(output, /DB_URL in \.env/);
  }

  /** Counts the connections to a server that stands for another one of the developer. */
  async function listen(address) {
    const seen = { connections: 0 };
    otherServer = createServer((socket) => socket.destroy()).on('connection', () => seen.connections++);
    await once(otherServer.listen(address), 'listening');
    return seen;
  }

  it("should pass if all its programs and functions use splitbrain's database", async () => {
    write('nothing');
    const { code, output } = await run(RACES);
    assert.deepEqual([code, await listRows()], [0, REAL_ROWS], output);
  });

  const CALLERS = {
    migration: 'migrate',
    instance: 'app',
    'worker @full': 'cleaner',
    setup: HOOK,
    'execSync @full': CHILD,
    'mock @full': 'mail',
    'request @full': HOOK,
    'invariant @full': HOOK,
    'early pool @full': HOOK,
    'execFileSync @full': CHILD,
    'spawnSync @full': CHILD,
    'fork @full': CHILD,
  };
  for (const [title, caller] of Object.entries(CALLERS))
    it(`should stop, and keep the rows, if it strays in its ${title}`, () => {
      write(title.replace(' @full', ''));
      return assertRefused(caller);
    });

  for (const command of ['test @full', 'explore @full', 'suite @full'])
    it(`should stop in ${command} too`, () => {
      write('instance');
      const [name] = command.split(' ');
      return assertRefused('app', name === 'suite' ? [name] : [name, './shop.ts']);
    });

  it('should stop the migration of a simulated application too @full', function () {
    requirePrograms(this, 'gcc');
    write('migration');
    return assertRefused('migrate', ['explore', './shop.ts', '--runtime', 'sim']);
  });

  it('should stop for a user who is not root @full', function () {
    if (process.geteuid() !== 0) skip(this, 'only root can become another user');
    write('migration');
    chmodSync(project.path, 0o777);
    const environment = { HOME: project.path, TMPDIR: project.path, NODE_COMPILE_CACHE: project.path };
    return assertRefused('migrate', RACES, { prefix: AS_NOBODY, environment });
  });

  it('should reach that database if the barrier is switched off', async () => {
    write('migration');
    const { output } = await run(RACES, { environment: { SPLITBRAIN_BARRIER: 'off' } });
    assert.deepEqual(await listRows(), [], output);
  });

  describe('whose migration calls Docker', () => {
    const CLIENT = `node -e 'net.connect("docker.sock").on("error", () => {})'`;
    const MIGRATIONS = {
      'in a target': {
        edits: [['shop.ts', /migrate: .*/, `migrate: ${JSON.stringify(CLIENT)},`]],
        words: RACES,
      },
      'as --migrate @full': { words: ['races', '--migrate', CLIENT, '--', 'true'] },
    };
    for (const [place, { edits, words }] of Object.entries(MIGRATIONS))
      it(`should stop ${place}, and reach the socket only with the barrier off`, async () => {
        write('nothing', { edits });
        const seen = await listen({ path: join(project.path, 'docker.sock') });
        const { code, output } = await run(words);
        assert.deepEqual([code, seen.connections], [254, 0], output);
        assert.match(output, /connects to Docker or Podman.*psql "\$DATABASE_URL"/);
        await run(words, { environment: { SPLITBRAIN_BARRIER: 'off' } });
        assert.equal(seen.connections, 1);
      });

    it('should keep the real client from the engine in DOCKER_HOST, also without the barrier @full', async function () {
      requirePrograms(this, 'docker');
      write('nothing', { address: '127.0.0.1:1' });
      const path = join(project.path, 'engine');
      const seen = await listen({ path });
      const words = ['races', '--migrate', 'docker exec db psql', '--', 'true'];
      const environment = { DOCKER_HOST: `unix://${path}` };
      for (const prefix of [[], WITHOUT_BARRIER]) {
        const { code, output } = await run(words, { prefix, environment });
        assert.deepEqual([code, seen.connections], [254, 0], output);
      }
      await run(words, { environment: { ...environment, SPLITBRAIN_BARRIER: 'off' } });
      assert.ok(seen.connections > 0);
    });
  });

  describe('on a machine without the barrier', () => {
    const touching = [['shop.ts', /migrate: .*/, "migrate: 'touch ran && node reset.js',"]];
    const hasRun = () => existsSync(join(project.path, 'ran'));

    const others = sized({
      quick: [],
      full: [['races', '--', 'touch ran'], ['test', './shop.ts'], ['suite']],
    });
    for (const words of [RACES, ...others])
      it(`should run nothing in ${words.slice(0, 2).join(' ')}, and give the address and the remedies`, async () => {
        write('nothing', { edits: touching });
        const { code, output } = await run(words, { prefix: WITHOUT_BARRIER, environment: { CI: 'true' } });
        assert.deepEqual([code, hasRun()], [254, false], output);
        assert.ok(output.includes(`PostgreSQL at 127.0.0.1:${server.port} (DB_URL in .env)`), output);
        assert.match(output, /Stop the local servers.*SPLITBRAIN_BARRIER=off/);
      });

    it('should go on if no server listens there @full', async function () {
      if (process.geteuid() !== 0) skip(this, 'only root can hide the databases that this machine may have');
      write('nothing', { edits: touching });
      // The namespaces have none of this machine's ports and sockets.
      const script = 'ip link set lo up && mount -t tmpfs none /run && exec "$@"';
      const prefix = ['unshare', '--net', '--mount', 'sh', '-c', script, 'sh', ...WITHOUT_BARRIER];
      const { code, output } = await run(RACES, { prefix });
      assert.deepEqual([code, hasRun()], [0, true], output);
    });
  });

  describe('in containers @full', () => {
    before(requireDocker);

    it('should stop before an instance reaches a database on another host, unless the barrier is off', async () => {
      const bridge = await findEngine().ask('inspect', (docker) => docker.getNetwork('bridge').inspect());
      // This machine has the first address of the subnet.
      const host = bridge.IPAM.Config[0].Subnet.replace(/0\/\d+$/, '1');
      const seen = await listen({ host, port: 0 });
      const { port } = otherServer.address();
      writeFileSync(join(project.path, '.env'), `DB_URL=postgres://${host}:${port}/shop`);
      const script = `net.connect(${port}, '${host}').on('error', () => {}).on('close', () => process.exit(1))`;
      const target = `import { app, defineTarget, httpMock } from 'splitbrain';
        import { readWrite } from 'splitbrain/workloads';
        export default defineTarget({
          name: 'shop',
          system: app({
            uses: { mail: httpMock(() => new Response()) },
            image: { debian: [] },
            command: 'node',
            args: ['-e', ${JSON.stringify(script)}],
            instances: 1,
          }),
          client: { read() {}, write() {} },
          workloads: [readWrite],
        });`;
      writeFileSync(join(project.path, 'shop.mts'), target);
      const words = ['test', './shop.mts', '--runtime', 'docker'];
      const { code, output } = await run(words);
      assert.deepEqual([code, seen.connections], [254, 0], output);
      assert.ok(
        output.includes(`app connects to PostgreSQL at a host outside the test, port ${port}`),
        output,
      );
      await run(words, { environment: { SPLITBRAIN_BARRIER: 'off' } });
      assert.ok(seen.connections > 0);
    });
  });
});
