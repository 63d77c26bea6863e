/** Invented scenarios for tests, and an evaluator that judges them by a predicate. */
import { parseSettings } from '../../../../harness/simulator/options.ts';
import type { Evaluator, Outcome } from '../../../../harness/explore/evaluate/evaluate.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
import { nodeNames } from '../../../../harness/run/cluster-nodes.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { generateSchedule } from '../../../../harness/run/script/schedule.ts';
import type { ScheduledOperation } from '../../../../harness/run/operations.ts';
import { kill, partition } from '../../../../nemesis/index.ts';

/** Two hundred operations of ten clients on eight keys, and about thirty faults of two families. */
export function madeUp(seed: string): Scenario {
  const random = createRandom(seed);
  const nodes = nodeNames(5);
  const parts = [partition, kill].map((family) => ({ family, kinds: Object.keys(family.kinds) }));
  return {
    target: 'made-up',
    workload: 'register',
    seed,
    nodes,
    concurrency: 10,
    timeLimitMs: 20_000,
    operationTimeoutMs: 1000,
    settings: parseSettings({ loss: 0.1, delays: [{ from: 'n1', to: 'n2', nth: 3, ms: 70 }] }),
    faults: generateSchedule(parts, nodes, random.fork('faults'), { limitMs: 20_000, intervalMs: 1000 }),
    operations: Array.from({ length: 200 }, (_, index) => operation(index, random)),
    final: true,
    progressLimitMs: 1000,
  };
}

function operation(index: number, random: ReturnType<typeof createRandom>): ScheduledOperation {
  const at = index * 100 + random.between(0, 50);
  return { at, thread: random.int(10), f: 'write', value: index, key: Math.floor(index / 25) };
}

/** Judges without a run. `kind` names the check that fails. */
export function judgedBy(fails: (scenario: Scenario) => boolean, kind = 'linearizable'): Evaluator {
  return {
    width: 1,
    evaluate: (scenario) => Promise.resolve(outcomeOf(scenario, fails(scenario) ? kind : undefined)),
    close: () => Promise.resolve(),
  };
}

/** The outcome of a run in which this check failed, or of one that passed. */
export function outcomeOf(scenario: Scenario, kind: string | undefined): Outcome {
  return {
    valid: kind === undefined,
    ...(kind === undefined ? {} : { failure: { kind, summary: 'made up' } }),
    operations: scenario.operations?.length ?? 0,
    faults: scenario.faults.map(({ plan }) => `${plan.family} ${plan.kind}`),
    simulatedMs: 0,
    checksum: '',
    features: [],
    thin: false,
    recorded: scenario,
  };
}
