/**
 * The runtime `vm` on real servers: how soon a guest is ready (`vm-start`), whether one seed repeats under load
 * (`vm-repeats`), and how many changes of leader a default search sees beside containers (`vm-leaders`).
 * SPLITBRAIN_TARGETS selects some of the servers, such as `go-store,etcd`.
 */
import { hash } from 'node:crypto';
import { mkdtempDisposableSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { GuestDeployment } from '../../../../harness/external/vm/deployment.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { readRecording } from '../../../support/vm.ts';
import { PROJECT, splitbrain } from '../../mutants/command.ts';
import { prepareTarget } from '../../mutants/yardstick/real/subjects.ts';
import { type Benchmark, type Measurement, medianOf } from '../benchmark.ts';

const SERVERS = {
  'go-store': { locate: (out: string) => prepareTarget('hashicorp-raft', out), ratioGoal: 10 },
  etcd: { locate: () => join(import.meta.dirname, 'etcd.ts'), ratioGoal: 5 },
  // Its start takes most of a default search.
  zookeeper: { locate: () => join(PROJECT, 'targets/external/zookeeper.ts'), ratioGoal: undefined },
};
const START = { runs: 5, goalMs: 4000 };
const REPEATS = Number(process.env.SPLITBRAIN_RUNS ?? 20);
const MINUTE_MS = 60_000;
/** Taken before the simulator replaces it. */
const readRealMs = performance.now.bind(performance);

const never = new AbortController().signal;
const listServers = () =>
  Object.entries(SERVERS).filter(
    ([name]) => process.env.SPLITBRAIN_TARGETS?.split(',').includes(name) ?? true,
  );
const createScratch = () => mkdtempDisposableSync(join(tmpdir(), 'bench-vm-'));

async function run(...args: string[]) {
  const { stdout, tookMs } = await splitbrain([...args, '--json'], never);
  return { ...JSON.parse(stdout), tookMs };
}

async function prepare(target: string) {
  const { runtime } = await loadSubject(target, { runtime: 'vm' });
  await runtime.identify();
  return runtime;
}

/** The time from the start of a cluster until its first program is started. */
const start: Benchmark = {
  name: 'vm-start',
  async run() {
    const runtime = await prepare(SERVERS.etcd.locate());
    const times: number[] = [];
    const { restart } = GuestDeployment.prototype;
    while (times.length < START.runs) {
      const plan = { runId: '', nodes: ['n1', 'n2', 'n3'], options: {}, seed: '1', directory: '' };
      const cluster = runtime.create({ ...plan, progress: () => undefined });
      const begunMs = readRealMs();
      let readyMs = 0;
      GuestDeployment.prototype.restart = () => {
        readyMs ||= readRealMs();
        return Promise.reject(new Error('measured'));
      };
      await cluster.start().catch(() => cluster.stop());
      times.push(readyMs - begunMs);
    }
    GuestDeployment.prototype.restart = restart;
    return [{ name: 'a guest for three nodes', operations: 1, ms: medianOf(times), goalMs: START.goalMs }];
  },
};

const repeats: Benchmark = {
  name: 'vm-repeats',
  async *run() {
    for (const [name, { locate }] of listServers()) {
      using scratch = createScratch();
      const target = locate(scratch.path);
      await prepare(target);
      const flags = [
        '--runtime',
        'vm',
        '--time-limit',
        '5s',
        '--interval',
        '2s',
        '--rate',
        '20',
        '--out',
        scratch.path,
      ];
      const seeds = ['2', ...Array.from({ length: REPEATS }, () => '1')];
      const runs = [];
      const work = async (): Promise<void> => {
        for (let seed; (seed = seeds.shift()) !== undefined;) {
          const { directory, tookMs } = await run('test', target, ...flags, '--seed', seed);
          runs.push({
            seed,
            tookMs,
            digest: hash('sha256', JSON.stringify(readRecording(directory))).slice(0, 12),
          });
        }
      };
      await Promise.all(Array.from({ length: availableParallelism() }, work));
      const digests = new Set(runs.filter(({ seed }) => seed === '1').map(({ digest }) => digest));
      const isExact = digests.size === 1 && !digests.has(runs.find(({ seed }) => seed === '2').digest);
      yield {
        name,
        operations: 1,
        ms: medianOf(runs.map(({ tookMs }) => tookMs)),
        outcome: `${REPEATS} runs gave ${[...digests].join(' ')}`,
        values: { runs: REPEATS, different: digests.size },
        ...(!isExact && { wrong: 'one seed must give one run, and another seed another' }),
      };
    }
  },
};

async function search(name: string, target: string, runtime: string, out: string): Promise<Measurement> {
  const { leaderChanges, tookMs, valid } = await run('explore', target, '--runtime', runtime, '--out', out);
  return {
    name: `${name}: ${runtime}`,
    operations: leaderChanges,
    ms: tookMs,
    outcome: `${((leaderChanges * MINUTE_MS) / tookMs).toFixed(1)} a minute`,
    ...(valid !== true && { wrong: `the verdict of a correct server is ${valid}` }),
  };
}

const leaders: Benchmark = {
  name: 'vm-leaders',
  async *run() {
    for (const [name, { locate, ratioGoal }] of listServers().filter(([, { ratioGoal }]) => ratioGoal)) {
      using scratch = createScratch();
      const target = locate(scratch.path);
      await prepare(target);
      const inContainers = await search(name, target, 'docker', scratch.path);
      yield inContainers;
      const inGuest = await search(name, target, 'vm', scratch.path);
      yield {
        ...inGuest,
        goalMs: (inGuest.operations * inContainers.ms) / inContainers.operations / ratioGoal,
      };
    }
  },
};

export const guest = [start, repeats, leaders];
