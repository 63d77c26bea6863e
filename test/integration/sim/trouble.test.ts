/** Faults of simulated nodes: disks, pace, power, memory, and restarts with another disk or program. */
import assert from 'node:assert/strict';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import { stopSimulations } from '../../support/hooks.ts';
import { planOf, started, ask, answer, events } from './simulated.ts';

describe('simulated cluster: node faults', () => {
  afterEach(stopSimulations);

  it('should give a node a full disk, also after a restart, until it is repaired', async () => {
    const cluster = await started('echo-node');
    await answer(cluster, 'n1', 'write', { value: 'kept' });
    await cluster.disks.break('n1', { full: true });
    const reply = await ask(cluster, 'n1', 'write', { value: 'lost' });
    assert.ok(reply.kind === 'lost' && reply.error.includes('ENOSPC'));
    assert.equal((await ask(cluster, 'n2', 'write', { value: 'elsewhere' })).kind, 'answer');
    await cluster.kill('n1');
    await cluster.restart('n1');
    assert.equal(await answer(cluster, 'n1', 'read'), 'kept');
    assert.equal((await ask(cluster, 'n1', 'write', { value: 'lost' })).kind, 'lost');
    await cluster.disks.break('n1', {});
    await cluster.kill('n1');
    await cluster.restart('n1');
    await answer(cluster, 'n1', 'write', { value: 'new' });
    assert.equal(
      await answer(cluster, 'n1', '_/disk').then((probe) => isJsonObject(probe) && probe['written']),
      true,
    );
  });

  it('should let a node start from flipped bits, and from its own data once they are restored', async () => {
    const cluster = await started('echo-node');
    await answer(cluster, 'n1', 'write', { value: 7 });
    const byte = (): Promise<Json> => answer(cluster, 'n1', '_/disk', { file: 'values.log', offset: 0 });
    const flipped = await cluster.disks.flip('n1', [0]);
    assert.deepEqual(flipped, [{ file: 'values.log', offset: 0, was: 0x37, is: 0x36 }]);
    assert.deepEqual(await byte(), { byte: 0x36 });
    await cluster.kill('n1');
    await cluster.restart('n1');
    assert.equal(await answer(cluster, 'n1', 'read'), 6);
    await cluster.disks.unflip('n1', flipped);
    assert.deepEqual(await byte(), { byte: 0x37 });
  });

  it('should make a slow node answer late, one request after another', async () => {
    const cluster = await started('echo-node');
    const tookMs = async (requests: number): Promise<number> => {
      const asked = cluster.time.now();
      await Promise.all(Array.from({ length: requests }, () => answer(cluster, 'n1', 'read')));
      return (cluster.time.now() - asked) / NANOS_PER_MS;
    };
    assert.ok((await tookMs(10)) < 5);
    await cluster.processors.slow('n1', 30);
    const [alone, inLine] = [await tookMs(1), await tookMs(10)];
    assert.ok(alone >= 30 && alone < 35, `${alone} ms`);
    assert.ok(inLine >= 300 && inLine < 305, `${inLine} ms`);
    await cluster.processors.slow('n1', 0);
    assert.ok((await tookMs(10)) < 5);
  });

  it('should kill a node once at a fail point, and ignore its later actions', async () => {
    const cluster = await started('echo-node');
    await answer(cluster, 'n1', 'write', { value: 'before' });
    assert.deepEqual(await answer(cluster, 'n1', '_/points'), { 'after-append': 1, 'after-sync': 1 });
    await cluster.crashes.arm('n1', { name: 'after-append', passes: 2 });
    await answer(cluster, 'n1', 'write', { value: 'second' });
    assert.deepEqual(await ask(cluster, 'n1', 'write', { value: 'third' }), {
      kind: 'lost',
      error: 'n1 broke the connection',
    });
    assert.equal(await cluster.state('n1'), 'down');
    assert.equal(events(cluster, 'n1').at(-1), 'died-at-fail-point');
    await cluster.restart('n1');
    assert.equal(await answer(cluster, 'n1', 'read'), 'second');
    for (let write = 0; write < 5; write++) await answer(cluster, 'n1', 'write', { value: write });
    await cluster.crashes.arm('n1', { name: 'after-sync', passes: 1 });
    await cluster.crashes.arm('n1', undefined);
    await answer(cluster, 'n1', 'write', { value: 'alive' });
  });

  it('should apply a crash that was armed while the node was down in its next incarnation', async () => {
    const cluster = await started('echo-node');
    await cluster.kill('n1');
    await cluster.crashes.arm('n1', { name: 'after-sync', passes: 1 });
    await cluster.restart('n1');
    assert.equal((await ask(cluster, 'n1', 'write', { value: 'kept' })).kind, 'lost');
    await cluster.restart('n1');
    assert.equal(await answer(cluster, 'n1', 'read'), 'kept');
  });

  it('should tear the last append after a power failure, and lose it after a kill', async () => {
    const after = async (seed: string, die: (cluster: SimCluster) => Promise<void>): Promise<Json> => {
      const cluster = await started('restless-node', seed);
      await answer(cluster, 'n1', 'append', { text: '1', sync: true });
      await answer(cluster, 'n1', 'append', { text: '23' });
      await die(cluster);
      await cluster.restart('n1');
      return answer(cluster, 'n1', 'journal');
    };
    const seeds = Array.from({ length: 20 }, (_, seed) => String(seed));
    const found = async (die: (cluster: SimCluster) => Promise<void>): Promise<Json[]> =>
      [...new Set(await Promise.all(seeds.map((seed) => after(seed, die))))].sort();
    assert.deepEqual(await found((cluster) => cluster.power.cut('n1')), ['1', '1\0', '12', '123']);
    assert.deepEqual(await found((cluster) => cluster.kill('n1')), ['1']);
  });

  it('should let a node die of its memory some time later', async () => {
    const cluster = await started('echo-node');
    const begun = cluster.time.now();
    await cluster.memory.exhaust('n1');
    assert.equal(await cluster.state('n1'), 'down');
    assert.ok(cluster.time.now() - begun >= 50 * NANOS_PER_MS);
    await assert.rejects(cluster.memory.exhaust('n1'), /n1 run out of memory: the node is down/);
  });

  it('should give a node less of a processor, and all of it again', async () => {
    const cluster = await started('echo-node');
    const tookMs = async (): Promise<number> => {
      const probe = await answer(cluster, 'n1', '_/processor', { cpuMs: 50 });
      return isJsonObject(probe) ? Number(probe['ms']) : NaN;
    };
    assert.ok((await tookMs()) < 55);
    await cluster.processors.throttle('n1', 0.1);
    assert.ok((await tookMs()) >= 500);
    await cluster.processors.throttle('n1', 1);
    assert.ok((await tookMs()) < 55);
  });

  it('should report whether a descriptor is available', async () => {
    const cluster = await started('echo-node');
    await cluster.descriptors.limit('n1', true);
    const opened = async (): Promise<Json | undefined> => {
      const probe = await answer(cluster, 'n1', '_/descriptors');
      return isJsonObject(probe) ? probe['opened'] : undefined;
    };
    assert.equal(await opened(), false);
    await cluster.descriptors.limit('n1', false);
    assert.equal(await opened(), true);
  });

  it('should restore and wipe the disks of nodes that are down', async () => {
    const cluster = await started('echo-node');
    await answer(cluster, 'n1', 'write', { value: 'old' });
    const saved = await cluster.disks.save('n1');
    await answer(cluster, 'n1', 'write', { value: 'new' });
    await assert.rejects(cluster.disks.load(saved), /disk of n1: the node is running, and must be down/);
    const reborn = async (change: () => Promise<void>): Promise<Json> => {
      await cluster.kill('n1');
      await change();
      await cluster.restart('n1');
      return answer(cluster, 'n1', 'read');
    };
    assert.equal(await reborn(() => Promise.resolve()), 'new');
    assert.equal(await reborn(() => cluster.disks.load(saved)), 'old');
    assert.equal(await reborn(() => cluster.disks.wipe('n1')), null);
  });

  it('should start a spare on an empty disk on request, with an address that all nodes know', async () => {
    const cluster = new SimCluster({ ...planOf('echo-node'), spares: ['n4'] });
    await cluster.start();
    assert.equal(await cluster.state('n4'), 'down');
    await cluster.restart('n4');
    await answer(cluster, 'n1', 'say', { to: 'n4' });
    await cluster.time.sleep(10);
    assert.deepEqual(await answer(cluster, 'n4', 'counts'), { n1: 1 });
  });

  it('should run another version from a restart on, also in later lives', async () => {
    const next = moduleBeside(import.meta.url, '../../fixtures/nodes/next-echo-node');
    const cluster = new SimCluster({ ...planOf('echo-node'), versions: { next } });
    await cluster.start();
    const isNext = async (): Promise<boolean> =>
      JSON.stringify(await answer(cluster, 'n1', '_/status')).includes('next');
    const restart = async (version?: string): Promise<boolean> => {
      await cluster.kill('n1');
      await cluster.restart('n1', version);
      return isNext();
    };
    assert.deepEqual([await isNext(), await restart('next'), await restart()], [false, true, true]);
    await cluster.kill('n2');
    await assert.rejects(
      cluster.restart('n2', 'last'),
      /no version 'last' of the program; the versions are: next/,
    );
  });

  it('should show faults of nodes to an observer', async () => {
    const cluster = await started('echo-node');
    await answer(cluster, 'n1', 'write', { value: 7 });
    const seen: string[] = [];
    cluster.observe({
      note: (entry) => {
        if (entry.what === 'life') seen.push(`${entry.change} ${entry.reason ?? ''}`);
        if (entry.what === 'disk') seen.push(`${entry.action} ${entry.error?.match(/E[A-Z]+/)?.[0] ?? ''}`);
      },
    });
    await cluster.clocks.skew('n1', { offsetMs: 5 });
    await cluster.processors.slow('n1', 3);
    await cluster.disks.break('n1', { full: true });
    await cluster.disks.flip('n1', [0]);
    await ask(cluster, 'n1', 'write', { value: 8 });
    const expected = ['clock {"offsetMs":5}', 'slow 3 ms', 'disk {"full":true}', 'damage ', 'sync ENOSPC'];
    assert.deepEqual(seen, expected);
  });
});
