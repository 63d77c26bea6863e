/** Power loss of an outside system: exactly the unsynced changes are gone, and only a real loss counts. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { createRandom } from '../../../harness/base/random.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { DockerEngine } from '../../../harness/platform/docker/engine.ts';
import { serviceInPods } from '../../../harness/external/pods/service.ts';
import { serviceAsProcesses } from '../../../harness/external/processes/runtime.ts';
import { power } from '../../../nemesis/process/power.ts';
import { Chatters } from '../../fixtures/external/chatter.ts';
import { loopImages, requireLoopDisks } from '../../fixtures/external/journal/machine.ts';
import { until } from '../../support/until.ts';

const IDLE = { command: 'sleep', args: [600], ports: ['client'] };
const ENGINE = join(import.meta.dirname, '../../../harness/platform/process');

/** One node whose program does nothing. The test writes in its place. */
class Idler extends Chatters {
  readonly at: (name?: string) => string;

  constructor(own = {}) {
    let directory = '';
    const env = ({ data }) => ((directory = data), {});
    const ready = async () => (await this.cluster.state('n1')) === 'running';
    super(serviceAsProcesses({ ...IDLE, env, ready, ...own }, '.'), ['n1'], {
      abilities: new Set(['power']),
    });
    this.at = (name = '') => join(directory, name);
  }

  async cut(holds?) {
    const fault = await power.aim(power.plan('all', ['n1'], createRandom('1')), createLedger(this.cluster));
    await fault.inject(holds);
    return fault.confirm();
  }

  files() {
    const names = fs.readdirSync(this.at(), { recursive: true }).filter((name) => name !== 'logs');
    return Object.fromEntries(names.map((name) => [name, fs.readFileSync(this.at(name), 'utf8')]));
  }
}

describe('power loss of local processes', () => {
  before(requireLoopDisks);

  it('should say that the fault holds when the node has died, before its disk is restored', async () => {
    await using idler = new Idler();
    await idler.cluster.start();
    fs.writeFileSync(idler.at('unsynced'), 'a');
    const moments = [];
    await idler.cut(() => moments.push([idler.cluster.state('n1'), idler.files()]));
    const [[state, files]] = moments;
    assert.deepEqual([await state, files, idler.files()], ['down', { unsynced: 'a' }, {}]);
  });

  it('should lose the unsynced changes, keep all others, and leave no disk behind', async () => {
    const given = ({ data }) => ({ [`${data}/logs/given`]: 'given' });
    const idler = new Idler({ files: given });
    {
      await using owned = idler;
      const { at, cluster } = owned;
      await cluster.start();
      assert.equal(loopImages(`/${idler.plan.runId}.`).length, 1);
      assert.deepEqual(fs.readdirSync(at()), ['logs']);
      const synced = { appended: 'a', overwritten: 'b', removed: 'c', renamed: 'd', replaced: 'e' };
      for (const [name, text] of Object.entries(synced)) fs.writeFileSync(at(name), text, { flush: true });
      fs.appendFileSync(at('appended'), 'x');
      fs.writeFileSync(at('overwritten'), 'x', { flag: 'r+' });
      fs.writeFileSync(at('logs/new'), 'x');
      fs.rmSync(at('removed'));
      fs.renameSync(at('renamed'), at('replaced'));

      assert.deepEqual(await idler.cut(), {
        confirmed: true,
        evidence: '1 of 1 nodes down; n1 lost an unsynced write and kept a synced one',
      });
      assert.ok(cluster.system.isKilled('n1'));
      assert.deepEqual(idler.files(), { ...synced, 'logs/given': 'given' });

      const bits = await cluster.disks.flip('n1', [0]);
      await cluster.power.cut('n1');
      assert.notEqual(idler.files().appended, 'a');
      await cluster.disks.unflip('n1', bits);
      assert.deepEqual(idler.files(), { ...synced, 'logs/given': 'given' });
    }
    await until(() => loopImages(`/${idler.plan.runId}.`).length === 0);
  });

  it('should restore links, owners and special files, and write through no link', async () => {
    await using idler = new Idler();
    const { at, cluster, plan } = idler;
    await cluster.start();
    const outside = join(plan.directory, 'outside');
    fs.mkdirSync(outside);
    const run = (script: string): string =>
      execFileSync('sh', ['-ec', script, 'sh', outside], { cwd: at(), encoding: 'utf8' });
    const list = 'find . ! -type d -printf "%p %y %m %U %n %s %l\\n" | sort; cat one two file dir/file';
    const synced =
      run(`echo a > one; ln one two; ln one three; chown 5 one; chmod 4750 one; truncate -s 1G sparse
      mkdir dir; echo b > dir/file; echo c > file; ln -s nowhere dangling; mkfifo pipe; sync -f .; ${list}`);
    run(`echo x >> two; rm three; chown 6 one; rm -r dir file dangling pipe
      ln -s "$1" dir; ln -s "$1/file" file; ln -s nowhere new; mkdir dangling`);
    assert.equal((await idler.cut()).confirmed, true);
    assert.deepEqual([run(list), fs.readdirSync(outside)], [synced, []]);
  });

  it('should cut the power without strace, but not count that cut', async () => {
    const { PATH } = process.env;
    process.env.PATH = import.meta.dirname;
    await using idler = await Promise.try(() => new Idler({ command: '/bin/sleep' })).finally(
      () => (process.env.PATH = PATH),
    );
    await idler.cluster.start();
    fs.writeFileSync(idler.at('log'), 'x');
    const { confirmed, masked, evidence } = await idler.cut();
    assert.deepEqual([confirmed, masked], [false, true]);
    assert.match(evidence, /were not held back.* install the package strace/);
  });

  it('should not count a cut of a node that keeps nothing in its data directory', async () => {
    await using idler = new Idler();
    await idler.cluster.start();
    const { confirmed, masked, evidence } = await idler.cut();
    assert.deepEqual([confirmed, masked], [false, true]);
    assert.match(evidence, /n1 had no file in its data directory/);
  });

  it('should not count a cut during which the disk was flushed', async () => {
    await using idler = new Idler();
    const { at, cluster } = idler;
    await cluster.start();
    fs.writeFileSync(at('unsynced'), 'x');
    const kill = cluster.kill.bind(cluster);
    cluster.kill = (node) => (execFileSync('sync', ['-f', at()]), kill(node));
    const { confirmed, masked, evidence } = await idler.cut();
    assert.deepEqual([confirmed, masked, idler.files()], [false, true, { unsynced: 'x' }]);
    assert.match(evidence, /the kernel flushed the disk of n1/);
  });

  it('should remove the disk of a dead harness', async () => {
    const run = `dead harness ${process.pid}`;
    const script = `
      const [run, engine] = process.argv.slice(1);
      const { LoopDisk } = await import(engine + '/loop-disk.ts');
      const { RunMarks } = await import(engine + '/marks.ts');
      console.log(new LoopDisk(new RunMarks(run).privateDirectory(), 16).data);`;
    const data = execFileSync(process.execPath, ['-e', script, run, ENGINE], { encoding: 'utf8' }).trim();
    await serviceAsProcesses(IDLE, '.').reap();
    await until(() => loopImages(run).length === 0 && !fs.existsSync(data));
  });

  it('should refuse a disk that is too small for a journal', async () => {
    await using idler = new Idler({ diskMiB: 15 });
    await assert.rejects(idler.cluster.start(), /system.diskMiB: .* at least 16/);
  });

  it('should lack the ability, and say why, without root or with a remote engine', () => {
    const inPods = (address) =>
      serviceInPods({ image: 'db', ports: ['a'] }, '.', { engine: new DockerEngine(address) });
    const seen = ({ abilities, lacks }) => abilities.has('power') || lacks.power;
    assert.equal(seen(inPods('unix:///nowhere.sock')), true);
    assert.match(seen(inPods('tcp://engine.invalid:2375')), /run splitbrain directly on the Docker host/);
    const user = mock.method(process, 'geteuid', () => 1000);
    try {
      assert.match(seen(serviceAsProcesses(IDLE, '.')), /only root .* sudo/);
    } finally {
      user.mock.restore();
    }
  });
});
