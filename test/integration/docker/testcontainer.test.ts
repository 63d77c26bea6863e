/** Services whose containers the user builds with testcontainers. docs/tasks/testcontainers.md uses a real module. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { GenericContainer, Wait } from 'testcontainers';
import { listenOnLoopback } from '../../../harness/cluster/ports.ts';
import { ChangeLog } from '../../../harness/external/change-log.ts';
import { CREDENTIALS } from '../../../harness/databases/credentials.ts';
import { serviceAsProcesses } from '../../../harness/external/processes/runtime.ts';
import { app, testcontainer } from '../../../harness/index.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { LABEL } from '../../../harness/platform/docker/labels.ts';
import { inspectMachine } from '../../../harness/platform/docker/machine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { ownMark } from '../../../harness/platform/owner.ts';
import { Chatters } from '../../fixtures/external/chatter.ts';
import { buildStandIn } from '../../fixtures/external/stand-in-images.ts';
import { requireDocker } from './engine.ts';
import { remainsOf } from './fixture.ts';

const MACHINE = await inspectMachine();
/** Appends each path to a file, and responds with the file. */
const DIARY = `
  http.createServer(({ url }, response) => {
    fs.appendFileSync('/data/diary', url);
    response.end(fs.readFileSync('/data/diary'));
  }).listen(80, () => console.log('diary is open'))`;

function createApp(db) {
  const system = app({
    uses: { db },
    instances: 1,
    command: process.execPath,
    args: ['-e', "net.createServer().listen(process.env.PORT, '127.0.0.1'); console.log(process.env.URL)"],
    env: ({ db: { url }, port }) => ({ URL: url, PORT: port }),
  });
  return new Chatters(serviceAsProcesses(system, '.', MACHINE), ['db', 'app']);
}

/** The address that the instance was given. */
const findUrl = ({ cluster }) => cluster.system.describeInstance().env.URL;

async function write(nodes, path, timeoutMs = 60_000) {
  return (await fetch(findUrl(nodes) + path, { signal: AbortSignal.timeout(timeoutMs) })).text();
}

async function restart({ cluster }) {
  await cluster.kill('db');
  assert.equal((await cluster.call('db', '_/health', {}, 1000)).kind, 'lost');
  await cluster.restart('db');
  assert.equal(await cluster.awaitReady(), undefined);
}

describe('testcontainer', () => {
  const engine = findEngine();
  let image;
  const diary = () => new GenericContainer(image).withCommand(['node', '-e', DIARY]);
  before(requireDocker);
  before(async () => (image = await imageName(engine)));

  it('should keep its data and address through faults, have our labels, and leave nothing', async () => {
    await using nodes = createApp(testcontainer(() => diary().withExposedPorts(80)));
    const { cluster, plan } = nodes;
    await cluster.start();
    assert.equal(process.env.TESTCONTAINERS_RYUK_DISABLED, undefined);
    const filters = { label: [`${LABEL.run}=${plan.runId}`, `${LABEL.owner}=${ownMark()}`] };
    assert.equal((await engine.ask('list', (docker) => docker.listContainers({ filters }))).length, 1);
    assert.equal(await write(nodes, '/a'), '/a');
    await restart(nodes);
    assert.equal(await write(nodes, '/b'), '/a/b');
    await cluster.pause('db');
    await assert.rejects(write(nodes, '/paused', 300));
    await cluster.resume('db');
    assert.match(await write(nodes, '/c'), /^\/a\/b.*\/c/);
    await cluster.links.cut([{ from: 'app', to: 'db' }]);
    await assert.rejects(write(nodes, '/cut', 300));
    assert.deepEqual(cluster.notes, []);
    assert.equal(nodes.log('db').filter(({ text }) => text === 'diary is open').length, 2);
    await cluster.stop();
    assert.deepEqual([await remainsOf(engine, plan.runId), CREDENTIALS.size], [[], 0]);
  });

  it('should use the port that is named, and note that a restart has emptied a tmpfs', async () => {
    const create = () =>
      diary()
        .withExposedPorts(79, 80)
        .withWaitStrategy(Wait.forLogMessage('open'))
        .withTmpFs({ '/data': 'rw' });
    await using nodes = createApp(testcontainer(create, { port: 80 }));
    await nodes.cluster.start();
    assert.deepEqual([await write(nodes, '/a'), nodes.cluster.notes], ['/a', []]);
    await restart(nodes);
    assert.equal(await write(nodes, '/b'), '/b');
    assert.match(String(nodes.cluster.notes), /db was restarted, which has emptied \/data.*withTmpFs/);
  });

  it('should log in to Redis, note a missing appendonly, and store its volume', async () => {
    const redis = await buildStandIn('redis:7');
    const command = ['redis-server', '--requirepass', 'p@ss', '--save', '1 0'];
    const create = () => new GenericContainer(redis).withCommand(command).withExposedPorts(6379);
    await using nodes = createApp(testcontainer(create, { protocol: 'redis', login: { password: 'p@ss' } }));
    const { cluster, plan } = nodes;
    await cluster.start();
    assert.match(findUrl(nodes), /^redis:\/\/:p%40ss@127\.0\.0\.1:\d+$/);
    await (await ChangeLog.open(cluster.system.databases())).close();
    await cluster.shutdowns.terminate('db', 60_000);
    await cluster.restart('db');
    assert.match(String(cluster.notes), /--appendonly/);
    await cluster.collect({ disks: true });
    assert.match(readFileSync(join(plan.directory, 'nodes/db/data/data/dump.rdb'), 'latin1'), /^REDIS/);
  });

  it('should log the changes of MySQL as root, and ask for that login if it is missing', async () => {
    const mysql = await buildStandIn('mysql:10');
    const env = { MYSQL_DATABASE: 'shop', MYSQL_USER: 'ann', MYSQL_PASSWORD: 'a', MYSQL_ROOT_PASSWORD: 'r' };
    const create = () => new GenericContainer(mysql).withEnvironment(env).withExposedPorts(3306);
    const login = { user: 'ann', password: 'a', database: 'shop', rootPassword: 'r' };
    await using nodes = createApp(testcontainer(create, { protocol: 'mysql', login }));
    await nodes.cluster.start();
    assert.match(findUrl(nodes), /^mysql:\/\/ann:a@[\d.:]+\/shop$/);
    const databases = nodes.cluster.system.databases();
    await (await ChangeLog.open(databases)).close();
    CREDENTIALS.set(databases[0].address, { ...login, rootPassword: undefined });
    await assert.rejects(ChangeLog.open(databases), /needs a superuser.*`rootPassword`/);
  });

  describe('after a slip', () => {
    async function assertRefused(create, message) {
      await using nodes = createApp(testcontainer(create));
      await assert.rejects(nodes.cluster.start(), { name: 'UsageError', message });
      await nodes.cluster.stop();
      assert.deepEqual(await remainsOf(engine, nodes.plan.runId), []);
    }

    it('should ask for an exposed port, or for the choice of one', async () => {
      await assertRefused(diary, /^uses\.db: .*add \.withExposedPorts/);
      const withTwo = () => diary().withExposedPorts(80, 81).withWaitStrategy(Wait.forLogMessage('open'));
      await assertRefused(withTwo, /exposes the ports 80, 81.*{ port: 80 }/);
    });

    it('should report a wait strategy that fails', async () => {
      const create = () => diary().withWaitStrategy(Wait.forLogMessage('never')).withStartupTimeout(200);
      await assertRefused(create, /Log message "never" not received.*\n.*wait strategy.*DEBUG/);
    });

    it('should report a missing image', async () => {
      await using registry = createServer((_, response) => response.writeHead(404).end());
      const missing = `127.0.0.1:${await listenOnLoopback(registry)}/missing:1`;
      await assertRefused(
        () => new GenericContainer(missing),
        /could not start.*\nCheck that its image exists/s,
      );
      registry.closeAllConnections();
    });

    it('should refuse a container that the function has started, and remove it', async () => {
      let started;
      await assertRefused(
        async () => (started = await diary().withAutoCleanup(false).start()),
        /a container that is not started/,
      );
      await assert.rejects(
        engine.ask('inspect', (docker) => docker.getContainer(started.getId()).inspect()),
        { status: 404 },
      );
    });
  });
});
