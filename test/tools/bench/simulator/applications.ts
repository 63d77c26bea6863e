/**
 * What simulated applications cost, on the bank with express and pg in test/libraries. CPU time is that of the harness,
 * the instances and the database together.
 */
import { join } from 'node:path';
import { tryReadFile } from '../../../../harness/base/attempt.ts';
import { listProcesses } from '../../../../harness/platform/process-table.ts';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { writeRun } from '../../../../harness/run/write-run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { LIBRARIES, LIBRARIES_MISSING } from '../../../support/libraries.ts';
import { planShortTest } from '../../determinism/transcript.ts';
import { type Benchmark, type Measurement, measure } from '../benchmark.ts';

const REQUESTS = 5000;
const RATIO_MAX = 2;
/** The unit of times in /proc. */
const TICK_MS = 10;

const planTransfers = (runtime: string, requests: number) =>
  planShortTest(join(LIBRARIES, 'express/transfers.ts'), {
    runtime,
    param: `requests=${requests}`,
    nemesis: 'none',
    timeLimit: '300s',
    rate: undefined,
  });

/** This process and its descendants. */
function listFamily(): number[] {
  const children = Map.groupBy(listProcesses(), ({ parent }) => parent);
  const descend = (pid: number): number[] => [
    pid,
    ...(children.get(pid) ?? []).flatMap((child) => descend(child.pid)),
  ];
  return descend(process.pid);
}

/** Includes the processes that have ended, if their parents have waited for them. */
function readFamilyCpuMs(): number {
  const stats = listFamily().map((pid) => tryReadFile(`/proc/${pid}/stat`));
  if (!stats.some((stat) => stat.includes('(postgres)'))) throw new Error('PostgreSQL would not be counted');
  const ticks = stats.flatMap((stat) =>
    stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15),
  );
  return ticks.reduce((sum, each) => sum + Number(each), 0) * TICK_MS;
}

/** Counts from when the nodes are ready to when the clients are done. Both runtimes write a run directory. */
async function measureRequests(name: string): Promise<Measurement> {
  const { createScenario, testbed, runtime } = await planTransfers(name, REQUESTS);
  const samples: number[] = [];
  const phase = (line: string): void => {
    if (/^(the nodes listen|healing all faults)/.test(line)) samples.push(readFamilyCpuMs());
  };
  const store = temporaryDirectory();
  const options = { store: store.path, runtime, reporters: [], observer: { phase, live: () => undefined } };
  try {
    const { directory } = await writeRun(createScenario('1'), testbed, options);
    const entries = tryReadFile(join(directory, 'history.jsonl'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const done = entries.filter(({ type, f }) => type === 'ok' && f === 'transfer').length;
    if (done < REQUESTS || samples.length !== 2)
      throw new Error(
        `${name}: ${done} of ${REQUESTS} transfers succeeded, with ${samples.length} of 2 samples`,
      );
    return {
      name: `CPU time, request of six statements: ${name}`,
      operations: REQUESTS,
      ms: samples[1] - samples[0],
    };
  } finally {
    store.remove();
  }
}

async function* measureSpeed(): AsyncGenerator<Measurement> {
  const real = await measureRequests('process');
  yield real;
  const simulated = await measureRequests('sim');
  const ratio = simulated.ms / real.ms;
  yield {
    ...simulated,
    goalMs: RATIO_MAX * real.ms,
    outcome: `${ratio.toFixed(2)} times`,
    values: { ratio },
  };
  const { createScenario, testbed } = await planTransfers('sim', 6);
  yield measure('wall time, run of six requests', 1, () => simulate(createScenario('1'), testbed));
}

export function skip(): Measurement[] {
  process.stdout.write(`  skipped: ${LIBRARIES_MISSING}\n`);
  return [];
}

export const applications: Benchmark = {
  name: 'applications-speed',
  run: LIBRARIES_MISSING ? skip : measureSpeed,
};
