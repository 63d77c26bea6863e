/** The tries of shrinking on a real service: when its cluster is kept, and that it is stopped. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { findTestbed } from '../../../harness/stock/testbed.ts';
import { resolveRuntime } from '../../../harness/stock/registry.ts';
import { ClusterEvaluator } from '../../../harness/explore/shrink/cluster-evaluator.ts';
import { ROOT } from '../../support/e2e/cli.ts';
import { madeUp } from '../../unit/harness/explore/scenarios.ts';

describe('tries on a real service', () => {
  it('should share a cluster without seeing old data, until one needs a fresh cluster', async () => {
    const target = join(ROOT, 'test/fixtures/external/tally/target.ts');
    const testbed = await findTestbed(target);
    const runtime = await resolveRuntime(testbed.target, testbed.modules.targetModule, {});
    const clusters = [];
    const create = (plan) => clusters[clusters.push(runtime.create(plan)) - 1];
    const tries = new ClusterEvaluator(testbed, { ...runtime, create }, new AbortController().signal);
    const scenario = {
      ...madeUp('1'),
      ...{
        target,
        workload: 'counter',
        nodes: ['n1'],
        faults: [],
        progressLimitMs: 0,
        operationTimeoutMs: 30_000,
      },
      operations: [{ at: 0, thread: 0, f: 'add', value: 1, key: ['counter', 0] }],
    };
    const seen = [];
    try {
      for (const needsFreshCluster of [false, false, true]) {
        const { valid, isShared } = await tries.evaluate(scenario, { needsFreshCluster });
        seen.push(`${valid} ${!isShared} ${clusters.length}`);
      }
    } finally {
      await tries.close();
    }
    assert.deepEqual(seen, ['true true 1', 'true false 1', 'true true 2']);
    assert.deepEqual(await Promise.all(clusters.map((cluster) => cluster.state('n1'))), ['down', 'down']);
  });
});
