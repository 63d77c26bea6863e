/**
 * Shows that a search can run for a night: measures the memory of a process that evaluates ten thousand runs, after the
 * first thousand and after the last. The heap is measured after a full garbage collection. The resident size is what
 * the machine must provide.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { evaluatorHere } from '../../../harness/explore/evaluate/evaluate.ts';
import type { SearchSpace } from '../../../harness/explore/strategy.ts';
import { drawScenario } from '../../../harness/explore/swarm.ts';
import type { Testbed } from '../../../harness/run/testbed.ts';
import { testbedOf } from '../../support/simulate.ts';
import type { Benchmark, Measurement } from './benchmark.ts';

const RUNS = [1000, 10_000];
const BYTES_A_MIB = 2 ** 20;

function spaceOf({ families }: Testbed): SearchSpace {
  const parts = families.map((family) => ({ family, kinds: Object.keys(family.kinds) }));
  return {
    workloads: ['kv'],
    nodeCounts: [3],
    parts: parts.filter(({ family }) => ['partition', 'kill', 'pause'].includes(family.name)),
    concurrency: () => 3,
    rate: 20,
    fixed: { target: 'raft', timeLimitMs: 500, operationTimeoutMs: 500, progressLimitMs: 0, final: true },
  };
}

function memory(): string {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  const { heapUsed, rss } = process.memoryUsage();
  return `${(heapUsed / BYTES_A_MIB).toFixed(1)} MiB alive, ${(rss / BYTES_A_MIB).toFixed(0)} MiB resident`;
}

export const exploration: Benchmark = {
  name: 'exploration',
  async run() {
    const testbed = await testbedOf('raft');
    const evaluator = evaluatorHere(testbed);
    const space = spaceOf(testbed);
    const measurements: Measurement[] = [];
    const begun = performance.now();
    let seed = 0;
    for (const operations of RUNS) {
      while (seed < operations)
        await evaluator.evaluate(drawScenario(space, String(seed++)), { features: true });
      measurements.push({ name: `runs of Raft: ${memory()}`, operations, ms: performance.now() - begun });
    }
    return measurements;
  },
};
