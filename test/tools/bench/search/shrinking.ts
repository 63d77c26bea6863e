/**
 * Measures how small simulated failures get, and for how much CPU time: `npm run bench -- shrinking`. The sample is one
 * broken variant of each primitive, a missing edit among devices, and a write that a long run of a server has lost.
 * SPLITBRAIN_FAILURES replaces it with other commands, separated by semicolons.
 *
 * Operations are all that clients invoke, the final ones and their retries too. Faults are all that `repro.json` lists,
 * such as lost messages. Each result also runs on the correct target, where it must pass as a regression.
 */
import { join } from 'node:path';
import { sum } from '../../../../harness/base/collections.ts';
import { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import { runRegression } from '../../../../harness/repro/tasks/regression.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { type Shrunk, shrink } from '../../../../harness/explore/shrink/shrink.ts';
import { buildShrunkRepro } from '../../../../harness/explore/shrink/shrunk-repro.ts';
import { listProcesses, processorMsOf } from '../../../../harness/platform/process-table.ts';
import { loadStoredTestbed } from '../../../../harness/stock/testbed.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import { prepareShrinking } from '../../../../harness/tasks/failure/shrink.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { PROJECT, splitbrain } from '../../mutants/command.ts';
import { type Benchmark, type Measurement, cpuMs } from '../benchmark.ts';

/** The last rounds of shrinking would use up the minute for little gain, so a result within the goal ends it early. */
const GOAL = { operations: 10, faults: 4, cpuMs: 60_000, enoughMs: 10_000 };

/** Each seed is the first that fails from a full thousand on. Equal seeds would draw equal faults for all targets. */
const explore = (words: string, seed: number): string => `explore ${words} --jobs 1 --seeds ${seed}..${seed}`;

const FAILURES = [
  explore('raft --variant no-dedup --workload append', 1000),
  explore('multi-paxos --variant volatile-promise', 2000),
  explore('paxos --variant volatile-promise', 3152),
  explore('fast-paxos --variant majority-fast-quorum', 4001),
  explore('lease-lock --variant token-ignored', 5000),
  explore('redlock --variant no-elapsed', 6000),
  explore('coordination --variant previous-session', 7040),
  explore('two-phase-commit --variant early-vote', 8008),
  explore('three-phase-commit --variant lone-time-outs', 9001),
  explore('saga --variant effect-before-log', 10_001),
  explore('hash-ring --variant early-switch', 11_003),
  explore('load-balancer --variant unbounded-loads', 12_000),
  explore('sharded-kv --variant old-epoch', 13_000),
  explore('dynamo-kv --variant early-ack', 14_001),
  explore('abd-register --variant no-write-back', 15_002),
  explore('cache --variant invalidate-first', 16_000),
  explore('dfs --variant unchecked-chunk', 17_114),
  explore('mapreduce --variant both-commit', 18_000),
  explore('dataflow --variant ignored-stage-attempt', 19_001),
  explore('scheduler --variant unnumbered-ack', 20_000),
  explore('test/fixtures/cases/devices/target.ts --variant lost-outbox --workload convergence', 4),
  'test test/fixtures/external/journal/target.ts --variant no-sync --nemesis power,kill,pause --time-limit 2m ' +
    '--rate 5 --seed 1',
];

export const shrinking: Benchmark = {
  name: 'shrinking',
  async *run() {
    const measured: Measurement[] = [];
    for (const command of process.env['SPLITBRAIN_FAILURES']?.split(';') ?? FAILURES) {
      const store = temporaryDirectory();
      const words = command.split(' ').map((word) => (word.endsWith('.ts') ? join(PROJECT, word) : word));
      try {
        const flags = ['--runtime', 'sim', '--no-shrink', '--json', '--out', store.path];
        await splitbrain([...words, ...flags], new AbortController().signal);
        measured.push(await measureShrinking(join(store.path, 'latest')));
      } finally {
        store.remove();
      }
      yield measured[measured.length - 1];
    }
    yield sumUpShrinking(measured);
  },
};

/** The CPU time from now on, with all that the current child processes have used. */
export function startCpuClock(): () => number {
  const children = listProcesses().filter(({ parent }) => parent === process.pid);
  const begunMs = cpuMs();
  return () => cpuMs() - begunMs + sum(children.map(({ pid }) => processorMsOf(pid)));
}

export async function measureShrinking(path: string, goal = GOAL): Promise<Measurement> {
  const stored = await readStoredRun(path);
  const { scenario, failure } = stored;
  if (failure === undefined) throw new Error(`seed ${scenario.seed} of ${scenario.target} no longer fails`);
  const testbed = await loadStoredTestbed(stored);
  const record = await loadRun(stored.path);
  const evaluator = poolEvaluator(testbed.modules, { jobs: 1 });
  try {
    const now = startCpuClock();
    const stop = new AbortController();
    const count = (state: Pick<Shrunk, 'scenario' | 'outcome'>): { operations: number; faults: number } => {
      const { operations, faults } = buildShrunkRepro(
        { ...state, isProved: false } as Shrunk,
        failure,
      ).shrunk;
      return { operations, faults: faults.length };
    };
    const isMet = ({ operations, faults }): boolean => operations <= goal.operations && faults <= goal.faults;
    let metMs: number | undefined;
    const prepared = await prepareShrinking({ scenario, failure, directory: stored.path, record }, testbed);
    const shrunk = await shrink(scenario, failure, evaluator, {
      ...prepared,
      testbed,
      budgetMs: goal.cpuMs,
      now,
      signal: stop.signal,
      progress(state) {
        metMs = isMet(count(state)) ? (metMs ?? now()) : undefined;
        if (metMs !== undefined && now() > goal.enoughMs) stop.abort();
      },
    });
    const ms = now();
    const size = count(shrunk);
    const { variant, ...correct } = shrunk.scenario;
    const notFixed =
      variant &&
      (await runRegression({ ...buildShrunkRepro(shrunk, failure), scenario: correct }, evaluator));
    const met = isMet(size) && metMs !== undefined && metMs <= goal.cpuMs;
    const { operations, faults } = prepared.stored?.outcome ?? {};
    return {
      name: `${testbed.target.name} ${variant}, seed ${scenario.seed}`,
      operations: shrunk.tried,
      ms,
      outcome:
        `from ${operations} operations and ${faults?.length} faults to ${size.operations} and ${size.faults}, ` +
        (met ? `within the goal after ${(metMs / 1000).toFixed(1)} s` : 'MISSED'),
      values: { ...size, met: Number(met), ...(met && { metMs: Math.round(metMs) }) },
      ...(notFixed && { wrong: `on the correct target: ${notFixed.why}` }),
    };
  } finally {
    await evaluator.close();
  }
}

export function sumUpShrinking(measured: readonly Measurement[], goal = GOAL): Measurement {
  const met = measured.filter(({ values }) => values?.['met'] === 1).length;
  return {
    name: `at most ${goal.operations} operations and ${goal.faults} faults`,
    operations: measured.length,
    ms: sum(measured.map(({ ms }) => ms)),
    outcome: `${met} of ${measured.length} failures${met === measured.length ? '' : ', MISSED'}`,
    values: { met, failures: measured.length },
  };
}
