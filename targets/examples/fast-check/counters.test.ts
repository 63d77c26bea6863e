// Up to 20 simulated runs, in which the node is killed.
import { test } from 'node:test';
import { clusterProperty, fc } from 'splitbrain/explore';
import { kill } from 'splitbrain/nemesis';

await test('the counters survive kills', async () => {
  const target = new URL('./counters.ts', import.meta.url);
  const property = clusterProperty(target, { faults: [kill], timeLimit: '2s', rate: 10 });
  await fc.assert(property, { numRuns: 20, seed: 1 });
});
