/**
 * Calls that simulated nodes must not make are refused, with the name of the call and its line. The guard affects only
 * nodes, and only while they run.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { SimCluster } from '../../../../../harness/simulator/cluster.ts';
import { EPOCH_MS } from '../../../../../harness/simulator/world.ts';
import { Refusal } from '../../../../../harness/node/program.ts';
import { UsageError } from '../../../../../harness/base/errors.ts';
import type { JsonObject } from '../../../../../harness/base/json.ts';
import { moduleBeside } from '../../../../../harness/base/module-url.ts';
import { sleep as realSleep } from '../../../../../harness/base/time.ts';
import { stopSimulations } from '../../../../support/hooks.ts';

const FIXTURE = moduleBeside(import.meta.url, '../../../../fixtures/nodes/forbidden-node');
const SOURCE = readFileSync(fileURLToPath(FIXTURE), 'utf8').split('\n');

function clusterOf(nodeModule: string, seed = '1'): SimCluster {
  const nodes = ['n1', 'n2'];
  return new SimCluster({
    runId: 'test',
    nodes,
    nodeModule,
    options: {},
    seed,
    directory: '',
    progress: () => undefined,
  });
}

/** The error with which the cluster ends after these requests. */
async function endOf(requests: readonly (readonly [string, string, JsonObject])[]): Promise<string> {
  const cluster = clusterOf(FIXTURE);
  await cluster.start();
  for (const [node, path, body] of requests) await cluster.call(node, path, body, 1000);
  await cluster.time.sleep(10);
  return cluster.stop().then(
    () => 'fine',
    (error: unknown) => {
      assert.ok(error instanceof UsageError);
      return error.message;
    },
  );
}

/** The calls of the fixture, each with its line number. */
const calls = SOURCE.flatMap((text, index) => {
  const name = /^ {2}'(.+\(\))': \(\) =>/.exec(text)?.[1];
  return name === undefined ? [] : [{ name, line: index + 1 }];
});

describe('simulator: guard', () => {
  afterEach(stopSimulations);

  it('should find the calls in the fixture', () => {
    assert.ok(calls.length >= 8);
  });

  for (const { name, line } of calls) {
    it(`should refuse ${name} to a node, with its line, even if the node catches the error`, async () => {
      for (const path of ['call', 'swallow']) {
        const message = await endOf([['n2', path, { value: name }]]);
        assert.ok(
          message.startsWith(`${fileURLToPath(FIXTURE)}:${line}: n2 calls ${name}, which is `),
          message,
        );
      }
    });
  }

  it('should name the replacement', async () => {
    assert.match(await endOf([['n1', 'call', { value: 'fs.existsSync()' }]]), /use context\.disk\.$/);
    assert.match(await endOf([['n1', 'call', { value: 'fetch()' }]]), /use context\.network/);
  });

  it('should allow microtasks, ticks, and dates with a given time', async () => {
    const cluster = clusterOf(FIXTURE);
    await cluster.start();
    const reply = await cluster.call('n1', 'allowed', {}, 1000);
    assert.deepEqual(reply, { kind: 'answer', body: ['1970-01-01T00:00:00.000Z', 2, 0] });
    await cluster.stop();
  });

  it('should refuse code that continues after a real event', async () => {
    const cluster = clusterOf(FIXTURE);
    await cluster.start();
    await cluster.call('n1', 'wait-for-peer', { wake: false }, 1000);
    setImmediate(Refusal.waitingNodes.pop());
    const refusal = /forbidden-node\.ts:\d+: n1 resumed outside the simulator's control/;
    await assert.rejects(async () => {
      while ((await cluster.state('n1')) === 'running') await realSleep(1);
    }, refusal);
    await assert.rejects(cluster.stop(), refusal);
  });

  it('should refuse code that continues in an event of another node', async () => {
    const message = await endOf([
      ['n1', 'wait-for-peer', { wake: false }],
      ['n2', 'wait-for-peer', { wake: true }],
    ]);
    assert.match(message, /forbidden-node\.ts:\d+: n1 resumed during an event of n2: the two nodes share/);
    const alone = await endOf([
      ['n1', 'wait-for-peer', { wake: false }],
      ['n1', 'wait-for-peer', { wake: true }],
    ]);
    assert.equal(alone, 'fine');
  });

  it('should not affect the harness in the same thread at the same time', async () => {
    const cluster = clusterOf(FIXTURE);
    await cluster.start();
    await cluster.time.sleep(1);
    assert.ok(Date.now() > 0);
    assert.ok(readFileSync(fileURLToPath(FIXTURE)).length > 0);
    await cluster.stop();
  });

  // In a new process, because a simulated application leaves the replacements in place.
  it('should restore everything when the last simulation ends', () => {
    const script = `
      import { World } from '${moduleBeside(import.meta.url, '../../../../../harness/simulator/world')}';
      const holders = [globalThis, Date, Date.prototype, Math, performance, fs, os, timers, child_process];
      const look = () => holders.map((holder) => Object.getOwnPropertyDescriptors(holder))
        .flatMap((all) => Object.values(all).map(({ value }) => value)).filter(util.types.isProxy).length;
      const { now } = Date;
      const sleeps = [new World('1').time.sleep(5), new World('2').time.sleep(7)];
      const during = look();
      await Promise.all(sleeps);
      await timers.promises.setImmediate();
      console.log(JSON.stringify([during > 100, look(), Date.now === now]));`;
    const output = execFileSync(process.execPath, ['--no-warnings', '--input-type=module', '-e', script]);
    assert.equal(String(output), '[true,0,true]\n');
  });
});

describe("simulator: Node's own modules in a node program", () => {
  afterEach(stopSimulations);

  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-guard-'));
  after(() => rmSync(directory, { recursive: true }));

  /** The lines must define `ask`. */
  async function startWith(name: string, lines: readonly string[], seed?: string): Promise<SimCluster> {
    const file = join(directory, name);
    const node =
      'export const node = { start: (c) => (c.clients.serve({ ask: () => ask(c) }), { status: () => ({}) }) };';
    writeFileSync(file, [...lines, node].join('\n'));
    const cluster = clusterOf(pathToFileURL(file).href, seed);
    await cluster.start();
    return cluster;
  }

  async function ask(cluster: SimCluster, node = 'n1'): Promise<unknown> {
    const reply = await cluster.call(node, 'ask', {}, 10_000);
    assert.equal(reply.kind, 'answer', JSON.stringify(reply));
    return reply.body;
  }

  it('should seed randomness for each node, also in a package that has bound it early', async () => {
    const installed = join(directory, 'node_modules/ids');
    mkdirSync(installed, { recursive: true });
    writeFileSync(join(installed, 'index.mjs'), 'export const fill = crypto.getRandomValues.bind(crypto);');
    // As the file of a target does, before any simulation.
    await import(join(installed, 'index.mjs'));
    const lines = [
      "import { fill } from './node_modules/ids/index.mjs';",
      'const early = Math.random(), ask = () => [early, Math.random(), ...fill(new Uint32Array(1))];',
    ];
    const pick = async (seed: string, node: string): Promise<unknown> =>
      ask(await startWith('random.js', lines, seed), node);
    const first = await pick('1', 'n1');
    assert.deepEqual(await pick('1', 'n1'), first);
    assert.equal(new Set([first, await pick('1', 'n2'), await pick('2', 'n1')].flat()).size, 9);
  });

  it("should give the node's own time", async () => {
    const cluster = await startWith('time.js', [
      'const { now } = Date, ask = (c) => [now(), Math.floor(c.clock.wall())];',
    ]);
    const [now, wall] = (await ask(cluster)) as number[];
    assert.equal(now, wall);
    assert.ok(now - EPOCH_MS < 1000);
  });

  it('should hold timers during a pause, and drop them at a kill', async () => {
    const cluster = await startWith('timers.js', [
      'let ticks = 0;',
      'const ask = (c) => (ticks || setInterval(() => ++ticks > 6 && c.never(), 1000), ticks);',
    ]);
    await ask(cluster);
    await cluster.time.sleep(3500);
    await cluster.pause('n1');
    await cluster.time.sleep(60_000);
    await cluster.resume('n1');
    assert.equal(await ask(cluster), 4);
    await cluster.kill('n1');
    await cluster.restart('n1');
    await cluster.time.sleep(60_000);
    assert.equal(await ask(cluster), 0);
  });

  it('should let the top level read files, but nothing later', async () => {
    const cluster = await startWith('reads.js', [
      "import fs from 'node:fs';",
      'const file = import.meta.filename, ask = () => fs.readFileSync(file).length;',
      'ask(); await fs.promises.readFile(file); await new Promise((done) => fs.stat(file, done));',
    ]);
    await cluster.call('n1', 'ask', {}, 1000);
    await assert.rejects(cluster.stop(), /reads\.js:2: n1 calls fs\.readFileSync\(\)/);
  });

  it('should refuse a socket at the top level, even if the error is caught', async () => {
    const lines = ["import net from 'node:net';", 'try { net.createServer() } catch {}'];
    await assert.rejects(startWith('socket.js', lines), /socket\.js:2: n\d calls net\.createServer\(\)/);
  });
});
