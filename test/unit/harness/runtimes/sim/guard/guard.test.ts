/**
 * Calls that simulated nodes must not make are refused, with the name of the call and its line. The guard affects only
 * nodes, and only while they run.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { SimCluster } from '../../../../../../harness/runtimes/sim/cluster.ts';
import { forbidden } from '../../../../../../harness/runtimes/sim/guard/forbidden.ts';
import { UsageError } from '../../../../../../harness/base/errors.ts';
import type { JsonObject } from '../../../../../../harness/base/json.ts';
import { moduleBeside } from '../../../../../../harness/base/module-url.ts';
import { sleep as realSleep } from '../../../../../../harness/base/time.ts';
import { stopSimulations } from '../../../../../support/hooks.ts';

const FIXTURE = moduleBeside(import.meta.url, '../../../../../fixtures/nodes/forbidden-node');
const SOURCE = readFileSync(fileURLToPath(FIXTURE), 'utf8').split('\n');

function clusterOf(nodeModule: string): SimCluster {
  const nodes = ['n1', 'n2'];
  return new SimCluster({
    runId: 'test',
    nodes,
    nodeModule,
    options: {},
    seed: '1',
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
    assert.ok(calls.length >= 15);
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
    assert.match(
      await endOf([['n1', 'call', { value: 'Date.now()' }]]),
      /real time.*use context\.clock\.monotonic\(\)/,
    );
    assert.match(
      await endOf([['n1', 'call', { value: 'setTimeout()' }]]),
      /timer.*use context\.timers\.after\(ms, run\)\.$/,
    );
    assert.match(
      await endOf([['n1', 'call', { value: 'Math.random()' }]]),
      /use context\.random\.next\(\)\.$/,
    );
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
    await cluster.call('n1', 'wait-for-thread', {}, 1000);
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

  it('should restore everything when the last simulation ends', async () => {
    const now = (): unknown[] =>
      forbidden().map(({ holder, name }) => Object.getOwnPropertyDescriptor(holder, name));
    await realSleep(1);
    const before = now();
    const cluster = clusterOf(FIXTURE);
    const starting = cluster.start();
    await new Promise((resolve) => setImmediate(resolve));
    assert.notDeepEqual(now(), before);
    await starting;
    await Promise.all([cluster.time.sleep(5), cluster.time.sleep(7)]);
    await realSleep(1);
    assert.deepEqual(now(), before);
  });
});

describe('simulator: guard, while a program is loaded', () => {
  afterEach(stopSimulations);

  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-guard-'));
  after(() => rmSync(directory, { recursive: true }));

  async function startWith(name: string, ...lines: string[]): Promise<string> {
    const file = join(directory, name);
    writeFileSync(
      file,
      `${lines.join('\n')}\nexport const node = { start: () => ({ status: () => ({}) }) };\n`,
    );
    const cluster = clusterOf(pathToFileURL(file).href);
    return cluster.start().then(
      () => 'started',
      (error: unknown) => {
        assert.ok(error instanceof UsageError);
        return error.message;
      },
    );
  }

  it('should refuse calls at the top level of a program, even if it catches the error', async () => {
    const thrown = await startWith('thrown.js', '', 'export const born = Date.now();');
    assert.match(
      thrown,
      /thrown\.js cannot be loaded: .*thrown\.js:2: the program's top-level code calls Date\.now\(\)/,
    );
    const swallowed = await startWith('swallowed.js', 'try { Math.random() } catch {}');
    assert.match(swallowed, /swallowed\.js:1: .* calls Math\.random\(\)/);
  });

  it('should load a program that calls nothing, requires a module, or uses a package that does', async () => {
    assert.equal(await startWith('plain.js', 'export const epoch = new Date(0);'), 'started');
    writeFileSync(join(directory, 'beside.cjs'), 'module.exports = 1;\n');
    const required =
      "import { createRequire } from 'node:module'; createRequire(import.meta.url)('./beside.cjs');";
    assert.equal(await startWith('requires.js', required), 'started');
    const installed = join(directory, 'node_modules/clock');
    mkdirSync(installed, { recursive: true });
    writeFileSync(join(installed, 'index.mjs'), 'export const loaded = Date.now();\n');
    const imported = "import { loaded } from './node_modules/clock/index.mjs'; export { loaded };";
    assert.equal(await startWith('imports.js', imported), 'started');
  });

  it('should catch functions later that were stored at the top level', async () => {
    const file = join(directory, 'kept.js');
    writeFileSync(
      file,
      'const now = Date.now;\nexport const node = { start: () => { now(); return { status: () => ({}) }; } };\n',
    );
    const cluster = clusterOf(pathToFileURL(file).href);
    await assert.rejects(cluster.start(), /kept\.js:2: n\d calls Date\.now\(\)/);
  });
});
