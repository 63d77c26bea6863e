/**
 * Runs a test on a simulated cluster without the command line and without a run directory, for tests and benchmarks
 * that need many runs.
 */
import { simRuntime } from '../../harness/simulator/runtime.ts';
import { parseSettings } from '../../harness/simulator/options.ts';
import { loadTestbed, type Testbed } from '../../harness/run/testbed.ts';
import type { Scenario } from '../../harness/repro/run/scenario.ts';
import { nodeNames } from '../../harness/run/cluster-nodes.ts';
import { simulate as run, type SimulatedRun } from '../../harness/explore/evaluate/simulate.ts';
import { formatLine } from '../../harness/history/formats/jsonl.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { createRandom } from '../../harness/base/random.ts';
import { findWorkload } from '../../harness/run/target/load-target.ts';
import { parseNemesis } from '../../harness/run/script/nemesis-spec.ts';
import { generateSchedule } from '../../harness/run/script/schedule.ts';
import { faults } from '../../nemesis/index.ts';
import { targets } from '../../targets/index.ts';

export interface SimulationOptions {
  readonly seed: number;
  /** Registry name, or URL of a module. */
  readonly target?: string;
  readonly variant?: string;
  readonly workload?: string;
  readonly nemesis?: string;
  /** Simulated time. */
  readonly timeLimitMs?: number;
  /** Average time between two faults. */
  readonly intervalMs?: number;
  /** Operations per simulated second. If absent, clients work as fast as they can. */
  readonly rate?: number;
}

export interface Simulation extends SimulatedRun {
  /** The history as in its file. */
  readonly text: string;
}

/** The target with all fault families and the standard checkers. */
export function testbedOf(target: string): Promise<Testbed> {
  return loadTestbed({
    targetModule: targets[target] ?? target,
    faultsModule: moduleBeside(import.meta.url, '../../nemesis/index'),
    standardModule: moduleBeside(import.meta.url, '../../checkers/standard/index'),
  });
}

/** By default: the target's nodes, ten clients, partitions, kills and pauses. */
export function scenarioOf(testbed: Testbed, options: SimulationOptions): Scenario {
  const { seed, timeLimitMs = 20_000, intervalMs = 3000, nemesis = 'partition,kill,pause' } = options;
  const nodes = nodeNames(testbed.target.nodes);
  const parts = parseNemesis(nemesis, { families: faults, runtime: simRuntime, nodes });
  const random = createRandom(String(seed)).fork('nemesis');
  return {
    target: options.target ?? 'raft',
    ...(options.variant === undefined ? {} : { variant: options.variant }),
    workload: findWorkload(testbed.target, options.workload).name,
    seed: String(seed),
    nodes,
    concurrency: 10,
    ...(options.rate === undefined ? {} : { rate: options.rate }),
    timeLimitMs,
    operationTimeoutMs: 3000,
    settings: parseSettings({}),
    faults: generateSchedule(parts, nodes, random, { limitMs: timeLimitMs, intervalMs }),
    final: true,
    progressLimitMs: 0,
  };
}

export async function simulate(options: SimulationOptions): Promise<Simulation> {
  const testbed = await testbedOf(options.target ?? 'raft');
  const simulated = await run(scenarioOf(testbed, options), testbed);
  return { ...simulated, text: simulated.history.map(formatLine).join('') };
}
