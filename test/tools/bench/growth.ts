/**
 * Whether a target's state grows for ever. Each file in growth/ repeats a round of operations on the same keys, in the
 * simulator: once as often as in a usual test, and once ten times as often. No node may then need more than twice the
 * memory or disk.
 *
 * A node's memory is what the heap loses when the node is killed. That is only the program's state, without code or
 * Node.js, so that a small leak shows. Its disk is the most that it held during the last half of the rounds, because
 * compaction makes it rise and fall.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import type { Client, ClientContext, Invocation } from '../../../harness/client/client.ts';
import { planClusterNodes, nodeNames } from '../../../harness/run/cluster-nodes.ts';
import { loadTarget } from '../../../harness/run/target/load-target.ts';
import { targets } from '../../../targets/index.ts';
import { simulated, type Simulated } from '../../support/targets/simulated.ts';
import { cpuMs, type Benchmark, type Measurement } from './benchmark.ts';

export interface Exercise {
  readonly target: string;
  /** The number of rounds in a usual test. */
  readonly rounds: number;
  /** Replace some of the target's options for tests. */
  readonly options?: JsonObject;
  /** For the control, in which memory and disk must more than double. */
  readonly mustGrow?: true;
  /** Returns the function that performs a round, and throws if an operation does not succeed. */
  open(context: ClientContext): (round: number) => Promise<void>;
}

/** Performs an operation, and returns its value. Throws unless it succeeds. */
export function succeeding(client: Client): (invocation: Invocation) => Promise<Json> {
  return async (invocation) => {
    const completion = await client.invoke(invocation, 10_000);
    return completion.type === 'ok'
      ? completion.value
      : assert.fail(JSON.stringify([invocation, completion]));
  };
}

const TIMES = 10;
const GROWTH_MAX = 2;
/** Smaller sizes count as these. The heap varies by so much, and a small file takes a block anyway. */
const LEAST = { memory: 128 * 1024, disk: 16 * 1024 };
const DISK_SAMPLES = 20;
const SETTLE_MS = 5000;

type Sizes = Record<keyof typeof LEAST, number>;

async function heapBytes(): Promise<number> {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // Buffers are released after the collection that finds them dead.
  for (let times = 0; times < 3; times++) {
    await new Promise(setImmediate);
    collect();
  }
  const data = getHeapSpaceStatistics().filter(({ space_name: name }) => !/code|trusted/.test(name));
  return data.reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers);
}

async function memoryOf({ cluster, nodes, sleep }: Simulated): Promise<number[]> {
  for (const node of nodes) await cluster.pause(node);
  const sizes: number[] = [];
  let before = await heapBytes();
  for (const node of nodes) {
    await cluster.kill(node);
    // The timers of a dead node hold its state until they are due.
    await sleep(24 * 3600_000);
    const after = await heapBytes();
    sizes.push(before - after);
    before = after;
  }
  return sizes;
}

async function sizesAfter(exercise: Exercise, rounds: number): Promise<Sizes[]> {
  const target = await loadTarget(targets[exercise.target]);
  const options = { ...target.options, ...exercise.options };
  const plan = planClusterNodes({ nodes: nodeNames(target.nodes) }, { ...target, options }, new Set());
  await using context = await simulated(plan);
  const { cluster, nodes } = context;
  const perform = exercise.open(context);
  const disks = nodes.map(() => 0);
  await context.sleep(SETTLE_MS);
  for (let round = 0; round < rounds; round++) {
    await perform(round);
    if (round < rounds / 2 || round % Math.ceil(exercise.rounds / DISK_SAMPLES) !== 0) continue;
    for (const [at, node] of nodes.entries()) disks[at] = Math.max(disks[at], cluster.diskBytes(node));
  }
  await context.sleep(SETTLE_MS);
  for (const node of nodes) assert.equal(await cluster.state(node), 'running', node);
  return (await memoryOf(context)).map((memory, at) => ({ memory, disk: disks[at] }));
}

async function measured(exercise: Exercise): Promise<Measurement> {
  const begun = cpuMs();
  const usual = await sizesAfter(exercise, exercise.rounds);
  const long = await sizesAfter(exercise, TIMES * exercise.rounds);
  const worst = (['memory', 'disk'] as const).map((what) => {
    const ratios = long.map(
      (sizes, at) => Math.max(sizes[what], LEAST[what]) / Math.max(usual[at][what], LEAST[what]),
    );
    const ratio = Math.max(...ratios);
    const at = ratios.indexOf(ratio);
    const [from, to] = [usual, long].map((sizes) => Math.round(sizes[at][what] / 1024));
    return { what, ratio, words: `${what} ×${ratio.toFixed(2)} (n${at + 1}: ${from} to ${to} KiB)` };
  });
  const { mustGrow = false } = exercise;
  const wrong = worst.filter(({ ratio }) => ratio > GROWTH_MAX !== mustGrow).map(({ what }) => what);
  return {
    name: `${exercise.target}, ${exercise.rounds} rounds and ${TIMES} times as many`,
    operations: (1 + TIMES) * exercise.rounds,
    ms: cpuMs() - begun,
    outcome: worst.map(({ words }) => words).join(', '),
    values: Object.fromEntries(worst.map(({ what, ratio }) => [what, ratio])),
    ...(wrong.length > 0 && {
      wrong: `${wrong.join(' and ')} ${mustGrow ? 'did not grow' : 'more than doubled'}`,
    }),
  };
}

const folder = new URL('growth/', import.meta.url);

export const growth: Benchmark[] = readdirSync(folder).map((file) => ({
  name: `growth-${file.replace('.ts', '')}`,
  async *run() {
    const { exercises } = (await import(new URL(file, folder).href)) as { exercises: Exercise[] };
    for (const exercise of exercises) yield await measured(exercise);
  },
}));
