/**
 * Checks the files that `splitbrain check` has found, in the calling thread or in others (place.ts).
 * Outcomes are reported in the order of the jobs, each as early as that order allows.
 */
import { existsSync } from 'node:fs';
import type { Progress } from '../../../checkers/index.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { OUT_OF_MEMORY, tellsOfMemory } from '../../base/threads/memory.ts';
import { STANDARD_INPUT } from '../../history/formats/input.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { startThread, startThreadApart, type Thread } from '../../base/threads/thread.ts';
import { formatDuration, timerMs } from '../../base/time.ts';
import { printable } from '../../base/words.ts';
import type { Rechecked } from '../common/recheck.ts';
import type { CheckJob } from './files.ts';
import { placeFor } from './placement.ts';
import type { CheckOptions, ReadFile } from './property.ts';
import { checkFile, endedCheck, type Checked } from './properties.ts';
import type { CheckMessage, CheckOrder } from './worker.ts';

/** The result of a job. `error`: the user must fix something before the job can run. */
export type CheckOutcome =
  | { readonly kind: 'history'; readonly checked: Checked }
  | { readonly kind: 'run'; readonly rechecked: Rechecked; readonly text: string }
  /** The verdict is unknown, and perhaps even the format and the question. */
  | { readonly kind: 'ended'; readonly path: string; readonly summary: string }
  | { readonly kind: 'error'; readonly path: string; readonly error: UsageError };

export interface JobOptions {
  readonly options: CheckOptions;
  readonly progress: CheckProgress;
  /** Called with each outcome, in order. */
  readonly onOutcome: (outcome: CheckOutcome) => void;
}

/** Does all jobs. Rejects only for a failure of the harness. */
export async function runJobs(jobs: readonly CheckJob[], how: JobOptions): Promise<void> {
  const { options, progress, onOutcome } = how;
  const outcomes = new Map<number, CheckOutcome>();
  let next = 0;
  let due = 0;
  const work = async (thread?: CheckThread): Promise<void> => {
    while (next < jobs.length) {
      const position = next++;
      const job = jobs[position];
      outcomes.set(position, await settle(job, how, thread));
      for (let outcome = outcomes.get(due); outcome !== undefined; outcome = outcomes.get(++due)) {
        outcomes.delete(due);
        onOutcome(outcome);
      }
      progress.finish(job.path);
    }
  };
  const { count, isApart } = placeFor(jobs, options, progress.isShown);
  // Files that are checked in parallel leave no cores for their keys.
  const each = count > 1 ? { ...options, threads: 1 } : options;
  const threads = Array.from({ length: count }, () => new CheckThread(each, progress, isApart));
  try {
    await (threads.length === 0 ? work() : Promise.all(threads.map(work)));
  } finally {
    next = jobs.length;
    await Promise.all(threads.map((thread) => thread.end()));
  }
}

async function settle(
  { path, kind }: CheckJob,
  { options, progress }: JobOptions,
  thread: CheckThread | undefined,
): Promise<CheckOutcome> {
  progress.begin(path);
  try {
    if (kind === 'run') {
      const { recheck, renderRechecked } = await import('../common/recheck.ts');
      const rechecked = await (thread?.recheck(path) ?? recheck(path, options.timeoutMs));
      return { kind, rechecked, text: renderRechecked(rechecked) };
    }
    const checked = await (thread?.check(path) ??
      checkFile(path, options, { onProgress: progress.reporter(path) }));
    return { kind, checked };
  } catch (error) {
    if (tellsOfMemory(error))
      return { kind: 'ended', path, summary: `Undecided: the check ended early: ${OUT_OF_MEMORY}.` };
    if (!(error instanceof UsageError)) throw error;
    return { kind: 'error', path, error: naming(path, error) };
  }
}

/** Adds the file's path to an error. The model that threw the error does not know the path. */
function naming(path: string, error: UsageError): UsageError {
  if (path === STANDARD_INPUT || error.message.includes(path)) return error;
  return new UsageError(`${path}: ${error.message}`, { cause: error });
}

/** Extra time for a check to stop by itself and return its findings: a share of the time limit, and a minimum. */
const GRACE = 0.05;
const GRACE_MS_MIN = 25;
/** The path that a shell gives for `<(zcat history.gz)`. */
const DESCRIPTOR = /^\/(?:dev|proc\/self)\/fd\/(\d+)$/;

/**
 * A thread that checks one file at a time. It starts with the first file, and restarts after a file has killed it. A
 * check that overruns the time limit is ended together with its thread.
 */
export class CheckThread {
  readonly #options: CheckOptions;
  readonly #progress: CheckProgress;
  readonly #isApart: boolean;
  #thread: Pick<Thread<CheckOrder>, 'post' | 'end'> | undefined;
  #path = '';
  #answer = Promise.withResolvers<Checked | Rechecked>();
  /** Ends the current check when its time is up. */
  #limit: NodeJS.Timeout | undefined;

  constructor(options: CheckOptions, progress: CheckProgress, isApart = false) {
    this.#isApart = isApart;
    this.#options = options;
    this.#progress = progress;
  }

  /** Checks this file. Rejects with a UsageError as `checkFile` does, or if the thread did not survive the file. */
  check(path: string): Promise<Checked> {
    return this.#ask({ path, kind: 'history' }) as Promise<Checked>;
  }

  recheck(path: string): Promise<Rechecked> {
    return this.#ask({ path, kind: 'run' }) as Promise<Rechecked>;
  }

  /** Ends the thread, whatever it is doing. The current check gets no answer. */
  async end(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    clearTimeout(this.#limit);
    await thread?.end();
  }

  async #ask(order: CheckOrder): Promise<Checked | Rechecked> {
    const { path } = order;
    // A thread gets its inputs when it starts.
    if (path === STANDARD_INPUT || DESCRIPTOR.test(path)) await this.end();
    this.#path = path;
    this.#limit = undefined;
    this.#answer = Promise.withResolvers();
    this.#thread ??= this.#start();
    this.#thread.post(order);
    try {
      return await this.#answer.promise;
    } catch (error) {
      // The next file needs the memory.
      if (tellsOfMemory(error)) await this.end();
      throw error;
    } finally {
      clearTimeout(this.#limit);
    }
  }

  #start(): Pick<Thread<CheckOrder>, 'post' | 'end'> {
    const module = moduleBeside(import.meta.url, './worker');
    const options = {
      data: this.#options,
      stdin: this.#path === STANDARD_INPUT,
      onMessage: (message: CheckMessage) => this.#take(message),
      onEnded: (why: string) => {
        this.#thread = undefined;
        const message = `${this.#path}: its check ended early: ${why}; check it by itself`;
        this.#answer.reject(new UsageError(message, { cause: why }));
      },
    };
    if (!this.#isApart) return startThread(module, options);
    const descriptor = existsSync(this.#path) ? DESCRIPTOR.exec(this.#path)?.[1] : undefined;
    return startThreadApart(module, options, Number(descriptor ?? 0));
  }

  #take(message: CheckMessage): void {
    const { resolve, reject } = this.#answer;
    if (message.kind === 'progress') this.#progress.reporter(this.#path)(message.progress);
    else if (message.kind === 'read') this.#endInTime(message.file);
    else if (message.kind === 'checked') resolve(message.checked);
    else if (message.kind === 'refused') reject(new UsageError(message.message));
    else reject(new HarnessError(`${this.#path}: ${message.message}`));
  }

  #endInTime(file: ReadFile): void {
    const { timeoutMs } = this.#options;
    const graceMs = Math.max(GRACE_MS_MIN, GRACE * timeoutMs);
    // A file that is read again gets no more time.
    this.#limit ??= setTimeout(
      () => {
        void this.end();
        this.#answer.resolve(endedCheck(this.#path, file, this.#options));
      },
      timerMs(timeoutMs + graceMs),
    );
  }
}

const SHOWN_AFTER_MS = 2000;
const SHOWN_EVERY_MS = 250;
const CLEAR_LINE = '\r\u001b[K';

export interface ProgressTerminal {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

/** One line on the terminal while jobs take long. It is cleared before anything else is printed. */
export class CheckProgress {
  readonly #terminal: ProgressTerminal;
  readonly #total: number;
  readonly #timeoutMs: number;
  readonly #begun = performance.now();
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #running = new Map<string, Progress | undefined>();
  #finished = 0;
  #shownAt = 0;

  constructor(total: number, timeoutMs: number, terminal: ProgressTerminal = process.stderr) {
    this.#total = total;
    this.#timeoutMs = timeoutMs;
    this.#terminal = terminal;
    if (terminal.isTTY === true) this.#timer = setInterval(() => this.#show(), SHOWN_EVERY_MS);
  }

  get isShown(): boolean {
    return this.#timer !== undefined;
  }

  begin(path: string): void {
    this.#running.set(path, undefined);
  }

  reporter(path: string): (progress: Progress) => void {
    return (progress) => void this.#running.set(path, progress);
  }

  finish(path: string): void {
    this.#running.delete(path);
    this.#finished += 1;
    // Checks in this thread may keep the timer from running.
    if (this.isShown && performance.now() - this.#shownAt > SHOWN_EVERY_MS) this.#show();
  }

  /** Removes the line until it is shown again. */
  clear(): void {
    if (this.#shownAt > 0) this.#terminal.write(CLEAR_LINE);
    this.#shownAt = 0;
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }

  #show(): void {
    const now = performance.now();
    if (now - this.#begun < SHOWN_AFTER_MS) return;
    this.#shownAt = now;
    const line = printable(this.line(now - this.#begun));
    this.#terminal.write(CLEAR_LINE + line.slice(0, (this.#terminal.columns ?? 80) - 1));
  }

  line(elapsedMs: number): string {
    const [path, keys] = this.#running.entries().next().value ?? ['', undefined];
    const time = formatDuration(elapsedMs);
    const looking = `${path}: ${keysInWords(keys)}`;
    if (this.#total === 1) return `${looking}, ${time} of at most ${formatDuration(this.#timeoutMs)}`;
    return `${this.#finished} of ${this.#total} files, ${time}; ${looking}`;
  }
}

function keysInWords(progress: Progress | undefined): string {
  if (progress === undefined) return 'searching';
  const { decided, parts, invalid } = progress;
  return `${decided} of ${parts} keys decided${invalid === 0 ? '' : `, ${invalid} not linearizable`}`;
}
