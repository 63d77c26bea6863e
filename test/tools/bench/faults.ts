/**
 * The time that faults take in containers, and in processes for comparison: a partition of five nodes and its end, a
 * kill and a restart, a disturbed link and its repair. The main number is the 90th percentile, because schedules must
 * leave room for it. The containers share this machine with the harness.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { allLinks, type Cluster, type ClusterPlan, type Runtime } from '../../../harness/cluster/cluster.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import { processRuntime } from '../../../harness/programs/process/runtime.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { sleep } from '../../../harness/base/time.ts';
import { medianOf, type Benchmark, type Measurement } from './benchmark.ts';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const ROUNDS = 40;
/** Pause between two faults, so that the nodes settle. */
const PAUSE_MS = 50;

/** Goals for the 90th percentile in containers. */
const GOAL_MS = { cut: 250, heal: 250, restart: 1500 } as const;

/** The links between the two halves, in both directions. */
const PARTITION = allLinks(NODES).filter(({ from, to }) => from <= 'n2' !== to <= 'n2');

/** Times of one kind of fault. */
class Times {
  readonly #ms: number[] = [];

  async measure(act: () => Promise<void>): Promise<void> {
    const start = performance.now();
    await act();
    this.#ms.push(performance.now() - start);
    await sleep(PAUSE_MS);
  }

  /** `goalMs` is the goal for the 90th percentile. */
  result(name: string, goalMs?: number): Measurement {
    const sorted = this.#ms.toSorted((a, b) => a - b);
    const ninth = sorted[Math.ceil(0.9 * sorted.length) - 1];
    const [p50, most] = [medianOf(sorted), sorted[sorted.length - 1]].map((ms) => ms.toFixed(0));
    const outcome = `p50 ${p50} ms, most ${most} ms, load ${loadavg()[0].toFixed(1)}`;
    return {
      name: `${name}, p90`,
      operations: 1,
      ms: ninth,
      outcome,
      ...(goalMs === undefined ? {} : { goalMs }),
    };
  }
}

async function measureFaults(runtime: Runtime, cluster: Cluster): Promise<Measurement[]> {
  const [cut, heal, restart, disturb, repair] = [
    new Times(),
    new Times(),
    new Times(),
    new Times(),
    new Times(),
  ];
  for (let round = 0; round < ROUNDS; round++) {
    await cut.measure(() => cluster.links.cut(PARTITION));
    await heal.measure(() => cluster.links.heal(PARTITION));
    await disturb.measure(() => cluster.links.shape(PARTITION, { delayMs: 20, loss: 0.1 }));
    await repair.measure(() => cluster.links.shape(PARTITION, {}));
    const node = NODES[round % NODES.length];
    await restart.measure(async () => {
      await cluster.kill(node);
      await cluster.restart(node);
    });
  }
  const goals = runtime === dockerRuntime ? GOAL_MS : undefined;
  return [
    cut.result(`a partition of five applied, ${runtime.name}`, goals?.cut),
    heal.result(`a partition of five healed, ${runtime.name}`, goals?.heal),
    restart.result(`a node killed and started again, ${runtime.name}`, goals?.restart),
    disturb.result(`twelve links disturbed, ${runtime.name}`),
    repair.result(`twelve links repaired, ${runtime.name}`),
  ];
}

/** Skips runtimes that do not work on this machine. */
export const faults: Benchmark = {
  name: 'faults',
  async *run() {
    for (const runtime of [processRuntime, dockerRuntime]) {
      if (!(await runtime.probe()).available) continue;
      const directory = mkdtempSync(join(tmpdir(), 'splitbrain-bench-'));
      const plan: ClusterPlan = {
        runId: `bench-${process.pid}`,
        nodes: NODES,
        nodeModule: moduleBeside(import.meta.url, '../../fixtures/nodes/echo-node'),
        abilities: new Set(['kill', 'cut', 'delay', 'loss']),
        options: {},
        seed: 'bench',
        directory,
        progress: () => undefined,
      };
      const cluster = runtime.create(plan);
      try {
        await cluster.start();
        yield* await measureFaults(runtime, cluster);
      } finally {
        await cluster.stop();
        rmSync(directory, { recursive: true, force: true });
      }
    }
  },
};
