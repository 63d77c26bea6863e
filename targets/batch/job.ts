/**
 * A job on the master. It asks the driver for the next action, runs the stages, and logs the result. At the end, one
 * atomic rename turns the files of the committed attempts into the output. After a crash, the same loop continues from
 * the journal.
 *
 * A cancellation has an effect only until the result of the last action is logged. After that the rename may be under
 * way, even from before a crash, so the job succeeds. A cancelled job therefore never has output.
 */
import { textBytes, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeFunctions, type NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import type { FileSystem } from '../dfs/file-system.ts';
import type { CommitChange, Commits } from './commits.ts';
import type { DataFile } from '../lib/batch-jobs/api.ts';
import {
  MIB,
  RESULTS_BYTES_MAX,
  type ActionResult,
  type DriverStep,
  type Failure,
  type JobSpec,
  type JobStatus,
  type Replay,
} from './protocol.ts';
import { Stages, type Slot } from './stages.ts';
import type { Work } from './workers.ts';

const RENAME_AGAIN_MS = 200;
/** A rename is atomic, so all its paths must fit into one message. */
const RENAME_BYTES_MAX = 15 * MIB;
/** The wait for map output doubles with each stage attempt up to this limit, so a slow link cannot fail them all. */
const FETCH_MS_MAX = 6000;
/** Lost workers cost a few attempts. A stage that needs this many shows that the links are slow. */
const SLOW_LINK_ATTEMPTS = 6;

export type JobChange = CommitChange | { readonly result: ActionResult };

export interface JobHost {
  readonly context: NodeContext;
  readonly functions: NodeFunctions;
  readonly files: FileSystem;
  readonly Commits: typeof Commits;
  readonly record: (change: JobChange) => void;
  readonly durable: () => Promise<void>;
  readonly announce: (event: string, fields: JsonObject) => void;
  /** Offers the free slots of all workers to all jobs. */
  readonly dispatch: () => void;
}

export class Job {
  readonly spec: JobSpec;
  readonly specBytes: number;
  /** Everything that the journal has about this job. */
  readonly changes: JobChange[] = [];
  /** The highest stage that has begun. It measures progress, because repeated tasks do not raise it. */
  stage = 0;
  readonly #host: JobHost;
  readonly #commits: Commits;
  readonly #stages: Stages;
  readonly #results: ActionResult[] = [];
  /** The wait that proved necessary on slow links. Later stages begin with it, because failed fetches are costly. */
  #slowFetchMs = 0;
  #isCancelled = false;

  constructor(spec: JobSpec, host: JobHost) {
    this.spec = spec;
    this.specBytes = textBytes(spec);
    this.#host = host;
    this.#commits = new host.Commits((change) => this.#record(change));
    const now = (): number => host.context.clock.monotonic();
    const { announce } = host;
    this.#stages = new Stages({ commits: this.#commits, backups: spec.backups, now, announce });
  }

  get attempts(): Record<string, NodeId> {
    return this.#stages.attempts;
  }

  recover(change: JobChange): void {
    this.changes.push(change);
    if ('result' in change) this.#results.push(change.result);
    else this.#commits.apply(change);
  }

  async run(): Promise<JobStatus> {
    for (;;) {
      // Workers and the rename must never act on a result that a crash can take back.
      await this.#host.durable();
      const step = await this.#drive();
      if ('failed' in step) return { state: 'failed', error: step.failed };
      if ('output' in step) return this.#commit(step.output);
      if (this.#isCancelled) return { state: 'cancelled' };
      const running = this.#stages.run(step.plan);
      this.#host.dispatch();
      const result = await running;
      if ('failed' in result) return this.#statusAfterFailure(result);
      this.#results.push(result);
      this.#record({ result });
      this.#host.context.failPoint('after-action');
    }
  }

  cancel(): void {
    sometimes(this.#results.length > 0, 'a job is cancelled after an action');
    this.#isCancelled = true;
    this.#stages.abort();
  }

  replay(action: number): Replay {
    return { job: this.spec, results: this.#results.slice(0, action) };
  }

  workFor(slot: Slot): Work | undefined {
    const started = this.#stages.start(slot);
    if (started === undefined) return undefined;
    const { id, sources } = started;
    this.stage = Math.max(this.stage, id.stage);
    const { serial, deadlineMs, spillBytes, fetchMs: firstMs } = this.spec;
    const doubledMs = Math.min(FETCH_MS_MAX, firstMs * 2 ** (id.stageAttempt - 1));
    const fetchMs = Math.max(firstMs, doubledMs, this.#slowFetchMs);
    if (id.stageAttempt >= SLOW_LINK_ATTEMPTS) this.#slowFetchMs = fetchMs;
    const address = { job: serial, action: this.#results.length, stage: id.stage, task: id.task };
    const limits = { deadlineMs, fetchMs, spillBytes };
    return {
      assignment: { ...address, attempt: slot.name, life: slot.life, ...limits, sources },
      report: (report) => this.#stages.report(id, report),
    };
  }

  workerChanged(worker: NodeId, life: string | undefined): void {
    this.#stages.workerChanged(worker, life);
  }

  /** A cancellation also ends the action with a failure. */
  #statusAfterFailure({ failed }: Failure): JobStatus {
    return this.#isCancelled ? { state: 'cancelled' } : { state: 'failed', error: failed };
  }

  #record(change: JobChange): void {
    this.changes.push(change);
    this.#host.record(change);
  }

  async #drive(): Promise<DriverStep | Failure> {
    const { name, deadlineMs } = this.spec;
    const value = this.replay(this.#results.length);
    if (JSON.stringify(value).length > RESULTS_BYTES_MAX)
      return {
        failed: `the driver of ${name} got more than ${RESULTS_BYTES_MAX / MIB} MiB: reduce the data first`,
      };
    const outcome = await this.#host.functions.run('drive', { value }, deadlineMs ?? Infinity);
    if (outcome.kind === 'returned') return outcome.value as DriverStep | Failure;
    return { failed: `the driver of ${name} ${outcome.error}` };
  }

  async #commit(files: readonly DataFile[]): Promise<JobStatus> {
    const { timers, failPoint } = this.#host.context;
    failPoint('before-rename');
    for (;;) {
      const status = await this.#rename(files).catch(() => undefined);
      failPoint('after-rename');
      if (status !== undefined && !rarely('repeat a rename')) return status;
      await pause(timers, RENAME_AGAIN_MS);
    }
  }

  /** Rejects if the outcome is unknown. */
  async #rename(files: readonly DataFile[]): Promise<JobStatus> {
    const { output } = this.spec;
    const moves = files.map(({ path }) => [path, output + path.slice(path.lastIndexOf('/'))] as const);
    const destinations = new Set(moves.map(([, to]) => to));
    always(destinations.size === moves.length, 'each file of an output has its own name');
    if (textBytes(moves) > RENAME_BYTES_MAX)
      return {
        state: 'failed',
        error:
          `the job's output has too many files (${files.length}) for a path of this length: ` +
          'choose a shorter output path',
      };
    try {
      await this.#host.files.rename(moves);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      sometimes(true, 'a rename is refused');
      // An earlier try may have succeeded, even before a restart. A rename is atomic, so one file shows that.
      if (!(await this.#exists(moves[0][1])))
        return { state: 'failed', error: `the output cannot be committed: ${error.message}` };
    }
    return { state: 'succeeded', counters: this.#commits.counters() };
  }

  /** Reads instead of listing, because a listing can be refused for its size. */
  async #exists(path: string): Promise<boolean> {
    try {
      await this.#host.files.read(path, { offset: 0, length: 0 });
      return true;
    } catch (error) {
      if (error instanceof Refusal) return false;
      throw error;
    }
  }
}
