/**
 * The price of a holder for each node: the time until three pods are ready, against three plain containers. Both run a
 * small Node.js server from the base image. They take turns, so that a busy machine slows both alike.
 */
import { loadavg } from 'node:os';
import type { Runtime } from '../../../harness/cluster/cluster.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { serviceInPods } from '../../../harness/external/pods/service.ts';
import { Chatters } from '../../fixtures/external/chatter.ts';
import { medianOf, type Benchmark } from './benchmark.ts';

const NODES = ['n1', 'n2', 'n3'];
const ROUNDS = 5;
const SERVER = {
  image: { debian: [] },
  command: 'node',
  args: ['-e', "require('http').createServer().listen(80)"],
  ports: { client: 80 },
};

async function startMs(runtime: Runtime): Promise<number> {
  const nodeModule = moduleBeside(import.meta.url, '../../fixtures/nodes/echo-node');
  await using fixture = new Chatters(runtime, NODES, { nodeModule });
  const begun = performance.now();
  await fixture.cluster.start();
  return performance.now() - begun;
}

export const pods: Benchmark = {
  name: 'pods',
  async run() {
    if (!(await dockerRuntime.probe()).available) return [];
    const kinds = [
      { name: 'three plain containers started', runtime: dockerRuntime, times: [] as number[] },
      { name: 'three pods started', runtime: serviceInPods(SERVER, '.'), times: [] as number[] },
    ];
    for (let round = 0; round <= ROUNDS; round++)
      for (const { runtime, times } of kinds) times.push(await startMs(runtime));
    const outcome = `load ${loadavg()[0].toFixed(1)}`;
    return kinds.map(({ name, times: [firstMs, ...later] }) => ({
      name,
      operations: 1,
      ms: medianOf(later),
      firstMs,
      outcome,
    }));
  },
};
