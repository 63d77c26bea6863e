/** `running(…)` from the command line, against servers that this test runs on loopback and that it can break. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { listening, release } from '../../fixtures/external/loopback.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { formatAssertion } from '../../fixtures/external/sdk-lines.ts';

const targetOn = (nodes, operator, hasFaults) => `
import { defineTarget, running } from 'splitbrain';
import { register } from 'splitbrain/workloads';
const tell = async (...order) =>
  (await fetch('http://${operator}', { method: 'POST', body: JSON.stringify(order) })).json();
const means = (name) => ({ do: (it) => tell('add', name(it)), undo: (it) => tell('delete', name(it)) });
const cut = ({ from, to }) => 'cut ' + from + '>' + to;
const faults = {
  kill: means(({ id }) => 'kill ' + id),
  pause: means(({ id }) => 'pause ' + id),
  partition: { ...means(cut), carries: async (link) => !(await tell('has', cut(link))) },
};
const send = (f) => ({ post, key, value }) => post('client', '/' + f, { key, value });
const unawaited = () => (Promise.reject(new Error('stray')), null);
const asText = async (call) => (await send('read')(call))?.toString() ?? null;
export default defineTarget({
  name: 'theirs',
  system: running({
    nodes: ${JSON.stringify(nodes)},
    ready: ({ post }) => post('client', '/read', { key: 'ready' }),
    leads: ({ id }) => id === 'db-2',
    logs: ({ id }) => 'the log of ' + id + '\\n' + (process.env.SDK_LINE ?? ''),
    faults: ${hasFaults ? 'faults' : 'undefined'},
  }),
  client: { read: send('read'), write: send('write'), cas: send('cas') },
  variants: {
    amnesia: { client: { read: unawaited }, mistake: 'reads see nothing', caughtBy: 'linearizable' },
    text: { client: { read: asText }, mistake: 'reads return text', caughtBy: 'linearizable' },
  },
  workloads: [register],
});`;

describe('splitbrain test on a running cluster', () => {
  const directory = temporaryDirectory();
  afterEach(release);
  after(() => directory.remove());

  /** Two nodes in front of one store, and an operator that breaks them on request, or only pretends to. */
  async function theirCluster({ hasFaults = true, pretends = false, onFault = () => undefined } = {}) {
    const [store, inForce] = [new Map(), new Set()];
    const nodeOf = (id) =>
      createServer(async (request, response) => {
        const { key, value } = await json(request).catch(() => ({}));
        if (inForce.has(`kill ${id}`)) request.socket.destroy();
        if (inForce.has(`kill ${id}`) || inForce.has(`pause ${id}`) || key === undefined) return;
        const old = store.get(key) ?? null;
        if (request.url === '/write') store.set(key, value);
        if (request.url === '/cas' && old === value[0]) store.set(key, value[1]);
        response.end(JSON.stringify(request.url === '/cas' ? old === value[0] : (store.get(key) ?? null)));
      });
    const operator = createServer(async (request, response) => {
      const [order, fault] = await json(request);
      response.end(String(!pretends && Boolean(inForce[order](fault))));
      if (order === 'add') onFault();
    });
    const nodes = {};
    for (const id of ['db-1', 'db-2']) nodes[id] = { client: await listening(nodeOf(id)) };
    writeFileSync(join(directory.path, 'theirs.ts'), targetOn(nodes, await listening(operator), hasFaults));
    return inForce;
  }

  async function run(args: string, options = {}) {
    const { code, stdout, stderr } = await splitbrain([...args.split(' '), '--json'], {
      cwd: directory.path,
      ...options,
    });
    return { code, ...JSON.parse(stdout || assert.fail(stderr)) };
  }

  function schedule(...faults): string {
    writeFileSync(join(directory.path, 'faults.json'), JSON.stringify(faults));
    return '--schedule faults.json';
  }

  const TEST = 'test ./theirs.ts --rate 200 --operation-timeout 1s';
  const threeFaults = (): string =>
    schedule(
      { family: 'partition', kind: 'db-1/db-2', start: 0, lastsMs: 500 },
      { family: 'kill', kind: 'leader', start: 1000, lastsMs: 500 },
      { family: 'pause', kind: 'db-1', start: 1100, lastsMs: 500 },
    );

  it('should inject, confirm and undo the faults for which the target has the means', async () => {
    const inForce = await theirCluster();
    const { code, results, directory: stored } = await run(`${TEST} --time-limit 5s ${threeFaults()}`);
    assert.equal(code, 0, results.summary);
    assert.deepEqual(
      results.faults.map(({ family, confirmed, healed }) => [family, confirmed, healed]),
      ['partition', 'kill', 'pause'].map((family) => [family, true, true]),
    );
    assert.deepEqual([...inForce], []);
    assert.match(readFileSync(join(stored, 'nodes/db-2/node.log'), 'utf8'), /kill of db-2.*the log of db-2/s);
  });

  it('should fail for a broken assertion among the lines that `logs` returns @full', async () => {
    await theirCluster({ hasFaults: false });
    const { code, results } = await run(`${TEST} --time-limit 1s --no-shrink`, {
      env: { SDK_LINE: formatAssertion() },
    });
    assert.equal(code, 1);
    assert.match(results.summary, /violated its invariant "ordered" at raft\/log\.go:7/);
  });

  it('should give no verdict if these means do nothing', async () => {
    await theirCluster({ pretends: true });
    const { code, results } = await run(`${TEST} --time-limit 5s ${threeFaults()}`);
    assert.equal(code, 2, results.summary);
    assert.deepEqual(
      results.faults.map(({ confirmed }) => confirmed),
      [false, false, false],
    );
  });

  it('should undo its faults after Ctrl-C', async () => {
    let harness;
    const inForce = await theirCluster({ onFault: () => harness.kill('SIGINT') });
    const faults = schedule({ family: 'kill', kind: 'db-1', start: 0, lastsMs: 100_000 });
    const { code } = await run(`${TEST} --time-limit 2m ${faults}`, {
      started: (child) => (harness = child),
    });
    assert.equal(code, 2);
    assert.deepEqual([...inForce], []);
  });

  it('should blame the client, and not the system, for a read that returns text @full', async () => {
    await theirCluster({ hasFaults: false });
    const args = `${TEST} --time-limit 1m --variant text --fail-fast`.split(' ');
    const { code, stderr } = await splitbrain(args, { cwd: directory.path });
    assert.equal(code, 254, stderr);
    assert.match(stderr, /"read" \(at .*theirs.ts:\d+\) returned '\d+', .* expects number \| null; .*Number/);
  });

  it('should inject no fault without means, replay a failure, and not see the data of earlier runs @full', async () => {
    await theirCluster({ hasFaults: false });
    const failed = await run(`${TEST} --time-limit 1s --variant amnesia`);
    assert.deepEqual([failed.code, failed.plan.nemesis], [1, 'none']);
    assert.match(failed.results.notes[0], /may be missing an await: stray \(at .*theirs.ts:\d+/);
    const summary = readFileSync(join(failed.directory, 'summary.md'), 'utf8');
    assert.ok(summary.includes(`| ${failed.plan.runId}-`), summary);
    const again = await run(`replay ${failed.directory} --times 1`);
    assert.deepEqual([again.code, again.plan.runtime], [1, 'running']);
    assert.equal((await run(`${TEST} --time-limit 2s`)).code, 0);
  });
});
