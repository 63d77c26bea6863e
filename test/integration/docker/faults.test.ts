/** Faults of nodes in containers: those of every runtime with real nodes, and those that are special to Docker. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import { probeDisk } from '../../../harness/cluster/probe.ts';
import { ANSWER_MS, FAULTS_PLAN, testNodeFaults } from '../node-faults.ts';
import { requireDocker } from './engine.ts';
import { fixtureOf, remainsOf, type Fixture } from './fixture.ts';

describe('faults in containers', function () {
  let fixture: Fixture;

  before(() => (fixture = fixtureOf(FAULTS_PLAN)));
  before(requireDocker);
  before(() => fixture.cluster.start());
  after(() => fixture[Symbol.asyncDispose]());

  async function collected(node: string, path: string): Promise<string> {
    await fixture.cluster.collect({ disks: true });
    return readFile(join(fixture.plan.directory, 'nodes', node, path), 'utf8');
  }

  testNodeFaults(() => ({
    cluster: fixture.cluster,
    abilities: dockerRuntime.abilities,
    fileOf: (node, name) => collected(node, join('data', name)),
    logOf: (node) => collected(node, 'node.log'),
  }));

  it('should change the wall clock, but not timers, the monotonic clock or the host’s clock', async () => {
    const { cluster } = fixture;
    const lag = async (): Promise<number> => {
      const asked = performance.now();
      const probe = await probeDisk(cluster, 'n1', ANSWER_MS);
      return performance.now() - asked - (probe?.ms ?? NaN);
    };
    await cluster.disks.break('n1', { slowMs: 500 });
    for (const skew of [{ offsetMs: -3_600_000 }, { driftMs: -900 }, { driftMs: 900 }, {}]) {
      await cluster.clocks.skew('n1', skew);
      const before = Date.now() - performance.now();
      // A timer slows the disk, and the node measures it by its monotonic clock. On a busy machine both take as long as
      // they take.
      let lagMs = await lag();
      // On a busy machine an answer may be late, but not every time.
      for (let tries = 0; lagMs >= 400 && tries < 10; tries++) lagMs = await lag();
      assert.ok(lagMs >= 0 && lagMs < 400, `${lagMs} ms with ${JSON.stringify(skew)}`);
      assert.ok(Math.abs(Date.now() - performance.now() - before) < 100);
    }
    await cluster.disks.break('n1', {});
  });

  it('should start a node once if two faults find it down, and refuse to start one that runs', async () => {
    const { cluster } = fixture;
    await cluster.kill('n1');
    await Promise.all([cluster.restart('n1'), cluster.restart('n1')]);
    assert.equal(await cluster.state('n1'), 'running');
    await assert.rejects(cluster.restart('n1'), /refused to start node n1/);
  });

  it('should damage and repair the disk of a paused node', async () => {
    const { cluster } = fixture;
    await cluster.call('n1', 'write', { value: 'frozen' }, ANSWER_MS);
    const before = await collected('n1', 'data/values.log');
    await cluster.pause('n1');
    const bits = await cluster.disks.flip('n1', [0.5]);
    assert.equal(bits.length, 1);
    assert.notEqual(await collected('n1', 'data/values.log'), before);
    await cluster.disks.unflip('n1', bits);
    assert.equal(await collected('n1', 'data/values.log'), before);
    await cluster.resume('n1');
  });

  it('should refuse to skew clocks in a test that did not prepare for it', async () => {
    await using plain = fixtureOf({ nodes: ['n1'], abilities: new Set(['kill']) });
    await plain.cluster.start();
    await assert.rejects(plain.cluster.clocks.skew('n1', { offsetMs: 1 }), {
      name: 'UsageError',
      message: /must declare that/,
    });
  });

  it('should leave nothing in the engine', async () => {
    const { cluster, plan } = fixture;
    const there = await remainsOf(findEngine(), plan.runId);
    // Three nodes, their three disks, the helper for the disks, and a network.
    assert.equal(there.length, 3 + 3 + 1 + 1, there.join());
    await cluster.stop();
    assert.deepEqual(await remainsOf(findEngine(), plan.runId), []);
  });
});
