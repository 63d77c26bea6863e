/** The process cluster with three real nodes. The tests share them, and each test leaves them healthy. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  allLinks,
  type Cluster,
  type ClusterPlan,
  type Link,
  type Reply,
} from '../../../harness/cluster/cluster.ts';
import { isPortFree } from '../../../harness/cluster/ports.ts';
import { probeConnections, probeHealth, probeLinks, silentLinks } from '../../../harness/cluster/probe.ts';
import { processRuntime } from '../../../harness/programs/process/runtime.ts';
import { HarnessError } from '../../../harness/base/errors.ts';
import { isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { sleep } from '../../../harness/base/time.ts';
import { until } from '../../support/until.ts';

const NODES = ['n1', 'n2', 'n3'];
const LINKS = allLinks(NODES);

/** Milliseconds that a probe waits on links that should be silent, and on links that should work on a busy machine. */
const SILENT_MS = 300;
const WORKS_MS = 10_000;

describe('process cluster', () => {
  const directories: string[] = [];
  let cluster: Cluster;

  function planOf(options: JsonObject = {}, nodes = NODES): ClusterPlan {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-cluster-'));
    directories.push(directory);
    return {
      runId: `test-${process.pid}-${directories.length}`,
      nodes,
      nodeModule: moduleBeside(import.meta.url, '../../fixtures/nodes/echo-node'),
      options,
      seed: '1',
      directory,
      progress: () => undefined,
    };
  }

  const ask = (node: string, path: string, body: JsonObject = {}): Promise<Reply> =>
    cluster.call(node, path, body, 10_000);

  async function answer(node: string, path: string, body: JsonObject = {}): Promise<Json> {
    const reply = await ask(node, path, body);
    if (reply.kind !== 'answer') assert.fail(`${node}/${path}: ${reply.kind}: ${reply.error}`);
    return reply.body;
  }

  /** A link counts as broken if every ping takes longer than `roundMs`. */
  async function assertWorks(links: readonly Link[], roundMs?: number): Promise<void> {
    assert.deepEqual(await silentLinks(cluster, links, WORKS_MS, roundMs), []);
  }

  async function assertSilent(link: Link): Promise<void> {
    assert.deepEqual(await probeLinks(cluster, [link], SILENT_MS), ['silent']);
  }

  before(async () => {
    cluster = processRuntime.create(planOf());
    await cluster.start();
  });

  after(async () => {
    await cluster.stop();
    for (const directory of directories) rmSync(directory, { recursive: true });
  });

  it('should start nodes that answer and reach each other', async () => {
    assert.deepEqual(
      await Promise.all(NODES.map((node) => cluster.state(node))),
      NODES.map(() => 'running'),
    );
    await assertWorks(LINKS);
    const response = await fetch(`${cluster.endpoint('n2')}/_/status`);
    assert.deepEqual(await response.json(), { role: 'follower', epoch: 1 });
  });

  it('should keep synced data after a kill, and lose the rest', async () => {
    const endpoint = cluster.endpoint('n1');
    await answer('n1', 'write', { value: 'synced' });
    await answer('n1', 'write-unsynced', { value: 'not synced' });
    assert.equal(await answer('n1', 'read'), 'not synced');
    await cluster.kill('n1');
    assert.equal(await cluster.state('n1'), 'down');
    await cluster.restart('n1');
    assert.equal(await answer('n1', 'read'), 'synced');
    assert.equal(cluster.endpoint('n1'), endpoint);
    await assertWorks(LINKS);
  });

  it('should refuse calls to a node that is down', async () => {
    await cluster.kill('n3');
    await cluster.kill('n3');
    assert.deepEqual(await ask('n3', 'read'), {
      kind: 'refused',
      error: 'n3 is down',
      details: {},
      unreachable: true,
    });
    await assert.rejects(cluster.pause('n3'), /n3 is down/);
    await cluster.restart('n3');
    await assert.rejects(cluster.restart('n3'), /n3 is running: only a node that is down restarts/);
  });

  it('should draw different numbers in each incarnation of a node', async () => {
    const first = await answer('n2', 'who');
    await cluster.kill('n2');
    await cluster.restart('n2');
    assert.notDeepEqual(await answer('n2', 'who'), first);
  });

  it('should pause and resume a node, and kill a paused one', async () => {
    await cluster.pause('n2');
    assert.equal(await cluster.state('n2'), 'paused');
    assert.equal(await probeHealth(cluster, 'n2', 100), false);
    await cluster.resume('n2');
    assert.equal(await cluster.state('n2'), 'running');
    assert.equal(await probeHealth(cluster, 'n2', WORKS_MS), true);
    await cluster.pause('n2');
    await cluster.kill('n2');
    assert.equal(await cluster.state('n2'), 'down');
    await cluster.restart('n2');
    await assertWorks(LINKS);
  });

  it('should cut one direction of one link only, and heal it after a long cut', async () => {
    const cut = { from: 'n1', to: 'n2' };
    const countDials = async () => (await probeConnections(cluster, 'n1', WORKS_MS)).n2.out.dialled;
    const dialled = await countDials();
    await cluster.links.cut([cut]);
    await assertWorks(LINKS.filter(({ from, to }) => from !== cut.from || to !== cut.to));
    await assertSilent(cut);
    // The sender notices the silence, reconnects in vain, and tries again.
    await until(async () => (await countDials()) >= dialled + 2);
    await cluster.links.heal([cut]);
    await assertWorks([cut]);
  });

  it('should keep a link cut when either node restarts', async () => {
    const cut = { from: 'n3', to: 'n1' };
    await cluster.links.cut([cut]);
    for (const node of ['n1', 'n3']) {
      await cluster.kill(node);
      await cluster.restart(node);
    }
    await assertWorks([{ from: 'n1', to: 'n3' }]);
    await assertSilent(cut);
    await cluster.links.heal([cut]);
    await assertWorks([cut]);
  });

  it('should recover from a reset, and deliver late on a delayed link', async () => {
    const link = { from: 'n2', to: 'n3' };
    // A busy machine may stretch the probe beyond any short delay.
    await cluster.links.shape([link], { delayMs: 3_600_000 });
    await assertSilent(link);
    await cluster.links.shape([link], { delayMs: 200 });
    await cluster.links.reset([link]);
    await assertWorks([link], 1000);
    await cluster.links.shape([link], {});
    await assertWorks([link], 150);
  });

  it('should carry thousands of messages between processes exactly once', async () => {
    const counted = async (): Promise<number> => {
      const counts = await answer('n2', 'counts');
      return isJsonObject(counts) ? Number(counts['n1'] ?? 0) : 0;
    };
    const before = await counted();
    for (let batch = 0; batch < 20; batch++) await answer('n1', 'say', { to: 'n2', times: 1000 });
    while ((await counted()) < before + 20_000) await sleep(5);
    assert.equal(await counted(), before + 20_000);
  });

  it('should log a crash of the program, and report the node as down', async () => {
    await answer('n3', 'crash');
    while ((await cluster.state('n3')) !== 'down') await sleep(5);
    const [plan] = directories;
    const lines = readFileSync(join(String(plan), 'nodes/n3/node.log'), 'utf8')
      .trim()
      .split('\n');
    const last = JSON.parse(lines.at(-1) ?? '') as Record<string, unknown>;
    assert.deepEqual([last['event'], last['message']], ['crashed', 'told to crash']);
    assert.match(
      String(last['stack']),
      /test\/fixtures\/nodes\/echo-node\.ts:\d+/,
      'the stack names the source',
    );
    await cluster.restart('n3');
  });

  it('should list the known links and nodes if asked for an unknown one', async () => {
    await assert.rejects(
      cluster.links.cut([{ from: 'n1', to: 'n9' }]),
      /No link n1>n9 in this cluster of n1, n2, n3/,
    );
    await assert.rejects(cluster.kill('n9'), /No node n9/);
    assert.equal((await ask('n9', 'read')).kind, 'refused');
  });

  it('should not touch other clusters, and leave nothing behind when stopped', async () => {
    const plan = planOf({}, ['n1', 'n2']);
    const other = processRuntime.create(plan);
    await other.start();
    await other.call('n1', 'write', { value: 'other' }, WORKS_MS);
    await answer('n1', 'write', { value: 'mine' });
    const endpoints = ['n1', 'n2'].map((node) => other.endpoint(node));
    await other.pause('n2');
    await other.collect({ disks: false });
    await other.stop();
    await other.stop();
    for (const endpoint of endpoints) await assert.rejects(fetch(endpoint));
    assert.deepEqual(
      ['node.mjs', 'nodes/n1/data', 'nodes/n1/node.log'].map((name) =>
        existsSync(join(plan.directory, name)),
      ),
      [false, false, true],
    );
    assert.equal(await answer('n1', 'read'), 'mine');
  });

  it('should keep disks on request', async () => {
    const plan = planOf({}, ['n1']);
    const other = processRuntime.create(plan);
    await other.start();
    await other.call('n1', 'write', { value: 7 }, WORKS_MS);
    await other.collect({ disks: true });
    await other.stop();
    assert.equal(readFileSync(join(plan.directory, 'nodes/n1/data/values.log'), 'utf8'), '7\n');
  });

  it('should refuse to start a node whose disk is not empty', async () => {
    const plan = planOf({}, ['n1']);
    const data = join(plan.directory, 'nodes', 'n1', 'data');
    mkdirSync(data, { recursive: true });
    writeFileSync(join(data, 'log'), 'of another run');
    const full = processRuntime.create(plan);
    await assert.rejects(full.start(), {
      name: 'HarnessError',
      message: /n1 must start with an empty data directory/,
    });
    rmSync(join(data, 'log'));
    await full.start();
    await full.stop();
  });

  it('should explain why a node does not start, with the line in its program', async () => {
    const failing = processRuntime.create(planOf({ failToStart: true }, ['n1']));
    const thrown = /n1 did not start: .*told to fail \(at .*echo-node\.ts:\d+\)$/;
    await assert.rejects(failing.start(), { name: 'UsageError', message: thrown });
    await failing.stop();
  });

  it('should end a start that hangs when it is stopped', async () => {
    const hanging = processRuntime.create(planOf({ hang: 'n2' }, ['n1', 'n2']));
    const started = assert.rejects(hanging.start(), /did not start: it exited with signal SIGKILL/);
    while ((await hanging.state('n2')) === 'down') await sleep(5);
    await hanging.stop();
    await started;
  });

  it('should name node and port if another program took the port of a restarting node', async () => {
    await cluster.kill('n2');
    const port = Number(new URL(cluster.endpoint('n2')).port);
    // Another program that answers like a healthy node.
    const stranger = createServer((_request, response) => response.end('{"healthy":true}'));
    stranger.listen(port, '127.0.0.1');
    await once(stranger, 'listening');
    await assert.rejects(cluster.restart('n2'), (error) => {
      assert.ok(error instanceof HarnessError);
      assert.match(error.message, new RegExp(`^n2 cannot listen: another program held port ${port}`));
      return true;
    });
    assert.equal((await ask('n2', 'read')).kind, 'refused');
    stranger.closeAllConnections();
    stranger.close();
    await once(stranger, 'close');
    await cluster.restart('n2');
    assert.equal(await probeHealth(cluster, 'n2', WORKS_MS), true);
    const lines = readFileSync(join(directories[0], 'nodes/n2/node.log'), 'utf8').split('\n');
    const levels = lines
      .filter((line) => line.includes('EADDRINUSE'))
      .map((line) => /"level":"(\w+)"/.exec(line)?.[1]);
    assert.deepEqual([...new Set(levels)], ['warn'], 'an error would blame the program');
  });

  it('should blame a program that listens on a taken port of its own choice', async () => {
    const listen = Number(new URL(cluster.endpoint('n1')).port);
    const nodeModule = moduleBeside(import.meta.url, '../../fixtures/nodes/listening-node');
    const failing = processRuntime.create({ ...planOf({ listen }, ['n1']), nodeModule });
    await assert.rejects(
      failing.start().finally(() => failing.stop()),
      { name: 'UsageError', message: /EADDRINUSE/ },
    );
  });

  it('should keep the port of a killed node reserved against other runs', async () => {
    await cluster.kill('n2');
    const port = Number(new URL(cluster.endpoint('n2')).port);
    const free = { port: await isPortFree(port), lock: await isPortFree(port + 1) };
    await cluster.restart('n2');
    assert.deepEqual(free, { port: true, lock: false });
  });
});
