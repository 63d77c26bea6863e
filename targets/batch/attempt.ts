/**
 * One attempt of a task on a worker: it fetches the inputs, computes, and stores the output under the attempt's own
 * name. Nothing reads that output unless the master commits the attempt. A task with much data pauses in between
 * (task/io.ts), and the attempt reads or writes for it.
 */
import { formatDuration } from '../../harness/base/time.ts';
import { rarely, sometimes } from '../../harness/node/assertions.ts';
import type { FunctionOutcome, NodeContext, NodeFunctions } from '../../harness/node/program.ts';
import type { DataFile } from '../lib/batch-jobs/api.ts';
import { pausedName } from './functions.ts';
import {
  JobError,
  Lost,
  SCRATCH,
  throwAsLost,
  type Assignment,
  type Replay,
  type Report,
  type Stored,
  type TaskCall,
  type TaskFailure,
  type TaskStep,
  type Stop,
} from './protocol.ts';
import { linesBefore } from './splits.ts';
import { Inputs, spillsOf, type InputParts } from './task/inputs.ts';
import type { Given } from './task/io.ts';

/** A task that was interrupted on a worker gets this many times its deadline when it runs there again. */
const INTERRUPTED_DEADLINE_FACTOR = 4;
/** The rerun that finds the function to blame must get at least as far as the run that was stopped. */
const BLAME_DEADLINE_FACTOR = 2;

export interface WorkerParts extends InputParts, Pick<NodeContext, 'log'> {
  readonly functions: NodeFunctions;
  /** Fetches the data for a replay of the driver. Undefined if the master does not send it. */
  replay(): Promise<Replay | undefined>;
  /** The job's tasks that were interrupted on this worker, as `stage/task`. */
  readonly interrupted: Set<string>;
  hasEnded(): boolean;
  /** Called for each file that the task writes before its end. */
  wrote(): void;
}

export class Attempt {
  readonly #assignment: Assignment;
  readonly #worker: WorkerParts;
  readonly #stopped: Stop | undefined;
  readonly #inputs: Inputs;
  readonly #written: DataFile[] = [];
  #shuffleFiles = 0;
  #spills = 0;
  #pauses = 0;
  #lastPause: Extract<TaskStep, { steps: number }> | undefined;

  /** @param stopped if set, this run only finds the function and the record to blame, and writes no output */
  constructor(assignment: Assignment, worker: WorkerParts, stopped?: Stop) {
    this.#assignment = assignment;
    this.#worker = worker;
    this.#stopped = stopped;
    this.#inputs = new Inputs(assignment, worker);
  }

  async run(): Promise<Report> {
    try {
      const end = await this.#work().finally(() => this.#cleanUp());
      return 'stopped' in end ? await new Attempt(this.#assignment, this.#worker, end.stopped).run() : end;
    } catch (error) {
      if (error instanceof Lost) return error.report;
      if (error instanceof JobError) return { failed: error.message };
      throw error;
    }
  }

  /** Calls the task until it ends. Each call returns what the task needs in order to continue. */
  async #work(): Promise<Report | { readonly stopped: Stop }> {
    let given: Given[] = [];
    let replay: Replay | undefined;
    for (;;) {
      const outcome = await this.#call(given, replay);
      if (outcome.kind !== 'returned') return { stopped: this.#findStop(outcome) };
      const step = outcome.value as TaskStep | TaskFailure;
      const { blocks = [] } = outcome;
      if ('failed' in step) return { failed: (await this.#describePlace(step)) + step.failed };
      if ('made' in step) return this.#finish(step, blocks);
      if ('interrupted' in step) return { stopped: this.#handleInterruption(step.interrupted) };
      if ('missing' in step) {
        if (step.missing === 'state') throw new Lost('the thread of the paused task has ended');
        if (step.missing === 'replay') replay = await this.#replay();
        else for (const input of step.missing) given.push(await this.#inputs.read(input));
        continue;
      }
      // The task has paused. It keeps its state, so the next call does not need the earlier inputs or the replay.
      given = [];
      replay = undefined;
      this.#lastPause = step;
      this.#pauses++;
      if (this.#pauses === 1 && rarely('lose a paused task')) this.#forgetPausedTask();
      if (this.#worker.hasEnded()) throw new Lost('the job has ended');
      if ('read' in step) given.push(await this.#inputs.read(step.read));
      else {
        await this.#write(step.write, blocks);
        this.#worker.wrote();
      }
    }
  }

  async #call(given: readonly Given[], replay: Replay | undefined): Promise<FunctionOutcome> {
    const { job, action, stage, task, attempt, deadlineMs } = this.#assignment;
    const value: TaskCall = {
      ...{ job, action, stage, task, attempt, pauses: this.#pauses },
      given: given.map((each) => ({ ...each, blocks: each.blocks.length })),
      ...(replay && { replay }),
      ...(this.#stopped && { stopped: this.#stopped }),
    };
    let limitMs = deadlineMs ?? Infinity;
    if (this.#worker.interrupted.has(`${stage}/${task}`)) limitMs *= INTERRUPTED_DEADLINE_FACTOR;
    if (this.#stopped !== undefined) limitMs *= BLAME_DEADLINE_FACTOR;
    const blocks = given.flatMap((input) => input.blocks);
    return await this.#worker.functions.run('task', { value, blocks }, limitMs);
  }

  /**
   * A call is interrupted if it takes much real time, but less CPU time than its deadline. The first time, a busy or
   * paused machine is the likely cause. The second time counts as a missed deadline, so that an endless loop ends.
   */
  #handleInterruption(steps: number): Stop {
    const { stage, task, deadlineMs } = this.#assignment;
    const { interrupted } = this.#worker;
    if (!interrupted.has(`${stage}/${task}`)) {
      interrupted.add(`${stage}/${task}`);
      throw new Lost('the task was interrupted');
    }
    const error = `did not end within ${formatDuration(deadlineMs ?? Infinity)}`;
    return this.#findStop({ kind: 'timed-out', steps: steps - (this.#lastPause?.steps ?? 0), error });
  }

  /** Returns the step at which the runner stopped one of the job's functions. Throws a JobError if none was running. */
  #findStop({ kind, steps, error }: Stop & { readonly kind: string }): Stop {
    const { steps: before = 0, strain } = this.#lastPause ?? {};
    if (kind === 'out-of-memory' && strain !== undefined) throw new JobError(`${strain} (the task ${error})`);
    // An odd count of steps means that a function of the job was running (user-code.ts).
    if (steps % 2 === 1 && this.#stopped === undefined) return { steps: before + steps, error };
    const remedy =
      kind === 'timed-out' ? 'raise deadlineMs' : 'lower spillBytes, or give the workers more memory';
    throw new JobError(`the task ${error}: ${remedy}`);
  }

  /** `path:line: `, if a line of the job's input caused the failure. */
  async #describePlace({ place }: TaskFailure): Promise<string> {
    if (place === undefined || place.split.path.startsWith(`${SCRATCH}/`)) return '';
    const before = await linesBefore(this.#worker.files, place.split).catch(throwAsLost);
    return `${place.split.path}:${before + place.line}: `;
  }

  async #replay(): Promise<Replay> {
    const replay = await this.#worker.replay();
    if (replay === undefined) throw new Lost('the master did not send the job');
    return replay;
  }

  async #write(kind: Stored, blocks: readonly Uint8Array[]): Promise<void> {
    const { job, task, attempt } = this.#assignment;
    const { outputs, files } = this.#worker;
    if (kind === 'spill') {
      this.#spills++;
      return outputs.write(spillsOf(this.#assignment), blocks);
    }
    if (this.#stopped !== undefined) return;
    if (kind === 'shuffle') {
      this.#shuffleFiles++;
      return outputs.write(attempt, blocks);
    }
    sometimes(this.#written.length > 0, 'a task writes a second file');
    const suffix = this.#written.length === 0 ? '' : `.${padded(this.#written.length)}`;
    const path = `${SCRATCH}/${job}/part-${padded(task)}-${attempt}${suffix}`;
    await files.write(path, blocks[0]).catch(throwAsLost);
    this.#written.push({ path, length: blocks[0].length });
  }

  async #finish(
    { made, value, counts }: Extract<TaskStep, { made: string }>,
    blocks: readonly Uint8Array[],
  ): Promise<Report> {
    if (this.#stopped !== undefined) throw new Lost(`a function ${this.#stopped.error}, but only once`);
    if (made !== 'value') await this.#write(made, blocks);
    const values = { value, shuffle: this.#shuffleFiles, file: this.#written };
    return { value: values[made], isLocal: made === 'shuffle', counts };
  }

  #cleanUp(): void {
    if (this.#lastPause === undefined) return;
    const { outputs, log } = this.#worker;
    const { job, attempt } = this.#assignment;
    if (this.#spills > 0) log.info('spilled', { serial: job, attempt, files: this.#spills });
    outputs.remove([spillsOf(this.#assignment)]);
    this.#forgetPausedTask();
  }

  #forgetPausedTask(): void {
    void this.#worker.functions.run('forget', { value: [pausedName(this.#assignment)] }, Infinity);
  }
}

function padded(number: number): string {
  return String(number).padStart(5, '0');
}
