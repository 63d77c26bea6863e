/** Power loss as users meet it: stores that sync pass, and those that do not fail, but only under `power`. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { serviceInPods } from '../../../harness/external/pods/service.ts';
import { Chatters, chatterService } from '../../fixtures/external/chatter.ts';
import { loopImages, requireLoopDisks } from '../../fixtures/external/journal/machine.ts';
import { requireDocker } from '../../integration/docker/engine.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { until } from '../../support/until.ts';

const FIXTURES = join(import.meta.dirname, '../../fixtures/external/journal');
const JOURNAL = join(FIXTURES, 'target.ts');
const ETCD = join(import.meta.dirname, '../../../targets/external/etcd.ts');
const NO_SYNC = '--variant=no-sync';

describe('power loss of outside systems', () => {
  const store = temporaryDirectory();
  before(requireLoopDisks);
  before(requireDocker);
  after(() => store.remove());

  /** Asserts the verdict of a run in which one fault strikes all nodes. Returns the run's directory. */
  async function expect(valid: boolean, target: string, family: string, options: string[], more = {}) {
    const schedule = join(store.path, 'schedule.json');
    writeFileSync(schedule, JSON.stringify([{ family, kind: 'all', start: 2000, lastsMs: 300 }]));
    const common = ['--json', '--seed=1', '--rate=30', '--time-limit=10s'];
    const env = { NODE_IMAGE: await imageName(findEngine()), ...more };
    const args = ['test', target, '--schedule', schedule, '--out', store.path, ...common, ...options];
    const { stdout, stderr } = await splitbrain(args, { env });
    assert.notEqual(stdout, '', stderr);
    const { directory, results } = JSON.parse(stdout);
    const { runId } = JSON.parse(readFileSync(join(directory, 'test.json'), 'utf8'));
    await until(() => loopImages(runId).length === 0);
    const confirmed = results.faults.filter((fault) => fault.confirmed).map(({ family }) => family);
    const linearizable = results.checks.find(({ checker }) => checker === 'linearizable').valid;
    const words = JSON.stringify([results.summary, results.faults]);
    const seen = { valid: results.valid, linearizable, confirmed };
    assert.deepEqual(seen, { valid, linearizable: valid, confirmed: [family] }, words);
    return directory;
  }

  for (const runtime of ['process', 'docker']) {
    const where = `--runtime=${runtime}`;
    it(`should pass a store without sync under kill (${runtime})`, () =>
      expect(true, JOURNAL, 'kill', [where, NO_SYNC]));
    it(`should fail a store without sync under power (${runtime})`, () =>
      expect(false, JOURNAL, 'power', [where, NO_SYNC]));
    it(`should pass a store with sync under kill (${runtime})`, () => expect(true, JOURNAL, 'kill', [where]));
    it(`should pass a store with sync under power (${runtime})`, () =>
      expect(true, JOURNAL, 'power', [where]));
    it(`should pass etcd when all nodes lose power (${runtime})`, () =>
      expect(true, ETCD, 'power', [where, '--time-limit=25s']));
  }

  it('should mount only for power, and refuse it by name if that fails', async () => {
    const mount = join(store.path, 'mount');
    writeFileSync(mount, '#!/bin/sh\ntouch "$0.ran"; echo denied >&2; exit 32\n', { mode: 0o755 });
    const env = { PATH: `${store.path}:${process.env.PATH}` };
    await expect(true, JOURNAL, 'kill', ['--runtime=process'], env);
    assert.equal(existsSync(`${mount}.ran`), false);
    const args = ['test', JOURNAL, '--runtime=process', '--nemesis=power', '--out', store.path];
    const { code, stderr } = await splitbrain(args, { env });
    assert.deepEqual([code, existsSync(`${mount}.ran`)], [254, true], stderr);
    assert.match(stderr, /the power fault cannot be injected, .*\(denied\)/);
  });

  it('should pass Redis with appendfsync always, and fail it with appendfsync no', async () => {
    await expect(true, join(FIXTURES, 'redis.ts'), 'power', []);
    await expect(false, join(FIXTURES, 'redis.ts'), 'power', [NO_SYNC]);
  });

  it('should strike the volume of a compose file, which has the files of the image and is collected', async () => {
    await expect(true, JOURNAL, 'power', [], { COMPOSE: '1' });
    const directory = await expect(false, JOURNAL, 'power', [NO_SYNC], { COMPOSE: '1' });
    for (const name of ['journal', 'apt.conf.d'])
      assert.ok(existsSync(join(directory, 'nodes/db/data', name)), name);
  });

  it("should keep the image's files and their owner, and a full disk, across a cut of a paused container", async () => {
    const runtime = serviceInPods(
      await chatterService({ data: '/seeded', user: 'talker', diskMiB: 32 }),
      '.',
    );
    await using chatters = new Chatters(runtime, ['n1'], { abilities: new Set(['power', 'disk-full']) });
    const { cluster, plan } = chatters;
    await cluster.start();
    const data = join(loopImages(`/${plan.runId}.`)[0], '../live/data');
    const isWritable = async () => (await cluster.call('n1', '_/disk', {}, 10_000)).body.written;
    await cluster.disks.break('n1', { full: true });
    await cluster.pause('n1');
    await cluster.power.cut('n1');
    assert.equal(await cluster.state('n1'), 'down');
    await cluster.restart('n1');
    assert.equal(await isWritable(), false);
    await cluster.disks.break('n1', {});
    assert.equal(await isWritable(), true);
    assert.match(readFileSync(join(data, 'file'), 'utf8'), /^talker:/);
    assert.deepEqual([statSync(data).uid, statSync(join(data, 'file')).uid], [1234, 5]);
  });
});
