/**
 * Checks the files that `splitbrain check` has found, in the calling thread or in others (placement.ts).
 * Outcomes are reported in the order of the jobs, each as early as that order allows.
 */
import { existsSync } from 'node:fs';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { STANDARD_INPUT } from '../../history/formats/input.ts';
import { TIME_UP } from '../../history/time-up.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { startThread, startThreadApart, type Channel } from '../../base/threads/thread.ts';
import { timerMs } from '../../base/time.ts';
import { findJobs, type CheckJob, type FoundJobs } from './files.ts';
import { choosePlacement } from './placement.ts';
import type { CheckOptions, ReadFile, TimedJudgement } from './property.ts';
import { type Checked, describeRequest } from './check-file.ts';
import { getPropertyName } from './properties.ts';
import type { CheckMessage } from './worker.ts';
import { Pool, PoolWorker } from '../../base/threads/pool.ts';
import { errorToOutcome, runJob, type CheckOutcome } from './job.ts';
import type { CheckProgress } from './progress.ts';
import { requireModel } from './reading/source.ts';
import { loadChecker } from './workloads.ts';

/** Throws a UsageError for an unknown model, or for a directory or pattern without any history. */
export async function planJobs(paths: readonly string[], options: CheckOptions): Promise<FoundJobs> {
  const { model, rename, ignore, fields } = options;
  if (model !== undefined) await requireModel(model);
  if (getPropertyName(options) === 'own') await loadChecker(options.checker ?? '');
  const isDefaultProperty = (getPropertyName(options) ?? 'linearizable') === 'linearizable';
  const changesReading = [model, rename, ignore, fields].some((option) => option !== undefined);
  // Unless the user asks for something else, a run is checked by its own checkers.
  const found = await findJobs(paths, isDefaultProperty && !changesReading, fields);
  if (options.report !== undefined)
    (await import('./page/page.ts')).assertReportable(options.report, found.jobs);
  return found;
}

export interface JobOptions {
  readonly options: CheckOptions;
  readonly progress: CheckProgress;
  readonly onOutcome: (outcome: CheckOutcome) => void;
}

/** Rejects only for a failure of the harness. */
export async function runJobs(
  jobs: readonly CheckJob[],
  { options, progress, onOutcome }: JobOptions,
): Promise<void> {
  const unreported = new Map<number, CheckOutcome>();
  let nextToReport = 0;
  const reportInOrder = (): void => {
    for (;;) {
      const outcome = unreported.get(nextToReport);
      if (outcome === undefined) return;
      unreported.delete(nextToReport);
      onOutcome(outcome);
      nextToReport++;
    }
  };
  const check = async (position: number, thread?: CheckThread): Promise<void> => {
    const job = jobs[position];
    progress.begin(job.path);
    const listener = { onProgress: progress.reporter(job.path) };
    unreported.set(position, await (thread?.run(job) ?? runJob(job, options, listener)));
    reportInOrder();
    progress.finish(job.path);
  };
  const { count: threadCount, needsOwnProcess } = choosePlacement(jobs, options, progress.isShown);
  if (threadCount === 0) {
    for (const position of jobs.keys()) await check(position);
    return;
  }
  // If files are checked in parallel, no cores are left to check the keys of one file in parallel.
  const threadOptions = threadCount > 1 ? { ...options, threads: 1 } : options;
  const pool = new Pool(threadCount, () => new CheckThread(threadOptions, progress, needsOwnProcess));
  const checks = jobs.map((_, position) => pool.use((thread) => check(position, thread)));
  await Promise.all(checks).finally(() => pool.close());
}

/** Extra time for a check to stop by itself and return its findings: a share of the time limit, and a minimum. */
const GRACE_SHARE = 0.05;
const GRACE_MS_MIN = 25;
/** The path that a shell gives for `<(zcat history.gz)`. */
const DESCRIPTOR_PATH = /^\/(?:dev|proc\/self)\/fd\/(\d+)$/;

/** A thread that checks one file at a time. A check that overruns the time limit is ended together with its thread. */
export class CheckThread extends PoolWorker<CheckJob, CheckOutcome> {
  readonly #options: CheckOptions;
  readonly #progress: CheckProgress;
  readonly #needsOwnProcess: boolean;
  #path = '';

  constructor(options: CheckOptions, progress: CheckProgress, needsOwnProcess = false) {
    super();
    this.#needsOwnProcess = needsOwnProcess;
    this.#options = options;
    this.#progress = progress;
  }

  override async run(job: CheckJob): Promise<CheckOutcome> {
    this.#path = job.path;
    // A thread can inherit standard input or a file descriptor only when it starts, so these need a new thread.
    if (job.path === STANDARD_INPUT || DESCRIPTOR_PATH.test(job.path)) await this.stop();
    const outcome = await super.run(job);
    // A thread that ran out of memory is replaced, to free that memory for the next file.
    if (outcome.kind === 'ended') await this.stop();
    return outcome;
  }

  protected start({ path }: CheckJob): Channel<CheckJob> {
    const module = moduleBeside(import.meta.url, './worker');
    const options = {
      data: this.#options,
      stdin: path === STANDARD_INPUT,
      onMessage: (message: CheckMessage) => this.#receive(message),
      onEnded: (why: string) => {
        const message = `${this.#path}: its check ended early: ${why}; try checking this file alone`;
        this.abandon(errorToOutcome(this.#path, new UsageError(message, { cause: why })));
      },
    };
    if (!this.#needsOwnProcess) return startThread(module, options);
    const descriptor = existsSync(path) ? DESCRIPTOR_PATH.exec(path)?.[1] : undefined;
    return startThreadApart(module, options, Number(descriptor ?? 0));
  }

  #receive(message: CheckMessage): void {
    if (message.kind === 'progress') this.#progress.reporter(this.#path)(message.progress);
    else if (message.kind === 'read') this.#startTimeLimit(message.file);
    else if (message.kind === 'checked') clearTimeout(this.timer);
    else if (message.kind === 'failed')
      this.pending?.reject(new HarnessError(`${this.#path}: ${message.message}`));
    else this.pending?.resolve(message);
  }

  #startTimeLimit(file: ReadFile): void {
    const { timeoutMs } = this.#options;
    const graceMs = Math.max(GRACE_MS_MIN, GRACE_SHARE * timeoutMs);
    // A file may be read several times (reading/rereading.ts), and all reads share one time limit.
    this.timer ??= setTimeout(
      () => this.abandon({ kind: 'history', checked: createTimeoutResult(this.#path, file, this.#options) }),
      timerMs(timeoutMs + graceMs),
    );
  }
}

function createTimeoutResult(path: string, file: ReadFile, options: CheckOptions): Checked & TimedJudgement {
  const summary = `The check was stopped because ${TIME_UP}.`;
  const requested = describeRequest(getPropertyName(options) ?? 'linearizable', options);
  return { path, ...file, ...requested, valid: 'unknown', result: null, summary, tookMs: options.timeoutMs };
}
