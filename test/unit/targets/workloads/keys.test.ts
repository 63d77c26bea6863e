/** How the stock workloads follow the contention and the life of keys that a search asks for. */
import assert from 'node:assert/strict';
import {
  clients,
  invocationsOf,
  limit,
  perfectOutcomes,
  simulate,
} from '../../../../harness/generator/index.ts';
import type { WorkloadOptions } from '../../../../harness/run/target/workload.ts';
import { register } from '../../../../targets/workloads/register.ts';

/** The most clients and the most operations on one key. */
function busiest(options: WorkloadOptions): [clients: number, operations: number] {
  const work = clients(limit(700, register.generator(options)));
  const history = simulate(work, perfectOutcomes, { clients: options.concurrency, seed: '1' });
  const keys = [...Map.groupBy(invocationsOf(history), ({ key }) => key).values()];
  return [
    Math.max(...keys.map((all) => new Set(all.map(({ process }) => process)).size)),
    Math.max(...keys.map(({ length }) => length)),
  ];
}

describe('workloads on many keys', () => {
  it('should put half of the clients on a key, unless a search asks for more or fewer', () => {
    assert.deepEqual(busiest({ concurrency: 6 }), [3, 150]);
    assert.deepEqual(busiest({ concurrency: 6, contention: 2, keyLife: 3 }), [6, 450]);
    assert.deepEqual(busiest({ concurrency: 6, contention: 0.2, keyLife: 0.1 }), [1, 15]);
  });

  it('should keep a crowd small enough to check, and serve a last group of any size', () => {
    for (const concurrency of [9, 10, 50]) assert.equal(busiest({ concurrency, contention: 4 })[0], 8);
    assert.equal(busiest({ concurrency: 50 })[0], 8);
  });
});
