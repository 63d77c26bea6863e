/** A static program in an image without a shell suffers faults in pods. Its own traffic shows their effect. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { allLinks } from '../../../../harness/cluster/cluster.ts';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { supportedKinds } from '../../../../harness/cluster/fault.ts';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { probeLinks } from '../../../../harness/cluster/probe.ts';
import { SHAPES } from '../../../../harness/external/pods/deployment.ts';
import { serviceInPods } from '../../../../harness/external/pods/service.ts';
import { connections } from '../../../../nemesis/network/connections.ts';
import { kill } from '../../../../nemesis/process/kill.ts';
import { packets } from '../../../../nemesis/network/packets.ts';
import { partition } from '../../../../nemesis/network/partition.ts';
import { pause } from '../../../../nemesis/process/pause.ts';
import { slowLink } from '../../../../nemesis/network/slow-link.ts';
import { Chatters, chatterService } from '../../../fixtures/external/chatter.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { listBroken } from '../../../fixtures/external/sdk-lines.ts';
import { requireDocker } from '../engine.ts';
import { remainsOf } from '../fixture.ts';
import { engineWithoutKill } from '../other-engines.ts';
import { tryOut } from '../trial.ts';

const ONE_WAY = [{ from: 'n1', to: 'n2' }];
const BOTH_WAYS = allLinks(['n1', 'n2']);
const LONG_NAME = `deep/${'long'.repeat(40)}`;
const { abilities } = serviceInPods({ image: 'unused', ports: [] }, '.');

async function assertResets(pods: Chatters): Promise<void> {
  const broken = (): Promise<unknown[]> => Promise.all(['n1', 'n2'].map((node) => pods.ask(node, '/broken')));
  const before = await broken();
  await pods.until('both programs have lost a connection', async () => {
    await pods.cluster.links.reset(ONE_WAY);
    return (await broken()).every((count, index) => count !== before[index]);
  });
}

describe('pods', () => {
  let pods: Chatters;

  before(requireDocker);
  before(async function () {
    requirePrograms(this, 'gcc');
    const service = await chatterService({
      user: 'talker',
      leads: ({ id }) => id === 'n1',
      env: ({ index }) => ({ WORDS: `$HOME "and" ${index}` }),
      files: ({ id, data }) => ({
        [LONG_NAME]: id,
        '/etc/own': Buffer.from('bytes'),
        [`${data}/key`]: 'secret',
      }),
      volumes: { '/mounted': '.' },
    });
    const runtime = serviceInPods(service, import.meta.dirname);
    pods = new Chatters(runtime, ['n1', 'n2', 'n3'], { abilities: new Set(SHAPES) });
    await pods.cluster.start();
  });
  after(() => pods?.[Symbol.asyncDispose]());

  /** The datagrams of n3 measure the time: first for those under way, then for those that must not come. */
  async function assertUnheard(node: string, peer: string): Promise<void> {
    await pods.hears(node, 'n3');
    const before = await pods.heard(node, peer);
    await pods.hears(node, 'n3');
    assert.equal(await pods.heard(node, peer), before);
  }

  it('should give the program its name, user, variables, files and volumes', async () => {
    const expected = {
      '/hostname': 'n2',
      '/uid': '1234',
      '/env/WORDS': '$HOME "and" 1',
      [`/read/splitbrain/config/${LONG_NAME}`]: 'n2',
      '/write/splitbrain/config/new?x': 'ok',
      '/read/etc/own': 'bytes',
      '/stat/etc/own': '1234:4321 644',
      '/stat/etc': '0:0 755',
      '/stat/data': '1234:4321 755',
    };
    for (const [path, answer] of Object.entries(expected))
      assert.equal(await pods.ask('n2', path), answer, path);
    assert.match(await pods.ask('n2', '/read/mounted/pods.test.ts'), /A static program/);
    assert.equal(await pods.ask('n2', '/write/mounted/new?x'), 'Read-only file system');
  });

  it("should break the program's own connections", () => assertResets(pods));

  it("should stop the program's traffic in one direction, or in both", async () => {
    await pods.cluster.links.cut(ONE_WAY);
    await Promise.all([assertUnheard('n2', 'n1'), pods.hears('n1', 'n2')]);
    assert.deepEqual(await probeLinks(pods.cluster, BOTH_WAYS, 500), ['silent', 'heard']);
    await pods.cluster.links.cut(BOTH_WAYS);
    await Promise.all([assertUnheard('n2', 'n1'), assertUnheard('n1', 'n2')]);
    await pods.cluster.links.heal(BOTH_WAYS);
    await Promise.all([pods.hears('n2', 'n1'), pods.hears('n1', 'n2')]);
  });

  it("should disturb the program's traffic, and not only the pings", async () => {
    await pods.cluster.links.shape(ONE_WAY, { loss: 1 });
    await Promise.all([assertUnheard('n2', 'n1'), pods.hears('n1', 'n2')]);
    await pods.cluster.links.shape(ONE_WAY, { delayMs: 10 });
    await pods.hears('n2', 'n1');
    await pods.cluster.links.shape(ONE_WAY, {});
  });

  it('should keep rules and data when a paused node is killed', async () => {
    const { cluster } = pods;
    await pods.ask('n2', '/write/data/note?kept');
    await cluster.links.cut(ONE_WAY);
    await cluster.pause('n2');
    await cluster.kill('n2');
    assert.equal(await cluster.state('n2'), 'down');
    await Promise.all([cluster.restart('n2'), cluster.restart('n2')]);
    await pods.hears('n2', 'n3');
    assert.equal(await pods.heard('n2', 'n1'), 0);
    assert.equal(await pods.ask('n2', '/read/data/note'), 'kept');
    await cluster.links.heal(ONE_WAY);
    const life = ['started', 'chatter on port 7001'];
    assert.deepEqual(
      pods.log('n2').map(({ event, text }) => text ?? event),
      [...life, ...life],
    );
  });

  it('should read the assertions of a program that is not root, also those just before a kill', async () => {
    const breakAssertion = async (name) => assert.equal(await pods.ask('n2', `/assert/${name}`), 'ok');
    await breakAssertion('early');
    await pods.until('the first assertion is logged', () => listBroken(pods.log('n2')).length > 0);
    for (const message of ['late', 'last']) {
      await pods.cluster.kill('n2');
      await pods.cluster.restart('n2');
      await breakAssertion(message);
    }
    await pods.cluster.collect({ disks: false });
    assert.deepEqual(listBroken(pods.log('n2')), ['early', 'late', 'last']);
  });

  it('should pause the children of the program as well', async () => {
    await pods.cluster.pause('n1');
    await Promise.all([assertUnheard('n2', 'n1'), assert.rejects(pods.ask('n1', '/uid', 300), /no answer/)]);
    await pods.cluster.resume('n1');
    await pods.hears('n2', 'n1');
  });

  const trials = [
    ...[kill, pause, slowLink].map((family) => ({ family, kinds: ['one'] })),
    { family: partition, kinds: ['one', 'one-way'] },
    ...[packets, connections].map((family) => ({ family, kinds: supportedKinds(family, abilities) })),
  ];
  for (const { family, kinds } of trials) {
    for (const kind of kinds) {
      it(`should confirm ${family.name}:${kind}, and confirm its end`, async () => {
        const { held, healed } = await tryOut(family, kind, createLedger(pods.cluster));
        assert.deepEqual(
          [held.confirmed, healed.confirmed],
          [true, true],
          `${held.evidence}; ${healed.evidence}`,
        );
      });
    }
  }

  it('should log an error only for an end that no fault has caused', async () => {
    await pods.ask('n3', '/exit/7');
    await pods.until('n3 is down', async () => (await pods.cluster.state('n3')) === 'down');
    const errors = pods.cluster.nodes
      .flatMap((node) => pods.log(node))
      .filter(({ level, event }) => level === 'error' && event !== 'always');
    assert.deepEqual(
      errors.map(({ ending }) => ending),
      ['exit code 7'],
    );
  });

  it('should keep the data, without links and without the files of the target', async () => {
    assert.equal(await pods.ask('n1', '/link/data/away?/etc'), 'ok');
    await pods.ask('n1', '/write/data/last?words');
    await pods.cluster.collect({ disks: true });
    const data = join(pods.plan.directory, 'nodes/n1/data');
    assert.deepEqual(readdirSync(data), ['last']);
    assert.equal(readFileSync(join(data, 'last'), 'utf8'), 'words');
    assert.equal(await pods.cluster.state('n1'), 'running');
  });

  it('should publish on loopback only, and leave not even the volumes of the image', async () => {
    const engine = findEngine();
    const filters = { label: [`splitbrain.run=${pods.plan.runId}`] };
    const containers = await engine.ask('list', (docker) => docker.listContainers({ all: true, filters }));
    assert.deepEqual(
      [...new Set(containers.flatMap(({ Ports }) => Ports.map(({ IP }) => IP)))],
      ['127.0.0.1'],
    );
    const caches = containers
      .flatMap(({ Mounts }) => Mounts)
      .filter(({ Destination }) => Destination === '/cache');
    assert.equal(caches.length, 3);
    await pods.cluster.stop();
    assert.deepEqual(await remainsOf(engine, pods.plan.runId), []);
    for (const { Name } of caches)
      await assert.rejects(
        engine.ask('inspect', (docker) => docker.getVolume(Name).inspect()),
        { status: 404 },
      );
  });

  it('should break connections where the kernel lacks ss --kill', async () => {
    const runtime = serviceInPods(await chatterService(), '.', { engine: engineWithoutKill() });
    await using other = new Chatters(runtime, ['n1', 'n2']);
    await other.cluster.start();
    await assertResets(other);
  });
});
