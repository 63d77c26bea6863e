/**
 * The batch engines in containers, with four workers and 256 MiB a node. `batch` selects all parts, `batch-sort` both
 * engines, and `batch-sort-dataflow` one. `batch-large-key` has one key with 500 MB, or with SPLITBRAIN_KEY_MB.
 *
 * A time runs from the submission to the job's end, without upload and download. For a comparison, a cluster first
 * runs its job once to warm up, so that no time includes compilation. Every result is compared with the sequential one,
 * and a node that dies by itself makes the measurement wrong.
 */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Master } from '../../../targets/batch/command/master.ts';
import { parseHost, withOwnCluster } from '../../../harness/tasks/common/own-cluster.ts';
import { terminalObserver } from '../../../harness/tasks/common/terminal.ts';
import type { Cluster, NodeState } from '../../../harness/cluster/cluster.ts';
import { probeHealth } from '../../../harness/cluster/probe.ts';
import { messageOf } from '../../../harness/base/errors.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { execIn } from '../../../harness/platform/docker/exec.ts';
import { LABEL } from '../../../harness/platform/docker/labels.ts';
import { PID_PATH } from '../../../harness/platform/docker/layout.ts';
import { ownMark } from '../../../harness/platform/owner.ts';
import { equal, type JsonObject } from '../../../harness/base/json.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { loadTarget } from '../../../harness/run/load-target.ts';
import { effortWords } from '../../../targets/batch/report/job-words.ts';
import type { Job, JobChange, Stage } from '../../../checkers/computation/jobs.ts';
import { examples } from '../../../targets/lib/batch-jobs/index.ts';
import { targets } from '../../../targets/index.ts';
import { medianOf, type Benchmark, type Measurement } from './benchmark.ts';

const ENGINES = ['mapreduce', 'dataflow'];
const WORKERS = 4;
const MEMORY = '256MB';
const INPUT_BYTES = 100e6;
const KEY_MB = Number(process.env['SPLITBRAIN_KEY_MB'] ?? 500);
/** The lines of the large key have 100 bytes each, without the newline. */
const LINES_PER_MB = 10_000;
const PAGES = 50_000;
const ITERATIONS = 20;
const RUNS = 3;
const GOAL = { slowdown: 2.5, speedup: 3 };
const [KILLED, PAUSED] = ['n2', 'n3'];
const PROBE_MS = 500;
/** Ends a job that hangs, for example because its workers ran out of memory. */
const JOB_LIMIT_MS = 900_000;

/** A job with its input and its sequential result. */
interface Case {
  readonly name: string;
  readonly parameters: JsonObject;
  readonly lines: number;
  readonly bytes: number;
  input(): Iterable<Buffer>;
  isResult(lines: string[], counters: JsonObject): boolean;
}

interface Timed {
  readonly ms: number;
  readonly job: Job;
}

function caseOf(name: string, lines: readonly string[], parameters: JsonObject = {}): Case {
  const example = examples[name];
  const comparable = (result: readonly string[]): readonly string[] =>
    example.ordered ? result : result.toSorted();
  const sequential = example.sequential(lines, parameters);
  const expected = comparable(sequential.lines);
  const input = Buffer.from(`${lines.join('\n')}\n`);
  return {
    name,
    parameters,
    lines: lines.length,
    bytes: input.length,
    input: () => [input],
    isResult: (result, counters) =>
      equal(comparable(result), expected) && equal(counters, sequential.counters),
  };
}

function generated(name: string, lines: number): string[] {
  return [...examples[name].generate(createRandom(`bench/${name}`), lines)];
}

/** A case with at least `INPUT_BYTES`. The generators count lines, whose length can depend on their number. */
function largeCase(name: string): Case {
  for (let count = 10_000; ;) {
    const lines = generated(name, count);
    const bytes = lines.reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0);
    if (bytes >= INPUT_BYTES) return caseOf(name, lines);
    count = Math.ceil((1.005 * count * INPUT_BYTES) / bytes);
  }
}

/** All lines have the same key. They are made as they are needed, a megabyte at a time. */
function largeKeyCase(): Case {
  const linesOf = (megabyte: number): string[] =>
    Array.from({ length: LINES_PER_MB }, (_, at) => `key ${megabyte} ${at} `.padEnd(100, 'text '));
  const megabytes = () => new Array(KEY_MB).keys();
  const { lines: expected } = examples['fingerprint'].sequential(megabytes().flatMap(linesOf), {});
  return {
    name: 'fingerprint',
    parameters: {},
    lines: KEY_MB * LINES_PER_MB,
    bytes: KEY_MB * 1e6,
    input: () => megabytes().map((megabyte) => Buffer.from(`${linesOf(megabyte).join('\n')}\n`)),
    isResult: (lines) => equal(lines, expected),
  };
}

/** The largest resident memory that a node of this process's cluster has had. */
async function peakMiB(): Promise<number> {
  const engine = findEngine();
  const filters = { label: [`${LABEL.owner}=${ownMark()}`, LABEL.node] };
  const containers = await engine.ask('list containers', (docker) => docker.listContainers({ filters }));
  const peaks = containers.map(async ({ Id }) => {
    const { output } = await execIn(engine, Id, ['sh', '-c', `cat /proc/$(cat ${PID_PATH})/status`]);
    return Number(/VmHWM:\s*(\d+) kB/.exec(output)?.[1]) / 1024;
  });
  return Math.max(...(await Promise.all(peaks)));
}

async function once(cluster: Cluster, subject: Case): Promise<Omit<Measurement, 'name'>> {
  const { ms, job } = await timed(cluster, subject);
  await check(cluster, subject, job);
  return { operations: subject.lines, ms, peakMiB: await peakMiB(), outcome: effortWords(job) };
}

function masterOf(cluster: Cluster): Master {
  return new Master(cluster.endpoint('n1'), AbortSignal.timeout(JOB_LIMIT_MS));
}

async function timed(
  cluster: Cluster,
  { name, parameters }: Case,
  onChange?: (change: JobChange) => void,
): Promise<Timed> {
  const id = randomUUID();
  const start = performance.now();
  const job = await masterOf(cluster).run(
    { id, name, parameters, input: '/input', output: `/${id}` },
    onChange,
  );
  if (job.state === 'failed') throw new Error(job.error);
  return { ms: performance.now() - start, job };
}

/** Throws unless exactly these nodes are not running, and the job's result is the sequential one. */
async function check(
  cluster: Cluster,
  subject: Case,
  job: Job,
  struck: Partial<Record<string, NodeState>> = {},
): Promise<void> {
  for (const node of cluster.nodes) {
    const state = await cluster.state(node);
    if (state !== (struck[node] ?? 'running')) throw new Error(`${node} is ${state} after the job`);
  }
  const master = masterOf(cluster);
  const lines = (await text(master.result(`/${job.id}`))).split('\n').slice(0, -1);
  if (!subject.isResult(lines, job.counters)) throw new Error('the result differs from the sequential one');
  await master.files.remove(`/${job.id}`);
}

async function undisturbed(cluster: Cluster, subject: Case): Promise<Omit<Measurement, 'name'>> {
  const runs: Timed[] = [];
  while (runs.length <= RUNS) {
    const run = await timed(cluster, subject);
    await check(cluster, subject, run.job);
    runs.push(run);
  }
  const [firstMs, ...warm] = runs.map(({ ms }) => ms);
  return {
    operations: subject.lines,
    ms: medianOf(warm),
    firstMs,
    outcome: `last run ${effortWords(runs[RUNS].job)}`,
  };
}

/** Kills one worker and pauses another when half of the first stage's tasks are committed. Neither comes back. */
async function disturbed(cluster: Cluster, subject: Case, calmMs: number): Promise<Measurement> {
  const halfWay = Promise.withResolvers<{ job: Job; first: Stage }>();
  const running = timed(cluster, subject, ({ job }) => {
    const first = job.stages.values().next().value;
    if (first?.plan !== undefined && 2 * first.winners.size >= first.plan.tasks)
      halfWay.resolve({ job, first });
  }).finally(() => halfWay.reject(new Error('the job ended before half of its first stage was committed')));
  const striking = halfWay.promise.then(async ({ job, first }) => {
    await Promise.all([cluster.kill(KILLED), cluster.pause(PAUSED)]);
    if (job.state !== 'running') throw new Error('the job ended before the faults struck');
    const moment = `${first.winners.size} of ${first.plan?.tasks} tasks`;
    for (const node of [KILLED, PAUSED])
      if (await probeHealth(cluster, node, PROBE_MS)) throw new Error(`${node} still answers`);
    return moment;
  });
  const [{ ms, job }, moment] = await Promise.all([running, striking]);
  await check(cluster, subject, job, { [KILLED]: 'down', [PAUSED]: 'paused' });
  return {
    name: 'the same with one worker killed and one paused',
    operations: subject.lines,
    ms,
    goalMs: GOAL.slowdown * calmMs,
    outcome: `${(ms / calmMs).toFixed(2)} times as long, struck after ${moment}; ${effortWords(job)}`,
    values: { slowdown: ms / calmMs },
  };
}

/** Measures the case on a new cluster: undisturbed, and then with `more`. After a failure, the nodes' logs are kept. */
async function measureOn(
  engine: string,
  subject: Case,
  more?: typeof disturbed,
  first = undisturbed,
): Promise<Measurement[]> {
  const name = `${subject.name} of ${(subject.bytes / 1e6).toFixed(1)} MB on ${engine}`;
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-bench-'));
  const target = await loadTarget(targets[engine]);
  const own = { ...parseHost({ runtime: 'docker', memory: MEMORY }), target, nodes: WORKERS + 1, directory };
  const watch = { observer: terminalObserver(true), signal: new AbortController().signal };
  const measurements: Measurement[] = [];
  try {
    await withOwnCluster(own, watch, async (cluster) => {
      await masterOf(cluster).files.put('/input', subject.input());
      const calm = await first(cluster, subject);
      measurements.push({ name, ...calm });
      if (more !== undefined) measurements.push(await more(cluster, subject, calm.ms));
    });
    rmSync(directory, { recursive: true });
  } catch (error) {
    measurements.push({
      name,
      operations: subject.lines,
      ms: NaN,
      wrong: `${messageOf(error)}; logs in ${directory}`,
    });
  }
  return measurements;
}

async function* pageRank(): AsyncGenerator<Measurement> {
  const subject = caseOf('page-rank', generated('page-rank', PAGES), { iterations: ITERATIONS });
  const [slow] = await measureOn('mapreduce', subject);
  yield slow;
  const [fast] = await measureOn('dataflow', subject);
  const speedup = slow.ms / fast.ms;
  const outcome = `${speedup.toFixed(2)} times as fast; ${fast.outcome}`;
  yield Number.isNaN(speedup)
    ? fast
    : { ...fast, goalMs: slow.ms / GOAL.speedup, outcome, values: { speedup } };
}

export const batch: readonly Benchmark[] = [
  ...ENGINES.map((engine) => ({
    name: `batch-word-count-${engine}`,
    run: () => measureOn(engine, largeCase('word-count'), disturbed),
  })),
  ...ENGINES.map((engine) => ({
    name: `batch-sort-${engine}`,
    run: () => measureOn(engine, largeCase('sort')),
  })),
  ...ENGINES.map((engine) => ({
    name: `batch-large-key-${engine}`,
    run: () => measureOn(engine, largeKeyCase(), undefined, once),
  })),
  { name: 'batch-page-rank', run: pageRank },
];
