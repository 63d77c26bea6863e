/** Nodes whose code never returns, or goes on for ever in microtasks. The run ends, and the error names the node. */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import type { RunAway } from '../../../harness/simulator/guard/run-away.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';

const PROCESS = fileURLToPath(moduleBeside(import.meta.url, '../../fixtures/run-away-process'));
const PROGRAM = fileURLToPath(moduleBeside(import.meta.url, '../../fixtures/nodes/run-away-node'));

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly messages: readonly unknown[];
}

function run(...parameters: string[]): Promise<Ended> {
  return new Promise((resolve) => {
    const child = fork(PROCESS, parameters, { silent: true });
    const [messages, out, err]: [unknown[], string[], string[]] = [[], [], []];
    child.on('message', (message) => messages.push(message));
    child.stdout?.on('data', (data) => out.push(String(data)));
    child.stderr?.on('data', (data) => err.push(String(data)));
    child.on('close', (code) => resolve({ code, stdout: out.join(''), stderr: err.join(''), messages }));
  });
}

describe('simulator: a node whose code never returns', function () {
  for (const { handler, place } of [
    { handler: 'spin', place: 'spin' },
    { handler: 'chain', place: 'chain' },
  ]) {
    it(`should end the process with exit code 1 and name the place: ${handler}`, async () => {
      const { code, stdout, stderr } = await run(handler);
      assert.equal(code, 1, stderr);
      const line = `${place} \\(.*run-away-node\\.ts:\\d+\\)`;
      const summary = `n2 is blocking the event loop: since 1\\.0 s of simulated time .* in ${line}`;
      assert.match(stderr, new RegExp(summary));
      assert.ok(stderr.includes(`    at ${place} (${PROGRAM}:`), stderr);
      assert.doesNotMatch(stderr, /debugger|harness\/simulator/);
      assert.equal(stdout, 'exit handlers ran\n');
    });
  }

  it('should report to the registered listener', async () => {
    const { code, stderr, messages } = await run('spin', 'message');
    assert.equal(code, 1);
    assert.equal(stderr, '');
    const [{ summary, stack }] = messages as [RunAway];
    assert.match(summary, /^n2 is blocking the event loop: since 1\.[01] s of simulated time/);
    assert.match(stack[0] ?? '', /^spin \(/);
  });

  it('should not limit long work of nodes, nor the harness', async () => {
    const { code, stdout, stderr } = await run('work');
    assert.equal(stderr, '');
    assert.equal(stdout, 'alive, answer\nexit handlers ran\n');
    assert.equal(code, 0);
  });
});

describe('simulator: a node that is busy for ever', function () {
  async function clusterAfter(handler: string, timerLatenessMs: number): Promise<SimCluster> {
    const cluster = new SimCluster({
      runId: 'test',
      nodes: ['n1', 'n2'],
      nodeModule: moduleBeside(import.meta.url, '../../fixtures/nodes/run-away-node'),
      options: {},
      seed: '1',
      settings: { timerLatenessMs: { constant: timerLatenessMs }, latencyMs: { constant: 0.0001 } },
      directory: '',
      progress: () => undefined,
    });
    await cluster.start();
    await cluster.call('n1', handler, {}, 1000);
    await cluster.time.sleep(10);
    return cluster;
  }

  for (const handler of ['timers', 'flood', 'echo']) {
    it(`should end the node and explain it in its log: ${handler}`, async () => {
      const cluster = await clusterAfter(handler, 0);
      assert.equal(await cluster.state('n1'), 'down');
      assert.match(
        JSON.stringify(cluster.entries('n1').find(({ event }) => event === 'crashed')),
        /"crashed".*run-away: more than 100000 events and messages in a simulated milli/,
      );
      assert.equal((await cluster.call('n1', 'work', { rounds: 1 }, 1000)).kind, 'refused');
      await cluster.restart('n1');
      assert.equal((await cluster.call('n1', 'work', { rounds: 1 }, 1000)).kind, 'answer');
      await cluster.stop();
    });
  }

  it('should let a paused node catch up with a backlog above the limit', async () => {
    const cluster = await clusterAfter('work', 0);
    await cluster.pause('n2');
    for (let burst = 0; burst < 26; burst++) {
      await cluster.call('n1', 'burst', {}, 1000);
      await cluster.time.sleep(10);
    }
    await cluster.resume('n2');
    await cluster.time.sleep(10);
    assert.equal(await cluster.state('n2'), 'running');
    await cluster.stop();
  });

  it('should let a node be busy if its timers take time', async () => {
    const cluster = await clusterAfter('timers', 0.01);
    assert.equal(await cluster.state('n1'), 'running');
    await cluster.stop();
  });
});
