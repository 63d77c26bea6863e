/** Removes what dead runs left behind, and nothing else. */
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { prepareRuntime } from '../../../harness/tasks/common/cluster-steps.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import { markOf, ownMark } from '../../../harness/platform/owner.ts';
import { requireDocker } from '../docker/engine.ts';
import { remainsOf } from '../docker/fixture.ts';

/** The mark of another process with this id: ids are reused, start times are not. */
const DEAD = `${process.pid}@1`;

describe('docker reap', () => {
  before(requireDocker);

  const engine = findEngine();
  const name = (what: string): string => `splitbrain-reap-test-${process.pid}-${what}`;

  /** The labels always name a machine. Otherwise a harness in a container could take the things for its own. */
  async function leave(what: string, labels: Record<string, string>): Promise<void> {
    const Labels = { 'splitbrain.run': name(what), 'splitbrain.host': hostname(), ...labels };
    const Image = await imageName(engine);
    await engine.ask('make a network', (docker) => docker.createNetwork({ Name: name(what), Labels }));
    await engine.ask('make a volume', (docker) => docker.createVolume({ Name: name(what), Labels }));
    const HostConfig = { NetworkMode: name(what), Binds: [`${name(what)}:/data`] };
    const options = { Image, Cmd: ['sleep', '60'], name: name(what), Labels, HostConfig };
    await engine.ask('make a container', async (docker) => {
      await (await docker.createContainer(options)).start();
    });
  }

  async function discard(what: string): Promise<void> {
    await engine.ask('discard', async (docker) => {
      await docker.getContainer(name(what)).remove({ force: true });
      await docker.getNetwork(name(what)).remove();
      await docker.getVolume(name(what)).remove();
    });
  }

  it('should remove everything that a dead owner left behind', async () => {
    await leave('dead', { 'splitbrain.owner': DEAD });
    const removed: string[] = [];
    await prepareRuntime(dockerRuntime, { phase: (line) => removed.push(line) });
    for (const kind of ['container', 'network', 'volume']) {
      assert.ok(
        removed.includes(`removed leftovers of an earlier run that was killed: ${kind} ${name('dead')}`),
        `${kind}: ${removed.join()}`,
      );
    }
    assert.deepEqual(await remainsOf(engine, name('dead')), []);
  });

  for (const [what, labels] of [
    ['of a living owner', { 'splitbrain.owner': ownMark() }],
    ['of a living process that is not this one', { 'splitbrain.owner': markOf(process.ppid) }],
    ['of another machine', { 'splitbrain.owner': DEAD, 'splitbrain.host': 'elsewhere' }],
  ] as const) {
    it(`should not touch things that are ${what}`, async () => {
      await leave('alive', labels);
      try {
        const removed = await dockerRuntime.reap();
        assert.deepEqual(
          removed.filter((line) => line.includes(name('alive'))),
          [],
        );
        assert.equal((await remainsOf(engine, name('alive'))).length, 3);
      } finally {
        await discard('alive');
      }
    });
  }
});
