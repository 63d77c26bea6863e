/** Faults on the disk, processor, memory and clock of a pod, each as the user's program sees it. */
import assert from 'node:assert/strict';
import type { Ability } from '../../../../harness/cluster/abilities.ts';
import { type FullCluster, withEveryPart } from '../../../../harness/cluster/full-cluster.ts';
import { probeByte, probeDisk, probeProcessor } from '../../../../harness/cluster/probe.ts';
import { serviceInPods } from '../../../../harness/external/pods/service.ts';
import type { Service } from '../../../../harness/external/system.ts';
import { eventually } from '../../../../nemesis/common/confirm.ts';
import { restartOnDamage } from '../../../../nemesis/storage/files.ts';
import { Chatters, chatterService } from '../../../fixtures/external/chatter.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { requireDocker } from '../engine.ts';

const WAIT_MS = 30_000;
const HOUR_MS = 3_600_000;
const FILE = "wal/it's a\n$log";

/** Keeps one preallocated file. Like etcd, it listens first and checks its files afterwards. */
const STORE = `
const fs = require('fs');
const file = ${JSON.stringify(FILE)};
process.chdir('/data');
const actions = {
  write(text) {
    fs.mkdirSync('wal', { recursive: true, mode: 0o700 });
    fs.writeFileSync(file, text, { mode: 0o600 });
    fs.truncateSync(file, 2 ** 22);
  },
  read: () => fs.readFileSync(file, 'latin1').replace(/\\0+$/, ''),
  grow: () => fs.appendFileSync('more', Buffer.alloc(8192)),
  list: () => ['.', ...fs.readdirSync('.', { recursive: true }).sort()]
    .map((name) => [name, fs.statSync(name).uid, fs.statSync(name).mode]),
  clock: () => Date.now(),
  allocate: () => Buffer.alloc(2 ** 27, 1).length,
  exit: () => process.exit(1),
};
require('http').createServer((request, response) => {
  const [, action, text] = request.url.split('/');
  try { response.end(String(actions[action](text) ?? 'done')); } catch (error) { response.end(error.code); }
}).listen(8000, () => {
  if (fs.existsSync(file) && actions.read() === 'poison') setTimeout(actions.exit, 200);
});`;

const store: Service = {
  image: { debian: [] },
  command: 'sh',
  // As the entry points of many images do.
  args: ['-c', 'chown 1234 /data && exec setpriv --reuid 1234 node -e "$0"', STORE],
  ports: { client: 8000 },
  diskMiB: 16,
  clock: async ({ request }) => Number((await request('client', '/clock')).text),
};

describe('resources of a pod', () => {
  let pod: Chatters | undefined;
  let cluster: FullCluster;
  before(requireDocker);

  async function start(service: Service, abilities: readonly Ability[]): Promise<void> {
    pod = new Chatters(await serviceInPods(service, '/'), ['n1'], { abilities: new Set(abilities) });
    cluster = withEveryPart(pod.cluster);
    await cluster.start();
  }
  const stop = async (): Promise<void> => pod?.[Symbol.asyncDispose]();
  const ask = async (path: string): Promise<string | undefined> => pod?.ask('n1', path);
  const lastEnd = () => pod?.log('n1').findLast(({ event }) => event === 'ended');
  const until = async (look: () => Promise<boolean>): Promise<void> =>
    assert.ok(await eventually(cluster.time, WAIT_MS, look), String(look));

  async function restart(): Promise<void> {
    await cluster.restart('n1');
    assert.equal(await cluster.awaitReady?.(), undefined);
  }

  async function whileDown(work: () => Promise<unknown>): Promise<void> {
    await cluster.kill('n1');
    await work();
    await restart();
  }

  describe('with a program that gives up root', () => {
    before(() => start(store, ['disk-full', 'clock', 'memory']));
    after(stop);

    it('should flip a bit in the data of a preallocated file, and restore it', async () => {
      await ask('/write/aaaa');
      const bits = await cluster.disks.flip('n1', [0.5]);
      assert.equal(await ask('/read'), 'aa`a');
      assert.equal(await probeByte(cluster, 'n1', FILE, 2), 0x60);
      await cluster.disks.unflip('n1', bits);
      assert.equal(await ask('/read'), 'aaaa');
    });

    it('should swap blocks and truncate', async () => {
      await ask('/write/abcdefgh');
      await cluster.disks.swap('n1', [[0, 0.9]]);
      await cluster.disks.truncate('n1', [0.5]);
      assert.equal(await ask('/read'), 'hbcd');
    });

    it('should restore a snapshot with its owners and modes, even on a full disk', async () => {
      await ask('/write/old');
      const files = await ask('/list');
      const saved = await cluster.disks.save('n1');
      await ask('/write/new');
      await ask('/grow');
      await cluster.disks.break('n1', { full: true });
      await whileDown(() => cluster.disks.load(saved));
      assert.deepEqual(
        [await ask('/read'), await ask('/list'), await ask('/grow')],
        ['old', files, 'ENOSPC'],
      );
      await cluster.disks.break('n1', {});
    });

    it('should fill the disk and free it', async () => {
      await cluster.disks.break('n1', { full: true });
      assert.equal(await ask('/grow'), 'ENOSPC');
      assert.match((await probeDisk(cluster, 'n1', WAIT_MS))?.error ?? '', /ENOSPC/);
      await cluster.disks.break('n1', {});
      assert.equal(await ask('/grow'), 'done');
      assert.equal((await probeDisk(cluster, 'n1', WAIT_MS))?.written, true);
    });

    it('should excuse an exit after a full disk, but not in the next incarnation', async () => {
      await cluster.disks.break('n1', { full: true });
      await cluster.disks.break('n1', {});
      for (const isError of [false, true]) {
        await assert.rejects(ask('/exit'));
        await until(async () => (await cluster.state('n1')) === 'down');
        assert.equal(lastEnd()?.level === 'error', isError);
        assert.equal(await probeDisk(cluster, 'n1', WAIT_MS), undefined);
        await restart();
      }
    });

    it('should notice a program that listens and then refuses its files', async () => {
      await ask('/write/sound');
      const sound = await cluster.disks.save('n1');
      await ask('/write/poison');
      await cluster.kill('n1');
      await assert.rejects(restartOnDamage('n1', cluster));
      await whileDown(() => cluster.disks.load(sound));
      await restartOnDamage('n1', cluster);
    });

    it('should make the clock jump, drift and strobe, and correct it', async () => {
      const hoursAhead = async (): Promise<number> =>
        Math.floor((Number(await ask('/clock')) - Date.now()) / HOUR_MS + 0.5);
      await cluster.clocks.skew('n1', { offsetMs: -HOUR_MS });
      assert.equal(await hoursAhead(), -1);
      await cluster.clocks.skew('n1', { driftMs: 10 * HOUR_MS });
      await until(async () => (await hoursAhead()) > 1);
      await cluster.clocks.skew('n1', { strobe: { offsetMs: HOUR_MS, everyMs: 70 } });
      for (const hours of [1, 0, 1]) await until(async () => (await hoursAhead()) === hours);
      await cluster.clocks.skew('n1', {});
      assert.equal(await hoursAhead(), 0);
    });

    it('should give a program its memory back after the kernel has ended it', async () => {
      await cluster.memory.exhaust('n1');
      assert.equal(await cluster.state('n1'), 'down');
      await restart();
      assert.equal(await ask('/allocate'), String(2 ** 27));
    });
  });

  describe('with an image that has no shell', () => {
    before(async function () {
      requirePrograms(this, 'gcc');
      await start(await chatterService({ user: 'talker', memoryMiB: 24 }), ['cpu', 'memory']);
    });
    after(stop);

    it('should slow down computing in the container', async () => {
      const stretch = async (): Promise<number> => {
        const probe = await probeProcessor(cluster, 'n1', 30, WAIT_MS);
        assert.ok(probe !== undefined);
        return probe.ms / probe.cpuMs;
      };
      await cluster.processors.throttle('n1', 0.05);
      await until(async () => (await stretch()) > 12);
      await cluster.processors.throttle('n1', 1);
      await until(async () => (await stretch()) < 8);
    });

    it('should have the kernel end even a tiny program, in each incarnation', async () => {
      for (let life = 0; life < 2; life++) {
        await cluster.memory.exhaust('n1');
        assert.equal(await cluster.state('n1'), 'down');
        assert.match(JSON.stringify(lastEnd()), /"warn".*exit code 137, out of memory/);
        await restart();
      }
    });

    it('should refuse faults for which the test did not prepare', async () => {
      await assert.rejects(
        cluster.disks.break('n1', { full: true }),
        /started without support for disk-full/,
      );
      await assert.rejects(cluster.clocks.skew('n1', { offsetMs: 1 }), /started without support for clock/);
    });
  });
});
