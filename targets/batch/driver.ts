/**
 * Runs a job's driver program. JavaScript cannot send a closure to another node, so every node has the job's module and
 * replays the driver: earlier actions return their logged results, and the first new action stops the replay. That
 * gives the master the stages of that action, even after a crash, and gives a worker the closures of its task.
 */
import { received, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { Accumulator, DataFile, JobContext } from '../lib/batch-jobs/api.ts';
import {
  JobError,
  type Counters,
  type DriverStep,
  type JobSpec,
  type Replay,
  type StagePlan,
} from './protocol.ts';
import type { TaskIo, Work, Writer } from './task/io.ts';
import { describeError, type UserCode } from './user-code.ts';

const TASKS_MAX = 10_000;
/** A driver with more stages is assumed to be in an endless loop. */
const STAGES_MAX = 1000;

export interface Task {
  readonly job: number;
  readonly partition: number;
  readonly user: UserCode;
  /** Outlives the task. Entries whose names begin with `<job>/` are removed after the job. */
  readonly memory: Map<string, unknown>;
  readonly io: TaskIo;
  readonly groupBytes: number;
  readonly cacheBytes: number;
  /** Defers a change of `memory` until the task succeeds, so that a rerun of a failed task takes the same steps. */
  onSuccess(run: () => void): void;
}

export interface OpenedTask {
  /** The computation, which runs when the declared inputs have arrived. */
  readonly compute: () => Work;
  /** Where the records go. A function gives the task's value for the driver, after the computation. */
  readonly output: Writer | (() => Json);
}

/** Declares the inputs of a task. */
export type OpenTask = (task: Task) => OpenedTask;

/** Runs the driver program of `job`, an export of a job module. Returns the files of the job's output. */
export type Engine = (job: object, driver: Driver) => readonly DataFile[];

/** Thrown to stop the driver program at the first action that has no result yet. */
const SUSPENDED = new Error('the driver waits for the result of an action');

export class Driver {
  readonly job: JobSpec;
  readonly #results: Replay['results'];
  readonly #stages: { readonly plan: StagePlan; readonly open: OpenTask }[] = [];
  #actions = 0;
  #counters: Counters = {};
  #isSuspended = false;
  /** The functions of the latest task. Undefined while the driver program runs. */
  #user: UserCode | undefined;

  constructor({ job, results }: Replay) {
    this.job = job;
    this.#results = results;
  }

  /** The number of the action at which the replay stops. */
  get action(): number {
    return this.#results.length;
  }

  get context(): JobContext {
    const { parameters, partitions } = this.job;
    return {
      parameters: received(parameters) as JsonObject,
      partitions,
      accumulator: (name) => this.#accumulator(name),
    };
  }

  /** Throws a JobError if the program is wrong. */
  replay(engine: Engine, job: object): DriverStep {
    try {
      const output = engine(job, this);
      if (!this.#isSuspended) return { output };
    } catch (error) {
      // The program may have caught SUSPENDED, and thrown something else.
      if (!this.#isSuspended) throw new JobError(`the driver of ${this.job.name} ${describeError(error)}`);
    }
    return { plan: this.#stages.map(({ plan }) => plan) };
  }

  /** Defines a stage without running it. Returns its number. */
  stage(plan: StagePlan, open: OpenTask): number {
    if (this.#user !== undefined)
      throw new Error(
        "an action such as collect() cannot run inside a task; call it from the job's driver function",
      );
    if (this.#isSuspended) throw SUSPENDED;
    if (!Number.isInteger(plan.tasks) || plan.tasks < 1 || plan.tasks > TASKS_MAX)
      throw new RangeError(`${plan.name} has ${plan.tasks} partitions or splits: expected 1 to ${TASKS_MAX}`);
    if (this.#stages.length === STAGES_MAX)
      throw new RangeError(`a job can have at most ${STAGES_MAX} stages; split it into several jobs`);
    return this.#stages.push({ plan, open }) - 1;
  }

  /** Runs a stage as an action. Returns each task's value, which is a list of `DataFile` if the task writes text. */
  run(plan: StagePlan, open: OpenTask): readonly Json[] {
    this.stage(plan, open);
    const result = this.#results.at(this.#actions++);
    if (result === undefined) {
      this.#isSuspended = true;
      throw SUSPENDED;
    }
    this.#counters = result.counters;
    return received(result.values) as readonly Json[];
  }

  open(stage: number, task: Task): OpenedTask {
    const defined = this.#stages.at(stage);
    if (defined === undefined)
      throw new JobError(
        `the driver of ${this.job.name} is not deterministic: it created different stages when it was run again; ` +
          'do not use random numbers or the time in it',
      );
    this.enter(task);
    return defined.open(task);
  }

  /** Call this whenever a task resumes: several paused tasks share the driver, and with it the accumulators. */
  enter({ user }: Task): void {
    this.#user = user;
  }

  #accumulator(name: string): Accumulator {
    return {
      add: (amount = 1) => {
        if (this.#user === undefined)
          throw new Error(
            `only tasks can add to the accumulator '${name}'; ` +
              "call add() inside a function such as map, not in the job's driver",
          );
        if (!Number.isFinite(amount))
          throw new TypeError(`the accumulator '${name}' accepts only finite numbers`);
        this.#user.count(name, amount);
      },
      value: () => {
        if (this.#user !== undefined)
          throw new Error(
            `only the driver can read the accumulator '${name}'; call value() outside of functions such as map`,
          );
        return Object.hasOwn(this.#counters, name) ? this.#counters[name] : 0;
      },
    };
  }
}
