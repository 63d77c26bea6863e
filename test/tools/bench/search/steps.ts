/**
 * What a step of a search costs on the correct servers of the yardstick (`steps-cost`), and how small the finds among
 * its bugs get (`steps-shrinking`). The cost includes each run's start, final reads, audit and checks. The finds are
 * those of the yardstick's recorded searches, so measure the yardstick first.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { groupSteps } from '../../../../harness/run/script/schedule.ts';
import { splitbrain } from '../../mutants/command.ts';
import { SERVERS, SOURCES, copyServers, readBugs } from '../../mutants/yardstick/bugs.ts';
import { readYardstick } from '../../mutants/yardstick/results.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { measureShrinking, startCpuClock, sumUpShrinking } from './shrinking.ts';

/** The first seeds only let V8 compile the code. */
const SEEDS = { warmUp: 20, all: 100 };
/** After a change of the search, a recorded seed may no longer fail. */
const FURTHER_SEEDS = 1000;
const STEP_GOAL_MS = 10;
const SHRINKING_GOAL = { operations: 12, faults: 6, cpuMs: 60_000, enoughMs: 0 };

async function measureCost(server: string): Promise<Measurement> {
  const options = { runtime: 'sim' };
  const search = planSearch(await loadSubject(join(SOURCES, server, 'target.ts'), options), options);
  const evaluator = poolEvaluator(search.testbed.modules, { jobs: 1 });
  const total = { ms: 0, steps: 0, operations: 0 };
  try {
    const now = startCpuClock();
    for (let seed = 1; seed <= SEEDS.all; seed++) {
      const scenario = search.createScenario(String(seed));
      if (scenario.steps === undefined) continue;
      const begunMs = now();
      const { operations, recorded } = await evaluator.evaluate(scenario, { recorded: true });
      if (seed <= SEEDS.warmUp) continue;
      total.ms += now() - begunMs;
      total.steps += groupSteps(recorded.faults.map(({ id }) => scenario.faults[id])).length;
      total.operations += operations;
    }
  } finally {
    await evaluator.close();
  }
  const { ms, steps, operations } = total;
  return {
    name: server,
    operations: steps,
    ms,
    goalMs: STEP_GOAL_MS * steps,
    values: { requests: operations },
  };
}

const cost: Benchmark = {
  name: 'steps-cost',
  async *run() {
    for (const server of SERVERS) yield await measureCost(server);
  },
};

const shrinking: Benchmark = {
  name: 'steps-shrinking',
  async *run() {
    const measured: Measurement[] = [];
    for (const bug of await readBugs()) {
      const { verdict, seed } = readYardstick('search').find(({ name }) => name === bug.name).search;
      if (verdict !== 'found') continue;
      using store = mkdtempDisposableSync(join(tmpdir(), 'steps-'));
      const { target } = copyServers(bug, join(store.path, 'servers'));
      const flags = [
        '--runtime',
        'sim',
        '--seeds',
        `${seed}..${Number(seed) + FURTHER_SEEDS}`,
        '--jobs',
        '1',
        '--no-shrink',
        '--json',
      ];
      await splitbrain(['explore', target, ...flags, '--out', store.path], new AbortController().signal);
      const measurement = await measureShrinking(join(store.path, 'latest'), SHRINKING_GOAL);
      measured.push({ ...measurement, name: measurement.name.replace(/^[^,]*/, bug.name) });
      yield measured.at(-1);
    }
    yield sumUpShrinking(measured, SHRINKING_GOAL);
  },
};

export const steps = [cost, shrinking];
