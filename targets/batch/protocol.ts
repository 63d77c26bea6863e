/** The data that master, workers and their functions exchange. README.md defines the terms. */
import { messageOf } from '../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { Refusal, type NodeId } from '../../harness/node/program.ts';
import type { DataFile } from '../lib/batch-jobs/api.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';

/** The lines of a file that begin in this range of bytes. */
export type Split = {
  readonly path: string;
  readonly fileLength: number;
  readonly start: number;
  readonly end: number;
  /** Nodes that have the first byte on their own disk. */
  readonly hosts: readonly NodeId[];
};

/** Which of the last running tasks of a stage get a second attempt. */
export type Backups = 'none' | 'stragglers' | 'all';

export type JobSpec = {
  readonly id: string;
  /** Numbers the jobs in the order in which the master accepted them. */
  readonly serial: number;
  readonly name: string;
  readonly input: readonly DataFile[];
  readonly output: string;
  readonly parameters: JsonObject;
  readonly partitions: number;
  readonly splitBytes: number;
  /** CPU time for a run of the driver, or for a task until it pauses or ends; null for no limit. */
  readonly deadlineMs: number | null;
  /** How long a task waits for map output before it reports the output as lost. */
  readonly fetchMs: number;
  readonly backups: Backups;
  /** The estimated memory that a task fills with records before it writes them to a disk. */
  readonly spillBytes: number;
  /** The limit on the values of one key, in bytes of JSON, when a task collects them in an array after a spill. */
  readonly groupBytes: number;
  /** This job adds to a worker's cache only up to this estimated size. Absent for the default. */
  readonly cacheBytes?: number;
};

export const LIMITS = {
  /** How many ended jobs and how many events the master remembers. */
  jobsKept: 1000,
  eventsKept: 5000,
  /** Attempts per worker. With two, one computes while the other reads or writes. */
  slots: 2,
  /** The most bytes of map output in one message. */
  pieceBytes: 2 ** 20,
  /** How many blocks of map output a task asks for at a time. */
  fetchesAtOnce: 8,
  /** How far the reader of a split looks beyond it at first, to find the end of its last line. */
  beyondBytes: 4096,
};

export type Limits = Readonly<typeof LIMITS>;

export function limitsOf(options: JsonObject): Limits {
  const entries = Object.entries(LIMITS).map(([name, byDefault]) => [
    name,
    Math.max(1, Math.ceil(Number(options[name] ?? byDefault))),
  ]);
  const limits = Object.fromEntries(entries) as Limits;
  return { ...limits, pieceBytes: Math.min(limits.pieceBytes, PIECE_BYTES_MAX) };
}

/** Sums of accumulators by name. */
export type Counters = Readonly<Record<string, number>>;

/** What one function added to accumulators in one partition. A recomputation has the same `source`. */
export type Count = { readonly source: string; readonly counters: Counters };

export type JobStatus =
  | { readonly state: 'running' }
  | { readonly state: 'cancelled' }
  | { readonly state: 'succeeded'; readonly counters: Counters }
  | { readonly state: 'failed'; readonly error: string };

/** The result of an action: the value of each task of its stage, and the accumulators after the stage. */
export type ActionResult = { readonly values: readonly Json[]; readonly counters: Counters };

export type Replay = { readonly job: JobSpec; readonly results: readonly ActionResult[] };

/** What the master knows about a stage. The number of a stage is its place in the plan. */
export type StagePlan = {
  readonly name: string;
  readonly tasks: number;
  /** The stages whose output this one reads through a shuffle. */
  readonly parents: readonly number[];
  /** For each task, the nodes that have its split. */
  readonly hosts?: readonly (readonly NodeId[])[];
  readonly caches?: readonly number[];
};

/** An error that is the job's own fault. The text completes the sentence "The job failed: …". */
export type Failure = { readonly failed: string };

/** What the driver asks for next: the result of the plan's last stage, or that these files become the job's output. */
export type DriverStep = { readonly plan: readonly StagePlan[] } | { readonly output: readonly DataFile[] };

/** Identifies a task. `job` is the job's serial number, and `action` is how many actions have results so far. */
export type TaskAddress = {
  readonly job: number;
  readonly action: number;
  readonly stage: number;
  readonly task: number;
};

/** An input of a task: a split, a partition of a stage's map output from its nth block on, or a block of a spill. */
export type Input =
  | { readonly split: Split }
  | { readonly stage: number; readonly partition: number; readonly from: number }
  | { readonly spill: number; readonly block: number };

/** What a task can write: a block for each partition of a shuffle, the content of a file, or blocks to read back. */
export type Stored = 'shuffle' | 'file' | 'spill';

/** What the function `task` returns. Any blocks to write come with it. */
export type TaskStep =
  /** The task needs these inputs, or the driver's replay, to start. `state` means that a paused task is gone. */
  | { readonly missing: 'replay' | 'state' | readonly Input[] }
  /** The runner restarted the call, but a paused task cannot repeat its work. The number counts the task's steps. */
  | { readonly interrupted: number }
  /** The task has paused for a read or a write. `strain` is described in task/io.ts. */
  | (({ readonly read: Input } | { readonly write: Stored }) & {
      readonly steps: number;
      readonly strain?: string;
    })
  | { readonly made: 'shuffle' | 'file' | 'value'; readonly value: Json; readonly counts: readonly Count[] };

/** A line of a split, counted from 1. */
type Place = { readonly split: Split; readonly line: number };

export type TaskFailure = Failure & { readonly place?: Place };

/** The step at which the runner stopped a function of the job, and why (user-code.ts). */
export type Stop = { readonly steps: number; readonly error: string };

/** The argument of the function `task`. `given` says how many of the call's blocks belong to each input. */
export type TaskCall = TaskAddress & {
  readonly attempt: string;
  /** The number of the pause from which the call resumes the task, or 0 to start it. */
  readonly pauses: number;
  readonly given: readonly { readonly input: Input; readonly blocks: number; readonly isPart: boolean }[];
  readonly replay?: Replay;
  /** Where and why an earlier call was stopped. If set, this call only finds the function and record to blame. */
  readonly stopped?: Stop;
};

/** Map output: the attempt that made it, the worker that has it, and the number of its files if that is not 1. */
export type Location = { readonly attempt: string; readonly worker: NodeId; readonly files?: number };

/** A piece of map output, from an offset in the block that one file has for a partition. */
export type Piece = {
  readonly attempt: string;
  readonly file: number;
  readonly partition: number;
  readonly offset: number;
};

/** An attempt, as the master sends it. `life` names the incarnation of the worker that it is for. */
export type Assignment = TaskAddress & {
  readonly attempt: string;
  readonly life: string;
  readonly deadlineMs: number | null;
  readonly fetchMs: number;
  readonly spillBytes: number;
  /** Where the map output is, by the number of each parent stage. */
  readonly sources: Readonly<Record<number, readonly Location[]>>;
};

/** The outcome of an attempt. `lost` means that it ended for a reason that is not the job's fault. */
export type Report =
  | { readonly value: Json; readonly isLocal: boolean; readonly counts: readonly Count[] }
  | Failure
  | { readonly lost: string; readonly unfetched?: Location };

export type WorkerRequest =
  /** All jobs up to `newest` that are not `running` have ended. */
  | { readonly kind: 'ping'; readonly newest: number; readonly running: readonly number[] }
  | { readonly kind: 'run'; readonly assignment: Assignment }
  | ({ readonly kind: 'fetch' } & Piece);

/** Attempts write their files to `<SCRATCH>/<serial number of the job>/`. */
export const SCRATCH = '/_attempts';

export const MIB = 2 ** 20;

/** Limit for the results of all actions of a job together, because they are sent in one message. */
export const RESULTS_BYTES_MAX = 4 * MIB;

/** Thrown for an error that is the job's own fault. Its message becomes the text of a `Failure`. */
export class JobError extends Error {
  override readonly name = 'JobError';
  /** The line that the task was working on. */
  place: Place | undefined;
}

/** Thrown if an attempt cannot go on for a reason that is not the job's fault. */
export class Lost extends Error {
  readonly report: Report;

  constructor(why: string, unfetched?: Location) {
    super(why);
    this.report = { lost: why, ...(unfetched && { unfetched }) };
  }
}

/** Rethrows an error of the file system. A refusal fails the job. Any other error only loses the attempt. */
export function throwAsLost(error: unknown): never {
  const isFinal = error instanceof Refusal || error instanceof JobError;
  throw isFinal ? new JobError(error.message) : new Lost(`the file system failed: ${messageOf(error)}`);
}
