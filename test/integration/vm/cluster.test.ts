/** The cluster of a real guest: what its nodes see, where their programs come from, and what each fault does. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Cluster } from '../../../harness/cluster/cluster.ts';
import { loadSubject } from '../../../harness/plan/plan.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';
import { buildRegister, requireVm } from '../../support/vm.ts';
import { requireDocker } from '../docker/engine.ts';

const TIMEOUT_MS = 1000;
/** Each node sends a datagram to each peer in a tenth of this time. */
const GOSSIP_MS = 1000;

describe('a guest', () => {
  let project;
  let cluster: Cluster | undefined;

  /** @param fields the source of the fields that replace those of the register's service */
  const load = (fields: string) => {
    const file = join(project.path, 'target.ts');
    const source = readFileSync(join(project.path, 'register.ts'), 'utf8');
    writeFileSync(
      file,
      source.replace('  }),\n  client:', (end) => `...{ ${fields} }${end}`),
    );
    return loadSubject(file, { runtime: 'vm' });
  };
  const start = async (fields = '', nodes = ['n1'], settings = {}): Promise<void> => {
    const { runtime } = await load(fields);
    const progress = (): void => undefined;
    await runtime.prepare({ progress });
    cluster = runtime.create({
      runId: 'test',
      nodes,
      options: {},
      seed: '1',
      settings,
      directory: project.path,
      progress,
    });
    await cluster.start();
  };
  const ask = (path: string, body = '', node = 'n1'): Promise<unknown> =>
    cluster.enter(() => cluster.system.access(node, TIMEOUT_MS).post('http', path, body));
  const countHeard = async (node: string): Promise<number> => {
    const before = Number(await ask('/heard', '', node));
    await cluster.time.sleep(GOSSIP_MS);
    return Number(await ask('/heard', '', node)) - before;
  };

  beforeEach(async function () {
    await requireVm(this);
    project = temporaryDirectory();
    buildRegister(project.path, { syncs: true });
  });
  afterEach(async () => {
    await cluster?.stop();
    cluster = undefined;
    project?.remove();
  });

  it('should give a node its env, files, volumes, user and name', async () => {
    mkdirSync(join(project.path, 'assets'));
    writeFileSync(join(project.path, 'assets/a.txt'), 'in a directory');
    writeFileSync(join(project.path, 'b.txt'), 'a single file');
    await start(`
      user: '1234',
      env: { 'odd.name': 'with "quotes" and $HOME' },
      files: ({ data }) => ({ 'settings.txt': 'in config', [data + '/secret']: 'in data' }),
      volumes: { '/srv/assets': './assets', '/data/b.txt': './b.txt' },
    `);
    const paths = [
      '/splitbrain/config/settings.txt',
      '/data/secret',
      '/srv/assets/a.txt',
      '/data/b.txt',
      '/other',
    ];
    const texts = await Promise.all(paths.map((path) => ask('/file', path)));
    assert.deepEqual(texts, ['in config', 'in data', 'in a directory', 'a single file', 'missing']);
    assert.equal(await ask('/env/odd.name'), 'with "quotes" and $HOME');
    assert.equal(await ask('/uid'), 1234);
    assert.equal(await ask('/file', '/proc/sys/kernel/hostname'), 'n1\n');

    await ask('/write/key', '5');
    await cluster.enter(() => cluster.power.cut('n1').then(() => cluster.restart('n1')));
    assert.equal(await ask('/file', '/data/b.txt'), 'a single file');
    await cluster.collect({ disks: true });
    assert.equal(readFileSync(join(project.path, 'nodes/n1/data/key'), 'utf8').trim(), '"5"');
    assert.throws(() => readFileSync(join(project.path, 'nodes/n1/data/secret')), /ENOENT/);
  });

  it('should carry a request and a response that exceed the buffers of their sockets', async () => {
    await start();
    const text = Array.from({ length: 100_000 }, (_, at) => `x${at}`).join('');
    assert.equal(await ask('/echo', text), text);
  });

  it('should cut, delay and thin out the datagrams of one direction, and heal that', async () => {
    await start('', ['n1', 'n2']);
    const link = [{ from: 'n1', to: 'n2' }];
    await cluster.links.cut(link);
    await cluster.time.sleep(GOSSIP_MS);
    assert.deepEqual([await countHeard('n2'), (await countHeard('n1')) > 0], [0, true]);
    await cluster.links.shape(link, { delayMs: 2 * GOSSIP_MS });
    await cluster.links.heal(link);
    assert.equal(await countHeard('n2'), 0);
    await cluster.time.sleep(2 * GOSSIP_MS);
    assert.ok((await countHeard('n2')) >= 9);
    await cluster.links.shape(link, { loss: 0.5 });
    await cluster.time.sleep(3 * GOSSIP_MS);
    const heard = (await countHeard('n2')) + (await countHeard('n2')) + (await countHeard('n2'));
    assert.ok(heard > 3 && heard < 27, `${heard} of 30`);
  });

  it('should pause, resume, terminate and kill a node, as its clients see it', async () => {
    await start();
    await cluster.pause('n1');
    await assert.rejects(ask('/uid'), /no answer within/);
    await cluster.resume('n1');
    assert.equal(await ask('/uid'), 0);
    await cluster.enter(() =>
      cluster.shutdowns.terminate('n1', TIMEOUT_MS).then(() => cluster.restart('n1')),
    );
    await cluster.pause('n1');
    await cluster.kill('n1');
    assert.equal(await cluster.state('n1'), 'down');
    await assert.rejects(ask('/uid'), /down|ECONNREFUSED/);
    await cluster.enter(() => cluster.restart('n1'));
    assert.equal(await ask('/uid'), 0);
  });

  it('should lose an unsynced write with the power, and keep it after a kill', async () => {
    buildRegister(project.path, { syncs: false });
    await start();
    await ask('/write/key', '5');
    await cluster.enter(() => cluster.kill('n1').then(() => cluster.restart('n1')));
    assert.equal(Number(await ask('/read/key')), 5);
    await cluster.enter(() => cluster.power.cut('n1').then(() => cluster.restart('n1')));
    assert.equal(await ask('/read/key'), null);
    assert.deepEqual((await cluster.call('n1', '_/power', {}, TIMEOUT_MS))['body'].isLost, true);
  });

  describe('at the moments of a node', () => {
    const restart = () => cluster.enter(() => cluster.restart('n1'));
    const readPublished = () =>
      Promise.all(['first', 'second'].map((name) => ask('/file', `snapshot-7/${name}`)));
    /** Returns the moment at which n1 has died during the work. */
    const ambush = async (fields, work): Promise<string | undefined> => {
      const laid = { meanMs: 0, later: 0, torn: false, seed: '1', ...fields };
      let moment;
      await cluster.enter(() => cluster.crashes.ambush('n1', laid, (name) => (moment = name)));
      await work().catch(() => undefined);
      await cluster.enter(() => cluster.crashes.callOff('n1', laid));
      return moment;
    };
    const timeMs = async (path: string): Promise<number> => {
      const begun = cluster.time.now();
      await ask(path);
      return (cluster.time.now() - begun) / 1e6;
    };

    it('should kill it between two renames, and spare it once the ambush is called off', async () => {
      await start();
      assert.equal(await ambush({ on: ['compaction'] }, () => ask('/write/key', '5')), undefined);
      assert.equal(await ambush({ on: ['compaction'] }, () => ask('/publish')), 'renamed snapshot-*/first');
      await restart();
      assert.deepEqual(await readPublished(), [1, 'missing']);
      await ask('/publish');
      assert.deepEqual(await readPublished(), [1, 2]);
    });

    it('should cut its power just after a write, and just after the sync of that write', async () => {
      await start();
      await ask('/write/key', '1');
      const cutAt = async (value: string, except: string[]) => {
        const moment = await ambush({ on: ['disk'], torn: true, except }, () => ask('/write/key', value));
        await restart();
        return [moment, Number(await ask('/read/key'))];
      };
      assert.deepEqual(await cutAt('2', []), ['wrote key', 1]);
      assert.deepEqual(await cutAt('3', ['wrote key']), ['synced key', 3]);
    });

    it('should cut its power when a response has left before a write was synced, and only then', async () => {
      for (const syncs of [true, false]) {
        await cluster?.stop();
        buildRegister(project.path, { syncs });
        await start();
        const write = () => ask('/write/key', '5').then(() => ask('/uid'));
        const moment = await ambush({ on: ['unsynced'], torn: true }, write);
        assert.equal(moment, syncs ? undefined : 'sent a response');
      }
    });

    it('should name a file by the new name of its directory, and the data directory by a dot', async () => {
      await start();
      const roll = () => ask('/roll').then(() => ask('/uid'));
      assert.equal(await ambush({ on: ['unsynced'], torn: true }, roll), undefined);
      assert.equal(await ambush({ on: ['disk'] }, () => ask('/sync')), 'synced .');
    });

    it('should end a trap with the life of the node, and count a failed sync only once it has failed', async () => {
      await start();
      const { fileCalls } = cluster;
      await fileCalls.intercept('n1', { effect: 'trap', call: 'sync', nth: 1, except: [] });
      await cluster.enter(() => cluster.kill('n1').then(() => cluster.restart('n1')));
      assert.equal(await ask('/sync'), 0);
      const failing = await fileCalls.intercept('n1', { effect: 'fail' });
      const stuck = await fileCalls.intercept('n1', { effect: 'hold' });
      await assert.rejects(ask('/sync'), /no answer within/);
      assert.equal((await failing.met()).count, 0);
      await stuck.end();
      await ask('/uid');
      assert.equal((await failing.met()).count, 1);
    });

    it('should not count a power failure at a moment while the node has no file', async () => {
      await start();
      const findMiss = () => cluster.enter(() => cluster.findMiss(['power', 'crash-point'], ['n1']));
      assert.match((await findMiss()).why, /has no file/);
      await ask('/write/key', '1');
      assert.equal(await findMiss(), undefined);
    });

    it('should kill it just after a datagram to a peer', async () => {
      await start('', ['n1', 'n2']);
      assert.equal(
        await ambush({ on: ['send'] }, () => cluster.time.sleep(GOSSIP_MS)),
        'sent up to 16 bytes',
      );
      assert.deepEqual([await cluster.state('n1'), await cluster.state('n2')], ['down', 'running']);
    });

    it('should kill it at the nth pass of a named point, and stop it in the nth rename', async () => {
      await start();
      await cluster.enter(() => cluster.crashes.arm('n1', { name: 'synced-key', passes: 2 }));
      await ask('/write/key', '1');
      await assert.rejects(ask('/write/key', '2'));
      await restart();
      const trap = await cluster.fileCalls.intercept('n1', {
        effect: 'trap',
        call: 'rename',
        nth: 2,
        except: [],
      });
      await assert.rejects(ask('/publish'), /no answer within/);
      assert.deepEqual(await trap.met(), { count: 1, file: 'snapshot-7/second' });
      await trap.end();
      assert.deepEqual(await readPublished(), [1, 2]);
    });

    it('should delay, hold and fail its syncs, and pause it while one is held', async () => {
      await start('', ['n1'], { syncMs: { constant: 100 } });
      assert.deepEqual(
        [await timeMs('/uid'), await timeMs('/sync')].map((ms) => Math.floor(ms / 100)),
        [0, 1],
      );
      const slow = await cluster.fileCalls.intercept('n1', { effect: 'delay', delayMs: 300 });
      assert.equal(Math.floor((await timeMs('/sync')) / 100), 4);
      await slow.end();
      const failing = await cluster.fileCalls.intercept('n1', { effect: 'fail' });
      assert.equal(await ask('/sync'), -1);
      await failing.end();
      const stuck = await cluster.fileCalls.intercept('n1', { effect: 'hold' });
      await assert.rejects(ask('/sync'), /no answer within/);
      await cluster.enter(() => cluster.pause('n1').then(() => cluster.resume('n1')));
      assert.equal((await stuck.met()).count, 1);
      await stuck.end();
      assert.equal(await ask('/sync'), 0);
    });
  });

  it('should give each link the latency of the settings', async () => {
    await start('', ['n1', 'n2'], { latencyMs: { constant: 3 * GOSSIP_MS } });
    assert.equal(await countHeard('n2'), 0);
    await cluster.time.sleep(2 * GOSSIP_MS);
    assert.ok((await countHeard('n2')) >= 9);
  });

  it('should restart a node with its upgrade, on its old data', async () => {
    await start(`env: { VERSION: 'old' }, upgrade: { env: { VERSION: 'new' } }`);
    await ask('/write/key', '5');
    await cluster.enter(() => cluster.kill('n1').then(() => cluster.restart('n1', 'upgrade')));
    assert.deepEqual([await ask('/env/VERSION'), Number(await ask('/read/key'))], ['new', 5]);
  });

  it('should run a script with the interpreter of this machine and the modules beside it', async function () {
    requirePrograms(this, 'python3');
    writeFileSync(join(project.path, 'greeting.py'), 'TEXT = b"hello"\n');
    const script = [
      '#!/usr/bin/python3',
      'import socket, sys, greeting',
      'server = socket.create_server(("0.0.0.0", int(sys.argv[1])))',
      'while True:',
      '    client, _ = server.accept()',
      '    client.recv(4096)',
      '    client.sendall(b"HTTP/1.1 200 OK\\r\\nContent-Length: 5\\r\\n\\r\\n" + greeting.TEXT)',
    ];
    writeFileSync(join(project.path, 'server.py'), script.join('\n'), { mode: 0o755 });
    await start(`command: './server.py'`);
    assert.equal(await ask('/'), 'hello');
  });

  it('should run a Docker image with its own entry point, user and variables', async function () {
    await requireDocker.call(this);
    execFileSync('gcc', ['-static', '-o', 'static', 'register.c'], { cwd: project.path });
    const lines = [
      'FROM scratch',
      'COPY static /bin/server',
      'ENV FROM=image',
      'USER 77',
      'ENTRYPOINT ["server"]',
    ];
    writeFileSync(join(project.path, 'Dockerfile'), lines.join('\n'));
    await start(`command: undefined, image: { build: '.' }`);
    assert.deepEqual([await ask('/env/FROM'), await ask('/uid')], ['image', 77]);
  });

  it('should run a program of image.debian', async () => {
    const answer = 'printf "HTTP/1.1 200 OK\\\\r\\\\nContent-Length: 6\\\\r\\\\n\\\\r\\\\ndebian"';
    await start(`
      image: { debian: ['socat'] },
      command: 'socat',
      files: { 'answer.sh': '#!/bin/sh\\nread line; ${answer}; cat > /dev/null' },
      args: ({ config }) => ['TCP-LISTEN:7001,fork', 'EXEC:' + config + '/answer.sh'],
    `);
    assert.equal(await ask('/'), 'debian');
  });

  for (const [fields, words] of [
    [`command: './missing'`, /system\.command: .*missing does not exist/],
    [
      `command: 'nothing', image: { debian: ['socat'] }`,
      /cannot start nothing: the image has no such program/,
    ],
    [`image: { debian: ['no-such-package'] }`, /Debian has no package no-such-package/],
    [`volumes: { '/a': './missing' }`, /system\.volumes: .*missing does not exist/],
    [`user: 'nobody:nogroup'`, /system\.user: the image has no user or group "nobody:nogroup"/],
  ] as const)
    it(`should name the field of a target with ${fields}`, async () => {
      await assert.rejects(
        start(fields),
        (error) => error instanceof UsageError && words.test(error.message),
      );
    });

  it('should have the same setup after a rebuild, and another after a change of the program', async () => {
    const identify = async (copy: string): Promise<string> => {
      buildRegister(join(project.path, copy), { syncs: copy === 'changed' });
      const { runtime } = await loadSubject(join(project.path, copy, 'register.ts'), { runtime: 'vm' });
      return (await runtime.identify()).image;
    };
    const first = await identify('first');
    assert.equal(await identify('second'), first);
    assert.notEqual(await identify('changed'), first);
  });
});
