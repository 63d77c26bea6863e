/** Makes runs with listed operations on real clusters, as a search would, and tells which cluster each run got. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../harness/base/random.ts';
import { ClusterReuse } from '../../../harness/explore/evaluate/cluster-reuse.ts';
import { writeRun } from '../../../harness/run/write-run.ts';
import { resolveRuntime } from '../../../harness/stock/registry.ts';
import { findTestbed } from '../../../harness/stock/testbed.ts';
import { madeUp } from '../../unit/harness/explore/scenarios.ts';

/** A step's `fault` is written as `family:kind`. `seen` has the verdict of each run, and the number of its cluster. */
export async function runInTurn(steps: { fault?: string; operations: object[] }[], options) {
  const { target, variant, workload, nodes, store } = options;
  const found = await findTestbed(target);
  const claims = [...found.target.claims, ...(options.moreClaims ?? [])];
  const testbed = { ...found, target: { ...found.target, claims } };
  const inner = await resolveRuntime(testbed.target, testbed.modules.targetModule, options);
  const clusters = [];
  const plans = [];
  const create = (plan) => {
    plans.push(plan);
    clusters.push(inner.create(plan));
    return clusters.at(-1);
  };
  const partsByStep = steps.map(({ fault = '' }) => {
    const [name, kind] = fault.split(':');
    return testbed.families.flatMap((family) => (family.name === name ? { family, kinds: [kind] } : []));
  });
  const reuse = new ClusterReuse({
    testbed,
    runtime: { ...inner, create },
    store,
    parts: partsByStep.flat(),
    observer: { phase: () => undefined },
    signal: new AbortController().signal,
  });
  const runs = [];
  const seen = [];
  try {
    for (const [index, { operations }] of steps.entries()) {
      const faults = partsByStep[index].map(({ family, kinds: [kind] }) => ({
        ...{ id: 0, start: 0, end: 1 },
        plan: family.plan(kind, nodes, createRandom('1')),
      }));
      const scenario = {
        ...madeUp(String(index)),
        ...{ target, variant, workload, nodes, faults, operations, concurrency: 2, rate: 100, final: true },
        ...{ timeLimitMs: 600_000, progressLimitMs: 0, operationTimeoutMs: 30_000 },
      };
      const run = await reuse.run(scenario, (runtime) =>
        writeRun(scenario, testbed, { store, runtime, reporters: [] }),
      );
      options.afterRun?.();
      runs.push(run);
      seen.push(`${run.record.results.valid} ${clusters.length}`);
    }
  } finally {
    await reuse.close();
  }
  for (const cluster of clusters) assert.equal(await cluster.state(nodes[0]).catch(() => 'down'), 'down');
  return { runs, seen, plans, notes: reuse.notes, doubt: reuse.unknownReason };
}
