/** An orchestrator of own steps on a real disk, whose program changes between two starts. */
import assert from 'node:assert/strict';
import { startCluster } from '../../../harness/api/local-cluster.ts';
import { sagaNode } from '../../../targets/saga/program.ts';
import { connectSagas } from '../../../targets/saga/saga-client.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';

describe('a saga with own steps that a restart interrupts', () => {
  const folder = temporaryDirectory();
  after(() => folder.remove());

  async function withSteps(steps, use = (_sagas): unknown => undefined): Promise<unknown> {
    const cluster = await startCluster(sagaNode(steps), { nodes: 1, directory: folder.path });
    try {
      return await use(connectSagas(cluster.addresses));
    } finally {
      await cluster.stop();
    }
  }

  it('should keep a program without its step from starting, and end under one that has it', async () => {
    const saga = { id: 's', plan: { step: 'pay', input: 7 } };
    const double = { run: (euros: number) => 2 * euros };
    await withSteps({ pay: { run: () => new Promise(() => undefined) } }, (sagas) => sagas.start(saga));
    await assert.rejects(withSteps({ other: double }), /"s" needs the step "pay"/);
    const outcome = await withSteps({ pay: double }, (sagas) => sagas.run(saga));
    assert.deepEqual(outcome, { state: 'done', results: { pay: 14 } });
  });
});
