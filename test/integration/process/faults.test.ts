/** Faults of nodes in processes: those of every runtime with real nodes, and those that are special to processes. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Cluster } from '../../../harness/cluster/cluster.ts';
import { processRuntime } from '../../../harness/programs/process/runtime.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { FAULTS_PLAN, testNodeFaults } from '../node-faults.ts';
import { skip } from '../../support/skip.ts';

describe('faults in processes', () => {
  let directory: string;
  let cluster: Cluster;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-faults-'));
    cluster = processRuntime.create({
      ...FAULTS_PLAN,
      runId: `faults-${process.pid}`,
      options: {},
      seed: '1',
      directory,
      progress: () => undefined,
    });
    await cluster.start();
  });

  after(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  });

  const read = (node: string, path: string): Promise<string> =>
    readFile(join(directory, 'nodes', node, path), 'utf8');

  testNodeFaults(() => ({
    cluster,
    abilities: processRuntime.abilities,
    fileOf: (node, name) => read(node, join('data', name)),
    logOf: (node) => read(node, 'node.log'),
  }));

  it('should leave a node down that ends itself for lack of descriptors, and restart it later', async function () {
    if (!processRuntime.abilities.has('descriptors'))
      skip(this, 'this runtime cannot limit file descriptors');
    const brittle = processRuntime.create({
      runId: `brittle-${process.pid}`,
      nodes: ['n1'],
      nodeModule: moduleBeside(import.meta.url, '../../fixtures/targets/brittle-target'),
      options: {},
      seed: '1',
      directory: join(directory, 'brittle'),
      progress: () => undefined,
    });
    const write = () => brittle.call('n1', 'write', { key: 1, value: 1 }, 1000);
    const writeUntilDown = async () => {
      while ((await brittle.state('n1')) !== 'down') await write();
    };
    try {
      await brittle.start();
      // So busy that the node is down before its limit has settled.
      const writers = Array.from({ length: 10 }, writeUntilDown);
      await brittle.descriptors.limit('n1', true);
      await Promise.all(writers);
      await brittle.descriptors.limit('n1', false);
      await brittle.restart('n1');
      assert.equal((await write()).kind, 'answer');
    } finally {
      await brittle.stop();
    }
  });

  it("should leave no file of its own in the run's directory", async () => {
    await cluster.stop();
    const left = ['trouble.json', 'trouble.json.fired', 'saved', 'data'].map((name) => `nodes/n1/${name}`);
    assert.deepEqual(
      [...left, 'node.mjs', 'node-1.mjs'].filter((name) => existsSync(join(directory, name))),
      [],
    );
    assert.ok(existsSync(join(directory, 'nodes/n1/node.log')));
  });
});
