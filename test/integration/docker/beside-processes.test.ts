/** The services of an application as containers, beside instances that are local processes. */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { listenOnLoopback } from '../../../harness/cluster/ports.ts';
import { staysConnected } from '../../../harness/external/processes/container-ports.ts';
import { inspectMachine } from '../../../harness/platform/docker/machine.ts';
import { serviceAsProcesses } from '../../../harness/external/processes/runtime.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { LABEL } from '../../../harness/platform/docker/labels.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { runApp } from '../../fixtures/external/app/run.ts';
import { Chatters, chatterService } from '../../fixtures/external/chatter.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';
import { listBroken } from '../../fixtures/external/sdk-lines.ts';
import { requireDocker } from './engine.ts';
import { remainsOf } from './fixture.ts';

const MACHINE = await inspectMachine();
const WEB = {
  command: process.execPath,
  ports: ['client'],
  args: ({ listen }) => [
    '-e',
    `require('net').createServer().listen(${listen.client.split(':')[1]}, '127.0.0.1')`,
  ],
};

function besideWeb(db) {
  const roles = { db: { ...db, protocol: 'bytes' }, web: WEB };
  return new Chatters(serviceAsProcesses({ roles }, '.', MACHINE), ['db', 'web']);
}

describe('a container beside processes', () => {
  const engine = findEngine();
  const store = temporaryDirectory();
  before(requireDocker);
  after(store.remove);

  it('should keep its data and port, store its files without secrets and links, and leave nothing', async function () {
    requirePrograms(this, 'gcc');
    const files = { '/data/keys/secret': 'hunter2' };
    await using nodes = besideWeb(await chatterService({ user: 'talker', files, ready: undefined }));
    const { cluster, plan } = nodes;
    await cluster.start();
    const filters = { label: [`${LABEL.run}=${plan.runId}`] };
    const [{ Ports }] = await engine.ask('list', (docker) => docker.listContainers({ filters }));
    assert.deepEqual(
      Ports.map(({ IP, PublicPort }) => `${IP}:${PublicPort}`),
      [cluster.endpoint('db')],
    );

    assert.equal(await nodes.ask('db', '/write/data/kept?1'), 'ok');
    assert.equal(await nodes.ask('db', '/link/data/link?/etc/passwd'), 'ok');
    await cluster.pause('db');
    await assert.rejects(nodes.ask('db', '/uid', 300));
    await cluster.resume('db');
    assert.equal(await nodes.ask('db', '/uid'), '1234');
    assert.equal(await nodes.ask('db', '/assert/ordered'), 'ok');
    await cluster.kill('db');
    assert.deepEqual(listBroken(nodes.log('db')), ['ordered']);
    assert.equal((await cluster.call('db', '_/health', {}, 1000)).kind, 'lost');
    await cluster.restart('db');
    assert.equal(await nodes.ask('db', '/read/data/kept'), '1');

    await cluster.collect({ disks: true });
    const data = join(plan.directory, 'nodes/db/data');
    assert.deepEqual(readdirSync(data, { recursive: true }).sort(), ['kept', 'keys']);
    assert.equal(statSync(join(data, 'kept')).uid, process.getuid());
    assert.match(JSON.stringify(nodes.log('db')), /chatter on port 7001/);
    await cluster.stop();
    assert.deepEqual(await remainsOf(engine, plan.runId), []);
  });

  it("should not count as listening because Docker's proxy does", async () => {
    const args = ['-e', "require('net').createServer().listen(7002)"];
    const db = {
      image: await imageName(engine),
      command: 'node',
      volumes: { '/x': '.' },
      args,
      ports: ['a'],
    };
    await using nodes = besideWeb({ ...db, readyTimeoutMs: 500 });
    await assert.rejects(
      nodes.cluster.start(),
      /db was not ready.*nothing listens on port 7001 in its container/,
    );
  });

  it('should be taken to listen, if its image cannot tell, only while a connection stays open', async () => {
    await using silent = createServer((socket) => socket.resume());
    await using closing = createServer((socket) => socket.destroy());
    assert.equal(await staysConnected(await listenOnLoopback(silent)), true);
    assert.equal(await staysConnected(await listenOnLoopback(closing)), false);
  });

  const FLAGS = 'server --param container=true';

  it('should be shut down as a database, and keep what it acknowledged', async () => {
    const { read } = await runApp(
      `${FLAGS} --nemesis terminate:db --time-limit 3s --interval 2s`,
      store.path,
      0,
    );
    assert.equal(JSON.parse(read('test.json')).runtime, 'process');
    assert.match(read('nodes/db/node.log'), /Received SIGTERM/);
  });

  it('should begin with the files that another container has left, as their owner', async function () {
    requirePrograms(this, 'gcc');
    const db = await chatterService({ user: 'talker' });
    await using first = besideWeb(db);
    await first.cluster.start();
    assert.equal(await first.ask('db', '/write/data/migrated?1'), 'ok');
    await first.cluster.shutdowns.terminate('db', 0);
    await first.cluster.collect({ disks: true });
    await using second = besideWeb({ ...db, initialData: join(first.plan.directory, 'nodes/db/data') });
    await second.cluster.start();
    assert.equal(await second.ask('db', '/read/data/migrated'), '1');
    assert.match(await second.ask('db', '/stat/data/migrated'), /^1234:4321 /);
  });

  it('should show a retry that counts twice', async () => {
    const { findings } = await runApp(`${FLAGS},command=HINCRBY --nemesis statements:commit`, store.path, 1);
    assert.match(findings, /^invariants: The invariant "counted once" is violated/);
  });
});
