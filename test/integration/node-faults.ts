/**
 * Faults of real nodes, each checked by the probe that confirms it, while it is in force and after it has ended. Every
 * runtime with real nodes must pass these tests. Each test leaves the nodes healthy.
 */
import assert from 'node:assert/strict';
import type { Abilities } from '../../harness/cluster/abilities.ts';
import type { Cluster, ClusterPlan, DiskTrouble } from '../../harness/cluster/cluster.ts';
import {
  probeByte,
  probeClock,
  probeDescriptors,
  probeDisk,
  probeHealth,
  probeLinks,
  probePoints,
  probeProcessor,
} from '../../harness/cluster/probe.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { skip } from '../support/skip.ts';
import { DEADLINE_MS, until } from '../support/until.ts';

export const ANSWER_MS = 5000;
const FILE = 'values.log';

/** Two nodes and a spare. The tests leave the second node alone. */
export const FAULTS_PLAN = {
  nodes: ['n1', 'n2'],
  spares: ['n3'],
  nodeModule: moduleBeside(import.meta.url, '../fixtures/nodes/echo-node'),
  versions: { next: moduleBeside(import.meta.url, '../fixtures/nodes/next-echo-node') },
} satisfies Partial<ClusterPlan>;

/** A started cluster of these nodes. */
export interface Stage {
  readonly cluster: Cluster;
  readonly abilities: Abilities;
  /** The text of a file on the node's disk, whether the node runs or not. */
  fileOf(node: string, name: string): Promise<string>;
  /** The node's log. */
  logOf(node: string): Promise<string>;
}

/** Short forms of frequent steps. */
class Script {
  readonly stage: Stage;

  constructor(stage: Stage) {
    this.stage = stage;
  }

  async answer(node: string, path: string, body: JsonObject = {}): Promise<Json> {
    const reply = await this.stage.cluster.call(node, path, body, ANSWER_MS);
    if (reply.kind !== 'answer') assert.fail(`${node}/${path}: ${reply.kind}: ${reply.error}`);
    return reply.body;
  }

  write(node: string, value: Json): Promise<Json> {
    return this.answer(node, 'write', { value });
  }

  onDisk(node: string): Promise<string> {
    return this.stage.fileOf(node, FILE);
  }

  /** The runtime may notice only later that a node has ended itself. */
  async assertDown(node: string): Promise<void> {
    const { cluster } = this.stage;
    const deadline = performance.now() + DEADLINE_MS;
    while ((await cluster.state(node)) !== 'down') {
      assert.ok(performance.now() < deadline, `${node} is ${await cluster.state(node)}`);
      await cluster.time.sleep(10);
    }
  }

  async renew(node: string): Promise<void> {
    await this.stage.cluster.kill(node);
    await this.stage.cluster.restart(node);
  }

  /** Restarts the node on an empty disk. */
  async renewEmpty(node: string): Promise<void> {
    const { cluster } = this.stage;
    await cluster.kill(node);
    await cluster.disks.wipe(node);
    await cluster.restart(node);
    assert.equal(await this.answer(node, 'read'), null);
  }

  /** Ends all faults of the node. */
  async mend(node: string): Promise<void> {
    const { cluster } = this.stage;
    await cluster.kill(node);
    await cluster.crashes.arm(node, undefined);
    await cluster.disks.break(node, {});
    await cluster.clocks.skew(node, {});
    await cluster.processors.slow(node, 0);
    await cluster.processors.throttle(node, 1);
    if (this.stage.abilities.has('descriptors')) await cluster.descriptors.limit(node, false);
    await cluster.disks.wipe(node);
    await cluster.restart(node);
  }

  /** Milliseconds that the node's wall clock is ahead. */
  async ahead(node: string): Promise<number> {
    return (await probeClock(this.stage.cluster, node, ANSWER_MS)) ?? NaN;
  }

  /** Milliseconds of the fastest of several answers. */
  async answerMs(node: string): Promise<number> {
    let fastest = Infinity;
    for (let look = 0; look < 3; look++) {
      const asked = performance.now();
      assert.ok(await probeHealth(this.stage.cluster, node, ANSWER_MS));
      fastest = Math.min(fastest, performance.now() - asked);
    }
    return fastest;
  }
}

/** Declares the tests, which share the cluster of `stage`. */
export function testNodeFaults(stage: () => Stage): void {
  let script: Script;
  let cluster: Cluster;
  before(() => {
    script = new Script(stage());
    ({ cluster } = stage());
  });
  // Repairs the nodes, so that a failed test does not affect the next ones.
  afterEach(async function () {
    if (this.currentTest?.isFailed() === true) await script.mend('n1');
  });
  const there = (): { script: Script; cluster: Cluster } => ({ script, cluster });
  testDeaths(there);
  testClocks(there);
  testTroubles(there);
  testResources(there);
  testDisks(there);
  testMembers(there);
}

type There = () => { readonly script: Script; readonly cluster: Cluster };

function testDeaths(there: There): void {
  it('should cut the power, and keep synced data and at most a part of the rest', async () => {
    const { script, cluster } = there();
    await assert.rejects(cluster.disks.wipe('n1'), /n1 is running: only/);
    await script.write('n1', 'synced');
    await script.answer('n1', 'write-unsynced', { value: 'x'.repeat(5000) });
    await cluster.power.cut('n1');
    await script.assertDown('n1');
    const text = await script.onDisk('n1');
    assert.ok(text.startsWith('"synced"\n'));
    assert.match(text.slice('"synced"\n'.length), /^("x*("\n?)?)?\0*$/);
    await script.renewEmpty('n1');
  });

  it('should only kill a paused node whose power is cut', async () => {
    const { script, cluster } = there();
    await script.write('n1', 'synced');
    await script.answer('n1', 'write-unsynced', { value: 'not synced' });
    await cluster.pause('n1');
    await cluster.power.cut('n1');
    await script.assertDown('n1');
    assert.equal(await script.onDisk('n1'), '"synced"\n');
    await cluster.restart('n1');
  });

  it('should die once at the armed fail point', async () => {
    const { script, cluster } = there();
    await cluster.crashes.arm('n1', { name: 'after-append', passes: 2 });
    await script.write('n1', 'first');
    const reply = await cluster.call('n1', 'write', { value: 'second' }, ANSWER_MS);
    assert.equal(reply.kind, 'lost');
    await script.assertDown('n1');
    const log = (await script.stage.logOf('n1')).trim().split('\n');
    assert.match(log.at(-1) ?? '', /"event":"died-at-fail-point".*"point":"after-append"/);
    await cluster.restart('n1');
    assert.equal(await script.answer('n1', 'read'), 'first');
    assert.deepEqual(await probePoints(cluster, 'n1', ANSWER_MS), {});
    for (let times = 0; times < 3; times++) await script.write('n1', 'third');
    assert.deepEqual(await probePoints(cluster, 'n1', ANSWER_MS), { 'after-append': 3, 'after-sync': 3 });
  });

  it('should arm a node that is down for its next incarnation, and disarm it', async () => {
    const { script, cluster } = there();
    await cluster.kill('n1');
    await cluster.crashes.arm('n1', { name: 'after-sync', passes: 1 });
    await cluster.restart('n1');
    assert.equal((await cluster.call('n1', 'write', { value: 'last' }, ANSWER_MS)).kind, 'lost');
    await script.assertDown('n1');
    await cluster.crashes.arm('n1', { name: 'after-sync', passes: 1 });
    await cluster.restart('n1');
    assert.equal(await script.answer('n1', 'read'), 'last');
    await cluster.crashes.arm('n1', undefined);
    await script.write('n1', 'on');
    assert.equal(await cluster.state('n1'), 'running');
  });

  it('should use up its memory and die', async () => {
    const { script, cluster } = there();
    await cluster.memory.exhaust('n1');
    await script.assertDown('n1');
    await cluster.restart('n1');
    assert.ok(await probeHealth(cluster, 'n1', ANSWER_MS));
  });
}

function testClocks(there: There): void {
  it('should set the wall clock wrong across restarts, and correct it again', async () => {
    const { script, cluster } = there();
    await cluster.clocks.skew('n1', { offsetMs: 60_000 });
    assert.ok(Math.abs((await script.ahead('n1')) - 60_000) < 1000);
    assert.ok(Math.abs(await script.ahead('n2')) < 1000);
    await script.renew('n1');
    assert.ok(Math.abs((await script.ahead('n1')) - 60_000) < 1000);
    await cluster.clocks.skew('n1', {});
    assert.ok(Math.abs(await script.ahead('n1')) < 1000);
  });

  it('should make the clock drift or jump, and stop that', async () => {
    const { script, cluster } = there();
    // The drift is so large that it shows at once.
    await cluster.clocks.skew('n1', { offsetMs: -60_000, driftMs: 100_000 });
    const before = await script.ahead('n1');
    await cluster.time.sleep(50);
    // The clock gains 5 s. The margin is for the probes, and for wall clocks that count whole milliseconds.
    const gainedMs = (await script.ahead('n1')) - before;
    assert.ok(gainedMs > 2500, `it gained ${gainedMs} ms`);
    await cluster.clocks.skew('n1', { offsetMs: -60_000, strobe: { offsetMs: 30_000, everyMs: 100 } });
    const seen = new Set<number>();
    for (let look = 0; look < 50 && seen.size < 2; look++) {
      seen.add(Math.round((await script.ahead('n1')) / 10_000));
      await cluster.time.sleep(30);
    }
    assert.deepEqual([...seen].sort(), [-3, -6]);
    await cluster.clocks.skew('n1', {});
    assert.ok(Math.abs(await script.ahead('n1')) < 1000);
  });
}

function testTroubles(there: There): void {
  const broken: readonly (readonly [string, DiskTrouble, RegExp])[] = [
    ['full', { full: true }, /ENOSPC/],
    ['failing', { failing: 1 }, /EIO.*write/],
    ['failing to read', { failing: 1, failingOn: ['read'] }, /EIO.*read/],
    ['failing to sync', { failing: 1, failingOn: ['sync'] }, /EIO.*sync/],
  ];
  for (const [how, trouble, error] of broken) {
    it(`should have a disk that is ${how}, and a healthy one again`, async () => {
      const { cluster } = there();
      await cluster.disks.break('n1', trouble);
      assert.match((await probeDisk(cluster, 'n1', ANSWER_MS))?.error ?? '', error);
      assert.equal((await probeDisk(cluster, 'n2', ANSWER_MS))?.written, true);
      await cluster.disks.break('n1', {});
      assert.equal((await probeDisk(cluster, 'n1', ANSWER_MS))?.written, true);
    });
  }

  it('should have a slow disk, and a fast one again', async () => {
    const { cluster } = there();
    await cluster.disks.break('n1', { slowMs: 200 });
    assert.ok(((await probeDisk(cluster, 'n1', ANSWER_MS))?.ms ?? 0) >= 600);
    await cluster.disks.break('n1', {});
    await until(async () => (await probeDisk(cluster, 'n1', ANSWER_MS))?.ms < 600);
  });

  it('should handle every event slowly, and be fast again however many events wait', async () => {
    const { script, cluster } = there();
    await cluster.processors.slow('n1', 40);
    assert.ok((await script.answerMs('n1')) >= 40);
    // At this pace, the waiting events would take longer than the timeout of the test.
    await cluster.processors.slow('n1', 100);
    for (let batch = 0; batch < 3; batch++) await script.answer('n2', 'say', { to: 'n1', times: 1000 });
    await cluster.processors.slow('n1', 0);
    await until(async () => (await script.answerMs('n1')) < 40);
  });

  it('should learn of changes that were made while it was paused when it continues', async () => {
    const { script, cluster } = there();
    await cluster.pause('n1');
    await cluster.processors.slow('n1', 30);
    await cluster.clocks.skew('n1', { offsetMs: 5000 });
    assert.equal(await cluster.state('n1'), 'paused');
    await cluster.resume('n1');
    assert.ok((await script.answerMs('n1')) >= 30);
    assert.ok((await script.ahead('n1')) > 4000);
    await cluster.processors.slow('n1', 0);
    await cluster.clocks.skew('n1', {});
  });
}

function testResources(there: There): void {
  it('should get only its share of a processor, and never count as paused for that', async () => {
    const { script, cluster } = there();
    const share = async (): Promise<number> => {
      const { cpuMs = NaN, ms = NaN } = (await probeProcessor(cluster, 'n1', 40, ANSWER_MS)) ?? {};
      return cpuMs / ms;
    };
    // The machine may be busy with other work for a while.
    const untilShare = async (is: (share: number) => boolean): Promise<void> => {
      const deadline = performance.now() + DEADLINE_MS;
      for (let had = await share(); !is(had); had = await share())
        assert.ok(performance.now() < deadline, `it has ${had}`);
    };
    const isLittle = (had: number): boolean => had < 0.2;
    await cluster.processors.throttle('n1', 0.1);
    const states = new Set<string>();
    const looking = setInterval(() => void cluster.state('n1').then((state) => states.add(state)), 3);
    try {
      await untilShare(isLittle);
    } finally {
      clearInterval(looking);
    }
    assert.deepEqual([...states], ['running']);
    await script.renew('n1');
    await untilShare(isLittle);
    await cluster.pause('n1');
    assert.equal(await cluster.state('n1'), 'paused');
    assert.equal(await probeHealth(cluster, 'n1', 150), false);
    await cluster.resume('n1');
    await untilShare(isLittle);
    await cluster.processors.throttle('n1', 1);
    await untilShare((had) => !isLittle(had));
  });

  it('should open no new files across a restart, until the fault ends', async function () {
    const { script, cluster } = there();
    if (!script.stage.abilities.has('descriptors')) skip(this, 'this runtime cannot limit file descriptors');
    assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), true);
    await cluster.descriptors.limit('n1', true);
    assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), false);
    // While the node refuses a connection, it has a free descriptor for a moment.
    const deadline = performance.now() + DEADLINE_MS;
    while (!/EMFILE/.test((await probeDisk(cluster, 'n1', ANSWER_MS))?.error ?? ''))
      assert.ok(performance.now() < deadline, 'it still opens files');
    await script.renew('n1');
    assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), false);
    await cluster.descriptors.limit('n1', false);
    assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), true);
    assert.equal((await probeDisk(cluster, 'n1', ANSWER_MS))?.written, true);
  });

  it('should have a wrong clock even if it cannot open files', async function () {
    const { script, cluster } = there();
    if (!script.stage.abilities.has('descriptors')) skip(this, 'this runtime cannot limit file descriptors');
    await cluster.clocks.skew('n1', { offsetMs: -60_000 });
    await cluster.pause('n1');
    await cluster.descriptors.limit('n1', true);
    await cluster.resume('n1');
    assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), false);
    assert.ok(Math.abs((await script.ahead('n1')) + 60_000) < 1000);
    await cluster.descriptors.limit('n1', false);
    assert.ok(Math.abs((await script.ahead('n1')) + 60_000) < 1000);
    await cluster.clocks.skew('n1', {});
    assert.ok(Math.abs(await script.ahead('n1')) < 1000);
  });
}

function testDisks(there: There): void {
  it('should flip bits of a running node, and restore those that still exist', async () => {
    const { script, cluster } = there();
    await script.renewEmpty('n1');
    await script.write('n1', 'some text');
    const bits = await cluster.disks.flip('n1', [0.1, 0.6]);
    const read = (): Promise<(number | undefined)[]> =>
      Promise.all(bits.map(({ file, offset }) => probeByte(cluster, 'n1', file, offset)));
    const flipped = await read();
    assert.equal(flipped.length, 2);
    assert.deepEqual(
      flipped,
      bits.map(({ is }) => is),
    );
    assert.equal(await cluster.state('n1'), 'running');
    await cluster.disks.unflip('n1', bits);
    assert.equal(await script.onDisk('n1'), '"some text"\n');
    await cluster.disks.unflip('n1', bits);
    assert.equal(await script.onDisk('n1'), '"some text"\n');
  });

  it('should not restore bits that were written again after the flip', async () => {
    const { script, cluster } = there();
    const bits = await cluster.disks.flip('n1', [0.3]);
    await script.renewEmpty('n1');
    await script.write('n1', 'some text');
    const [bit] = bits;
    const text = Buffer.from(await script.onDisk('n1'));
    assert.ok(bit !== undefined);
    // The byte is as the flip left it, but in another file.
    assert.notEqual(text[bit.offset], bit.is);
    await cluster.disks.unflip('n1', [{ ...bit }]);
    await cluster.disks.unflip('n1', bits);
    assert.equal(await script.onDisk('n1'), '"some text"\n');
  });

  it('should truncate files and exchange their blocks', async () => {
    const { script, cluster } = there();
    await cluster.kill('n1');
    const text = await script.onDisk('n1');
    const [swapped] = await cluster.disks.swap('n1', [[0, 0.99]]);
    assert.equal(swapped?.bytes, 1);
    const mixed = await script.onDisk('n1');
    assert.deepEqual(Buffer.from(mixed).sort(), Buffer.from(text).sort());
    assert.notEqual(mixed, text);
    assert.deepEqual(await cluster.disks.truncate('n1', [0.5]), [{ file: FILE, was: text.length, is: 6 }]);
    assert.equal((await script.onDisk('n1')).length, 6);
    await script.renewEmpty('n1');
  });

  it('should copy a disk and restore it', async () => {
    const { script, cluster } = there();
    await script.write('n1', 'old');
    const saved = await cluster.disks.save('n1');
    await script.write('n1', 'new');
    await assert.rejects(cluster.disks.load(saved), /n1 is running: only/);
    await cluster.kill('n1');
    await cluster.disks.load(saved);
    await cluster.restart('n1');
    assert.equal(await script.answer('n1', 'read'), 'old');
    await script.renewEmpty('n1');
  });
}

function testMembers(there: There): void {
  it('should run another version from the next restart on', async () => {
    const { script, cluster } = there();
    const status = (): Promise<Json> => script.answer('n2', '_/status');
    assert.deepEqual(await status(), { role: 'follower', epoch: 1 });
    await cluster.kill('n2');
    await assert.rejects(cluster.restart('n2', 'last'), { name: 'UsageError', message: /last/ });
    await cluster.restart('n2', 'next');
    assert.deepEqual(await status(), { role: 'follower', epoch: 1, version: 'next' });
    await script.renew('n2');
    assert.deepEqual(await status(), { role: 'follower', epoch: 1, version: 'next' });
  });

  it('should start a spare on request, and all nodes should know its address', async () => {
    const { script, cluster } = there();
    assert.deepEqual([cluster.nodes, cluster.spares], [['n1', 'n2'], ['n3']]);
    await script.assertDown('n3');
    const links = [
      { from: 'n1', to: 'n3' },
      { from: 'n3', to: 'n2' },
    ];
    assert.deepEqual(await probeLinks(cluster, [{ from: 'n1', to: 'n3' }], 50), ['unasked']);
    await cluster.restart('n3');
    assert.deepEqual(await probeLinks(cluster, links, ANSWER_MS), ['heard', 'heard']);
    await script.renewEmpty('n3');
  });
}
