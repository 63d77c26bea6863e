/** How the programs of pods start: in order, again after their end, or not at all. */
import assert from 'node:assert/strict';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { allLinks } from '../../../../harness/cluster/cluster.ts';
import { podsRuntime } from '../../../../harness/external/pods/runtime.ts';
import { serviceInPods } from '../../../../harness/external/pods/service.ts';
import type { ContainerSpec, PodSpec } from '../../../../harness/external/pods/spec.ts';
import type { Service } from '../../../../harness/external/system.ts';
import { Chatters, chatterImage, chatterService } from '../../../fixtures/external/chatter.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { requireDocker } from '../engine.ts';
import { remainsOf } from '../fixture.ts';

describe('the start of pods', () => {
  let image: string;

  before(requireDocker);
  before(async function () {
    requirePrograms(this, 'gcc');
    image = await chatterImage();
  });

  const pod = (id: string, inside: ContainerSpec, own: Partial<PodSpec> = {}): PodSpec => ({
    id,
    image,
    ports: new Map([['client', 80]]),
    mounts: [{ type: 'volume', name: 'common', target: '/common' }],
    container: () => inside,
    ...own,
  });

  async function assertFails(pods: Chatters, error: object): Promise<void> {
    await using failing = pods;
    await assert.rejects(failing.cluster.start(), error);
    await failing.cluster.stop();
    assert.deepEqual(await remainsOf(findEngine(), failing.plan.runId), []);
  }

  describe('with a job and a bystander', () => {
    let pods: Chatters;
    const levelsOfEnds = (id: string): string[] =>
      pods.log(id).flatMap(({ event, level }) => (event === 'ended' ? [level] : []));

    before(async () => {
      const specs = [
        pod(
          'a',
          { args: ['80', 'store'], restart: 'on-failure' },
          { after: { db: 'healthy' }, data: '/seeded' },
        ),
        pod('b', { args: ['80'], user: '77:88' }, { after: { job: 'completed' }, data: '/var/b' }),
        pod(
          'db',
          { args: ['80', 'a'], healthcheck: { test: ['CMD', '/chatter', 'has', '/common/done'] } },
          { aliases: ['store'] },
        ),
        pod('job', { args: ['touch', '/common/done'] }, { after: { db: 'started' }, ports: new Map() }),
      ];
      pods = new Chatters(podsRuntime({ pods: specs }, {}), ['a', 'b']);
      await pods.cluster.start();
    });
    after(() => pods[Symbol.asyncDispose]());

    it('should start each program after those that it waits for', () => {
      const [a, b, db, job] = ['a', 'b', 'db', 'job'].map((id) => pods.log(id));
      assert.ok(db[0].time < job[0].time && job[0].time < a[0].time && job[1].time <= b[0].time);
      assert.deepEqual(levelsOfEnds('job'), ['info']);
    });

    it('should give the data directory to a user that the image does not know', async () => {
      assert.equal(await pods.ask('b', '/stat/var/b'), '77:88 755');
    });

    it('should keep the owner and the files of a data directory that the image has', async () => {
      assert.equal(await pods.ask('a', '/stat/seeded'), '5:6 755');
      assert.match(await pods.ask('a', '/read/seeded/file'), /^talker/);
    });

    it('should never cut a bystander off', async () => {
      await pods.cluster.links.cut(allLinks(['a', 'b']));
      await Promise.all([pods.hears('a', 'db'), pods.hears('db', 'a')]);
    });

    async function crash(life: number): Promise<void> {
      await pods.ask('a', '/quit/disconnected');
      await pods.until('a has started again', async () => {
        assert.equal(await pods.cluster.state('a'), 'running');
        return pods.log('a').filter(({ event }) => event === 'output').length === 2 * life + 1;
      });
    }

    it('should restart a program that fails, and excuse that only by a fault on its dependency', async () => {
      await crash(1);
      await pods.cluster.pause('db');
      await crash(2);
      await pods.cluster.resume('db');
      assert.deepEqual(levelsOfEnds('a'), ['error', 'warn']);
    });

    it('should not restart a program that is killed', async () => {
      await pods.cluster.kill('a');
      assert.equal(await pods.cluster.state('a'), 'down');
      assert.equal(levelsOfEnds('a').length, 2);
    });

    it('should not let a bystander with a port end, even with exit code 0', async () => {
      await pods.ask('db', '/exit/0');
      await pods.until('db has ended', async () => (await pods.cluster.state('db')) === 'down');
      assert.deepEqual(levelsOfEnds('db'), ['error']);
    });
  });

  const mistakes: [string, Partial<Service>, string, RegExp][] = [
    [
      'a program that ends at once',
      { args: ['exit', 3] },
      'UsageError',
      /n1 exited \(exit code 3\).*leaving at once/s,
    ],
    ['a missing command', { command: 'sh' }, 'UsageError', /^n1 cannot start .*"sh".*set `command`/],
    ['an unknown user', { user: 'stranger' }, 'UsageError', /stranger; set `user`/],
    ['a missing volume', { volumes: { '/x': 'absent' } }, 'UsageError', /absent; `volumes` must name/],
    [
      'a missing image',
      { image: { local: 'absent:1', place: 'image' } },
      'UsageError',
      /has no image absent:1/,
    ],
    [
      'a port on loopback',
      { env: { CHATTER_LOOPBACK: 1 }, readyTimeoutMs: 1000 },
      'UsageError',
      /only on 127\.0\.0\.1:7001/,
    ],
  ];
  for (const [mistake, own, name, message] of mistakes) {
    it(`should explain ${mistake}, and leave nothing`, async () => {
      await assertFails(new Chatters(serviceInPods(await chatterService(own), '.'), ['n1']), {
        name,
        message,
      });
    });
  }

  it('should not blame the system for a start that fails', async () => {
    await using pods = new Chatters(serviceInPods(await chatterService({ args: ['exit', 3] }), '.'), ['n1']);
    await assert.rejects(pods.cluster.start());
    assert.equal(pods.log('n1').find(({ event }) => event === 'ended')?.level, 'warn');
  });

  it('should explain a job that fails', async () => {
    const pods = [
      pod('a', { args: ['80'] }, { after: { job: 'completed' } }),
      pod('job', { args: ['exit', '2'] }),
    ];
    const message = /^job exited \(exit code 2\).*leaving at once/s;
    await assertFails(new Chatters(podsRuntime({ pods }, {}), ['a']), { message });
  });

  it('should not begin the test after a job has failed that no pod waits for', async () => {
    const pods = [pod('a', { args: ['80'] }), pod('job', { args: ['exit', '2'] }, { isJob: true })];
    const message = /^job exited \(exit code 2\) before the test began.*leaving at once/s;
    await assertFails(new Chatters(podsRuntime({ pods }, {}), ['a']), { message });
  });

  it('should leave nothing when it is stopped while it starts', async () => {
    await using pods = new Chatters(serviceInPods(await chatterService({ ready: () => false }), '.'), [
      'n1',
      'n2',
    ]);
    const remains = (): Promise<string[]> => remainsOf(findEngine(), pods.plan.runId);
    const refused = assert.rejects(pods.cluster.start());
    await pods.until('a container exists', async () => (await remains()).length > 1);
    await Promise.all([pods.cluster.stop(), refused]);
    assert.deepEqual(await remains(), []);
  });
});
