/**
 * Simulated clusters through the cluster contract: the effect of faults on programs, and the same run for the same
 * seed.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { probeHealth, probeLinks } from '../../../harness/cluster/probe.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { EPOCH_MS } from '../../../harness/simulator/world.ts';
import { UsageError } from '../../../harness/base/errors.ts';
import type { LogEntry } from '../../../harness/history/checker.ts';
import type { Json } from '../../../harness/base/json.ts';
import { stopSimulations } from '../../support/hooks.ts';
import { LINKS, planOf, started, ask, answer, events, statesOf } from './simulated.ts';

describe('simulated cluster: the contract', () => {
  afterEach(stopSimulations);

  it('should start nodes that answer and reach each other', async () => {
    const cluster = await started('echo-node');
    assert.deepEqual(await statesOf(cluster), ['running', 'running', 'running']);
    assert.ok((await probeLinks(cluster, LINKS, 100)).every((probe) => probe === 'heard'));
    assert.deepEqual(await answer(cluster, 'n2', '_/status'), { role: 'follower', epoch: 1 });
    assert.equal(await probeHealth(cluster, 'n3', 100), true);
  });

  it('should keep synced data after a kill, and lose the rest', async () => {
    const cluster = await started('echo-node');
    await answer(cluster, 'n1', 'write', { value: 'synced' });
    await answer(cluster, 'n1', 'write-unsynced', { value: 'not synced' });
    assert.equal(await answer(cluster, 'n1', 'read'), 'not synced');
    await cluster.kill('n1');
    assert.equal(await cluster.state('n1'), 'down');
    await cluster.restart('n1');
    assert.equal(await answer(cluster, 'n1', 'read'), 'synced');
  });

  it('should draw different numbers in each incarnation of a node', async () => {
    const cluster = await started('echo-node');
    const first = await answer(cluster, 'n2', 'who');
    assert.deepEqual(await answer(cluster, 'n2', 'who'), first);
    await cluster.kill('n2');
    await cluster.restart('n2');
    assert.notDeepEqual(await answer(cluster, 'n2', 'who'), first);
  });

  it('should distinguish refused requests from those with an unknown outcome', async () => {
    const cluster = await started('echo-node');
    assert.deepEqual(await ask(cluster, 'n1', 'refuse'), {
      kind: 'refused',
      error: 'not here',
      details: { leader: 'n2' },
    });
    assert.deepEqual(await ask(cluster, 'n1', 'fail'), { kind: 'lost', error: 'half done' });
    assert.equal((await ask(cluster, 'n1', 'nothing')).kind, 'refused');
    await cluster.kill('n3');
    const refused = { kind: 'refused', error: 'n3 is down', details: {}, unreachable: true };
    assert.deepEqual(await ask(cluster, 'n3', 'read'), refused);
    assert.equal((await ask(cluster, 'n9', 'read')).kind, 'refused');
  });

  it('should lose a request whose node dies before the answer arrives', async () => {
    const cluster = new SimCluster({ ...planOf('echo-node'), settings: { latencyMs: { constant: 2 } } });
    await cluster.start();
    const asked = ask(cluster, 'n1', 'write', { value: 1 });
    await cluster.time.sleep(3);
    await cluster.kill('n1');
    assert.deepEqual(await asked, { kind: 'lost', error: 'n1 broke the connection' });
    await cluster.restart('n1');
    assert.equal((await ask(cluster, 'n1', 'write', { value: 1 })).kind, 'answer');
  });

  it('should cut only one direction of one link, also across a restart, until it is healed', async () => {
    const cluster = await started('echo-node');
    const cut = { from: 'n1', to: 'n2' };
    const heard = async (): Promise<boolean[]> =>
      (await probeLinks(cluster, LINKS, 100)).map((probe) => probe === 'heard');
    const expected = LINKS.map(({ from, to }) => from !== 'n1' || to !== 'n2');
    await cluster.links.cut([cut]);
    assert.deepEqual(await heard(), expected);
    await cluster.kill('n2');
    await cluster.restart('n2');
    assert.deepEqual(await heard(), expected);
    await cluster.links.heal([cut]);
    assert.ok((await heard()).every(Boolean));
  });

  it('should handle nothing while paused, and everything afterwards', async () => {
    const cluster = await started('echo-node');
    await cluster.pause('n2');
    await cluster.pause('n2');
    assert.equal(await cluster.state('n2'), 'paused');
    await answer(cluster, 'n1', 'say', { to: 'n2', times: 100 });
    assert.deepEqual(await ask(cluster, 'n2', 'counts'), { kind: 'lost', error: 'no answer within 1000 ms' });
    await cluster.resume('n2');
    await cluster.resume('n2');
    assert.deepEqual(await answer(cluster, 'n2', 'counts'), { n1: 100 });
    await cluster.pause('n2');
    await cluster.kill('n2');
    assert.equal(await cluster.state('n2'), 'down');
    await assert.rejects(cluster.resume('n2'), /n2 is down/);
    await cluster.restart('n2');
    assert.deepEqual(await answer(cluster, 'n2', 'counts'), {});
  });

  it('should explain why a node does not start, with the line in its program', async () => {
    const failing = new SimCluster(planOf('echo-node', { failToStart: true }));
    const thrown = /n\d did not start: .*told to fail \(at .*echo-node\.ts:\d+\)$/;
    await assert.rejects(failing.start(), { name: 'UsageError', message: thrown });
    await failing.stop();
    const hanging = new SimCluster(planOf('echo-node', { hang: 'n2' }));
    const endless = /n2 did not start: start\(\) has not returned \(at .*echo-node\.ts:\d+\)/;
    await assert.rejects(hanging.start(), { name: 'UsageError', message: endless });
    await hanging.stop();
    await hanging.stop();
    await assert.rejects(hanging.restart('n2'), /its cluster was stopped/);
  });

  it('should name a module that is not a node program', async () => {
    for (const fixture of ['no-such-file', 'xml'])
      await assert.rejects(new SimCluster(planOf(fixture)).start(), UsageError);
  });

  it('should write logs and disks to the run directory', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-sim-'));
    try {
      const cluster = new SimCluster(planOf('echo-node', {}, '1', directory));
      await cluster.start();
      await answer(cluster, 'n1', 'write', { value: 7 });
      await cluster.collect({ disks: true });
      await cluster.stop();
      assert.equal(readFileSync(join(directory, 'nodes/n1/data/values.log'), 'utf8'), '7\n');
      const [first = ''] = readFileSync(join(directory, 'nodes/n1/node.log'), 'utf8').split('\n');
      const { event, time } = JSON.parse(first) as LogEntry;
      assert.equal(event, 'ready');
      assert.ok(time > EPOCH_MS && time < EPOCH_MS + 100, 'virtual time');
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe('simulated cluster: programs in bad moments', () => {
  afterEach(stopSimulations);

  it('should run the timers of a paused node late and in order, without cancelled ones', async () => {
    const cluster = await started('restless-node');
    await answer(cluster, 'n1', 'set-timers', { delays: [30, 10, 20, 500] });
    await cluster.pause('n1');
    await cluster.time.sleep(300);
    await cluster.resume('n1');
    await cluster.time.sleep(1);
    assert.deepEqual(await answer(cluster, 'n1', 'fired'), [10, 20, 30]);
    await cluster.time.sleep(300);
    assert.deepEqual(await answer(cluster, 'n1', 'fired'), [10, 20, 30, 500]);
  });

  it('should draw whether timers or messages come first after a pause', async () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = await started('restless-node', String(seed));
      await answer(cluster, 'n1', 'set-timers', { delays: [30] });
      await cluster.pause('n1');
      await answer(cluster, 'n2', 'tell', { message: 'cancel' });
      await cluster.time.sleep(100);
      await cluster.resume('n1');
      await cluster.time.sleep(1);
      outcomes.add(JSON.stringify(await answer(cluster, 'n1', 'fired')));
    }
    assert.deepEqual([...outcomes].sort(), ['[30]', '[]']);
  });

  for (const how of ['disk', 'timer']) {
    it(`should crash only the node with the unhandled failure: ${how}`, async () => {
      const cluster = await started('restless-node');
      await answer(cluster, 'n2', 'set-timers', { delays: [1] });
      await ask(cluster, 'n1', 'fail-later', { how });
      await cluster.time.sleep(10);
      assert.deepEqual(await statesOf(cluster), ['down', 'running', 'running']);
      assert.equal(events(cluster, 'n1').at(-1), 'crashed');
      assert.deepEqual(await answer(cluster, 'n2', 'fired'), [1]);
      await cluster.restart('n1');
      assert.deepEqual(await answer(cluster, 'n1', 'fired'), []);
    });
  }

  it('should crash the nodes whose message handler throws, and not the sender', async () => {
    const cluster = await started('restless-node');
    await ask(cluster, 'n1', 'fail-later', { how: 'message' });
    await cluster.time.sleep(10);
    assert.deepEqual(await statesOf(cluster), ['running', 'down', 'down']);
  });

  it('should ignore the actions of a dead incarnation', async () => {
    const effects = async (die: boolean): Promise<Json> => {
      const cluster = await started('restless-node');
      await ask(cluster, 'n1', 'act', { die });
      await cluster.time.sleep(100);
      if (die) await cluster.restart('n1');
      return {
        heard: await answer(cluster, 'n2', 'heard'),
        journal: await answer(cluster, 'n1', 'journal'),
        logged: events(cluster, 'n1')
          .filter((event) => event.endsWith('acted'))
          .sort(),
      };
    };
    assert.deepEqual(await effects(false), {
      heard: ['from n1'],
      journal: 'acted\n',
      logged: ['acted', 'disk-acted', 'timer-acted'],
    });
    assert.deepEqual(await effects(true), { heard: [], journal: '', logged: [] });
  });

  it('should never run a timer of an earlier incarnation, whether it was due or held back by a pause', async () => {
    const stateAfter = async (between: (cluster: SimCluster) => Promise<void>): Promise<string> => {
      const cluster = await started('restless-node');
      await answer(cluster, 'n1', 'fail-later', { how: 'timer', ms: 100 });
      await between(cluster);
      await cluster.time.sleep(200);
      return cluster.state('n1');
    };
    const restart = async (cluster: SimCluster): Promise<void> => {
      await cluster.kill('n1');
      await cluster.restart('n1');
    };
    const freeze = async (cluster: SimCluster): Promise<void> => {
      await cluster.pause('n1');
      await cluster.time.sleep(200);
    };
    const thaw = (cluster: SimCluster): Promise<void> => cluster.resume('n1');
    assert.equal(await stateAfter(() => Promise.resolve()), 'down');
    assert.equal(await stateAfter(restart), 'running');
    assert.equal(await stateAfter((cluster) => freeze(cluster).then(() => thaw(cluster))), 'down');
    const freezeTwice = async (cluster: SimCluster): Promise<void> => {
      for (const step of [freeze, restart, freeze, thaw]) await step(cluster);
    };
    assert.equal(await stateAfter(freezeTwice), 'running');
  });

  it('should skew only the wall clock, and restart the monotonic clock with each incarnation', async () => {
    const cluster = await started('restless-node');
    const clocks = async (): Promise<{ wall: number; monotonic: number }> =>
      (await answer(cluster, 'n1', 'clocks')) as { wall: number; monotonic: number };
    await cluster.time.sleep(10_000);
    const before = await clocks();
    assert.ok(Math.abs(before.wall - EPOCH_MS - 10_000) < 100);
    await cluster.clocks.skew('n1', { offsetMs: -3_600_000 });
    const skewed = await clocks();
    assert.ok(Math.abs(skewed.wall - before.wall + 3_600_000) < 100);
    assert.ok(skewed.monotonic > before.monotonic && skewed.monotonic < before.monotonic + 100);
    await cluster.kill('n1');
    await cluster.restart('n1');
    assert.ok((await clocks()).monotonic < 100);
  });
});

describe('simulated cluster: the same seed', () => {
  afterEach(stopSimulations);

  /** A run with a bit of everything. */
  async function checksumOf(seed: string): Promise<string> {
    const cluster = await started('echo-node', seed);
    await answer(cluster, 'n1', 'write', { value: 'x' });
    await answer(cluster, 'n1', 'say', { to: 'n2', times: 20 });
    const writing = ask(cluster, 'n3', 'write', { value: 'y' });
    await cluster.time.sleep(2.5);
    await cluster.kill('n3');
    await writing;
    await cluster.restart('n3');
    await cluster.pause('n2');
    await cluster.links.cut([{ from: 'n1', to: 'n3' }]);
    await probeLinks(cluster, LINKS, 100);
    await cluster.resume('n2');
    await answer(cluster, 'n2', 'counts');
    return cluster.world.checksum;
  }

  it('should give the same checksum each time, and another one for another seed', async () => {
    const checksum = await checksumOf('1');
    assert.equal(await checksumOf('1'), checksum);
    assert.notEqual(await checksumOf('2'), checksum);
  });

  // This checksum changes if the simulator draws or acts differently. If it differs from that of the latest release,
  // raise `ENGINE` in harness/store/migrations.ts, so that stored repros are known to be older.
  it('should give this checksum under this version of the engine', async () => {
    assert.equal(await checksumOf('1'), '17ff7db2');
  });
});
