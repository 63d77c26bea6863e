/** `splitbrain job run`: uploads the input, follows the job, and writes its result and its page. Files are streamed. */
import { randomUUID } from 'node:crypto';
import { createReadStream, createWriteStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { jobPage } from '../report/jobs-section.ts';
import { printable } from '../../../harness/base/words.ts';
import { newsOf, progressLine } from '../report/job-words.ts';
import type { Job } from '../../../checkers/computation/jobs.ts';
import { cut } from '../../../reports/words.ts';
import type { Cluster } from '../../../harness/cluster/cluster.ts';
import { EXIT, HarnessError, messageOf, UsageError } from '../../../harness/base/errors.ts';
import { fromHere } from '../../../harness/base/shell.ts';
import { writeRunFile } from '../../../harness/base/files/run-file.ts';
import { sleep } from '../../../harness/base/time.ts';
import { interruptibly, type Watch } from '../../../harness/tasks/common/cluster-steps.ts';
import { untilAborted, withOwnCluster } from '../../../harness/tasks/common/own-cluster.ts';
import { asText, terminalObserver } from '../../../harness/tasks/common/terminal.ts';
import { readInput } from './input.ts';
import { Master } from './master.ts';
import { planJob, type JobOptions, type JobPlan } from './plan.ts';

const PAGE_FILE = 'job.html';
const RESULT_FILE = 'result.part';
/** How long the command tries to cancel its job and to remove its files. */
const CLEAN_UP_MS = 15_000;
const SUPERVISE_MS = 2000;
const RESTARTS_MAX = 5;

export async function runJob(name: string, inputs: readonly string[], options: JobOptions): Promise<number> {
  const plan = await planJob(name, inputs, options);
  const { cluster } = plan;
  const observer = terminalObserver(false);
  const run = async (signal: AbortSignal): Promise<Job | undefined> => {
    const watch = { observer, signal };
    if (typeof cluster !== 'string')
      return withOwnCluster(cluster, watch, (started) => runSupervised(started, plan, watch));
    const master = await Promise.race([untilAborted(signal), Master.at(cluster, signal)]);
    return master === undefined ? undefined : runOn(master, plan, watch);
  };
  const stopping =
    typeof cluster === 'string'
      ? 'cancelling the job (press Ctrl-C again to exit without cancelling)'
      : undefined;
  const job = await interruptibly((line) => observer.phase(line), run, stopping);
  if (job === undefined || job.state === 'cancelled') return EXIT.unknown;
  if (job.state === 'succeeded') return EXIT.valid;
  process.stderr.write(
    `splitbrain: ${name} failed: ${printable(job.error ?? 'the master gave no reason')}\n`,
  );
  return EXIT.invalid;
}

/** The engines wait for dead nodes to come back. So this restarts crashed nodes, up to `RESTARTS_MAX` times. */
async function runSupervised(cluster: Cluster, plan: JobPlan, watch: Watch): Promise<Job | undefined> {
  const finished = new AbortController();
  const signal = AbortSignal.any([watch.signal, finished.signal]);
  const supervise = async (): Promise<void> => {
    let restarts = 0;
    while (!signal.aborted) {
      for (const node of cluster.nodes) {
        if ((await cluster.state(node)) !== 'down') continue;
        if (++restarts > RESTARTS_MAX)
          throw new HarnessError(
            `nodes crashed ${restarts} times, most recently ${node}; if they ran out of memory, raise --memory; ` +
              `their logs are in ${fromHere(plan.directory)}`,
          );
        watch.observer.phase(`node ${node} crashed; restarting it`);
        await cluster.restart(node);
      }
      await sleep(SUPERVISE_MS, signal);
    }
  };
  const stop = (): void => finished.abort();
  const running = runOn(new Master(cluster.endpoint('n1'), signal), plan, { ...watch, signal });
  const [job] = await Promise.all([running.finally(stop), supervise().finally(stop)]);
  return job;
}

/** Runs the job, or returns undefined if it is aborted first. Writes the page of any job that has begun. */
async function runOn(master: Master, plan: JobPlan, { observer, signal }: Watch): Promise<Job | undefined> {
  const id = `job-${randomUUID().slice(0, 8)}`;
  const input = `/${id}/input`;
  const output = `/${id}/output`;
  const print = (line: string): void => observer.phase(printable(line));
  const uploads = planUploads(plan.inputs, input);
  const withLocalPaths = (text: string): string =>
    text.replaceAll(new RegExp(`${input}/\\d+`, 'g'), (path) => uploads.get(path) ?? path);
  // The result is fetched whole before it is copied, so that Ctrl-C leaves no part of it in the user's file.
  const fetchedFile = join(plan.directory, RESULT_FILE);
  let latestJob: Job | undefined;
  const work = async (): Promise<Job> => {
    await upload(master, uploads, print);
    if (typeof plan.cluster === 'string') print(`submitting ${id}`);
    const job = await master.run({ ...plan.request, id, input, output }, (change) => {
      latestJob = change.job;
      if (latestJob.error !== undefined) latestJob.error = withLocalPaths(latestJob.error);
      const news = signal.aborted ? [] : newsOf(change);
      news.map(withLocalPaths).forEach(print);
      if (news.length > 0 && change.job.state === 'running')
        observer.watch((columns) => cut(printable(progressLine(change.job)), columns));
    });
    if (job.state === 'succeeded')
      await download(master.result(output), plan.output === undefined ? undefined : fetchedFile);
    return job;
  };
  try {
    const job = await Promise.race([untilAborted(signal), work()]);
    if (job?.state === 'succeeded' && plan.output !== undefined)
      await download(createReadStream(fetchedFile), plan.output);
    return job;
  } finally {
    rmSync(fetchedFile, { force: true });
    observer.end();
    if (latestJob !== undefined) {
      writeRunFile(plan.directory, PAGE_FILE, jobPage(latestJob, new Date().toISOString()));
      print(`stages, tasks and attempts: ${fromHere(join(plan.directory, PAGE_FILE))}`);
    }
    if (typeof plan.cluster === 'string')
      await cleanUp(master.withSignal(AbortSignal.timeout(CLEAN_UP_MS)), id, signal.aborted, print);
  }
}

/** Removes the job's files from a cluster that keeps running. A submission that arrives after that finds no input. */
async function cleanUp(
  master: Master,
  id: string,
  shouldCancel: boolean,
  print: (line: string) => void,
): Promise<void> {
  try {
    if (shouldCancel) print(`${id}: ${await master.cancel(id).catch(neverSubmitted)}`);
    await master.files.remove(`/${id}`);
  } catch {
    print(`the master does not respond, so ${id} and the folder /${id} stay in the cluster`);
  }
}

function neverSubmitted(error: unknown): string {
  if (error instanceof UsageError) return 'not submitted';
  throw error;
}

/** Maps paths in the cluster to the user's files. The names are numbers, which keep the order and cannot collide. */
function planUploads(files: readonly string[], folder: string): Map<string, string> {
  const digits = String(files.length).length;
  return new Map(files.map((file, index) => [`${folder}/${String(index + 1).padStart(digits, '0')}`, file]));
}

async function upload(
  master: Master,
  uploads: ReadonlyMap<string, string>,
  print: (line: string) => void,
): Promise<void> {
  for (const [path, file] of uploads) {
    print(`uploading ${file}`);
    try {
      await master.files.put(path, readInput(file));
    } catch (error) {
      if (error instanceof UsageError) throw error;
      throw new HarnessError(`cannot upload ${file}: ${messageOf(error)}`, { cause: error });
    }
  }
}

async function download(result: AsyncIterable<Uint8Array>, file: string | undefined): Promise<void> {
  try {
    if (file === undefined)
      await pipeline(process.stdout.isTTY ? asText(result) : result, process.stdout, { end: false });
    else await pipeline(result, createWriteStream(file));
  } catch (error) {
    // The reader has closed the pipe early, as `| head` does.
    if ((error as NodeJS.ErrnoException).code === 'EPIPE') return;
    throw new HarnessError(`the result in ${file ?? 'standard output'} is incomplete: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
