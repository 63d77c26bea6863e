/**
 * The functions that a node runs outside its event loop. All code of a job runs within them. They cannot wait for files
 * or messages, so `task` returns a list of the inputs that it lacks, and the worker calls it again with them. A task
 * that pauses (task/io.ts) waits in the functions' memory for the next call.
 */
import type { FunctionData, FunctionScope, NodeFunction } from '../../harness/node/program.ts';
import { Driver, type Engine, type OpenedTask, type Task } from './driver.ts';
import { JobError, MIB, RESULTS_BYTES_MAX, type Replay, type TaskCall, type TaskStep } from './protocol.ts';
import { CACHE_BYTES } from './submission.ts';
import { TaskIo, type Given, type Work } from './task/io.ts';
import { UserCode, WrongRecord } from './user-code.ts';

type TaskAnswer = FunctionData & { readonly value: TaskStep };

interface RunningTask {
  readonly driver: Driver;
  readonly task: Task;
  readonly work: Work<TaskAnswer>;
  /** The number of the pause at which the task waits. Undefined while it runs. */
  pause?: number | undefined;
}

export function pausedName({ job, attempt }: Pick<TaskCall, 'job' | 'attempt'>): string {
  return `${job}/paused/${attempt}/`;
}

export function createFunctions(
  engine: Engine,
  jobs: Readonly<Record<string, object>>,
): Record<string, NodeFunction> {
  const drive: NodeFunction = ({ value }) => {
    const driver = new Driver(value as Replay);
    return { value: driver.replay(engine, jobs[driver.job.name]) };
  };

  const task: NodeFunction = ({ value, blocks = [] }, scope): TaskAnswer => {
    const call = value as TaskCall;
    const rest = [...blocks];
    const given = call.given.map((each): Given => ({ ...each, blocks: rest.splice(0, each.blocks) }));
    if (call.pauses > 0) {
      const paused = scope.memory.get(pausedName(call)) as RunningTask | undefined;
      if (paused === undefined) return { value: { missing: 'state' } };
      // The runner has restarted a call that had already moved the task on. Resuming could skip a read or a write.
      if (paused.pause !== call.pauses) return { value: { interrupted: paused.task.user.steps } };
      return advance(paused, call, given[0]);
    }
    let driver = scope.memory.get(`${call.job}/driver`) as Driver | undefined;
    if (driver?.action !== call.action) {
      if (call.replay === undefined) return { value: { missing: 'replay' } };
      driver = new Driver(call.replay);
      driver.replay(engine, jobs[driver.job.name]);
      scope.memory.set(`${call.job}/driver`, driver);
    }
    return begin(driver, call, given, scope);
  };

  const forget: NodeFunction = ({ value }, { memory }) => {
    const prefixes = value as readonly string[];
    for (const name of memory.keys())
      if (prefixes.some((prefix) => name.startsWith(prefix))) memory.delete(name);
    return { value: null };
  };

  return { drive: orFailure(drive), task: orFailure(task), forget };
}

function orFailure(run: NodeFunction): NodeFunction {
  return (input, scope) => {
    try {
      return run(input, scope);
    } catch (error) {
      if (error instanceof WrongRecord) return { value: { failed: `the stage got ${error.message}` } };
      if (!(error instanceof JobError)) throw error;
      return { value: { failed: error.message, ...(error.place && { place: error.place }) } };
    }
  };
}

function begin(driver: Driver, call: TaskCall, given: readonly Given[], scope: FunctionScope): TaskAnswer {
  const onSuccess: (() => void)[] = [];
  const task: Task = {
    job: call.job,
    partition: call.task,
    user: new UserCode(call.task, scope.step, call.stopped),
    memory: scope.memory,
    io: new TaskIo(given, driver.job.spillBytes),
    groupBytes: driver.job.groupBytes,
    cacheBytes: driver.job.cacheBytes ?? CACHE_BYTES.byDefault,
    onSuccess: (run) => void onSuccess.push(run),
  };
  const { compute, output } = driver.open(call.stage, task);
  if (task.io.missing.length > 0) return { value: { missing: task.io.missing } };
  if (typeof output !== 'function') task.io.writer = output;
  function* work(): Work<TaskAnswer> {
    yield* compute();
    const answer = finalAnswer(output, task);
    for (const run of onSuccess) run();
    return answer;
  }
  return advance({ driver, task, work: work() }, call, given[0]);
}

/** Runs the task to its next pause, or to its end. */
function advance(running: RunningTask, call: TaskCall, given: Given): TaskAnswer {
  const { driver, task, work } = running;
  driver.enter(task);
  running.pause = undefined;
  const { done, value: next } = work.next(given);
  if (done === true) return next;
  running.pause = call.pauses + 1;
  task.memory.set(pausedName(call), running);
  const { strain } = task.io;
  const state = { steps: task.user.steps, ...(strain !== undefined && { strain }) };
  if ('read' in next) return { value: { ...state, read: next.read } };
  return { value: { ...state, write: next.write }, blocks: next.blocks };
}

function finalAnswer(output: OpenedTask['output'], { user }: Task): TaskAnswer {
  const isForDriver = typeof output === 'function';
  const value = isForDriver ? output() : null;
  const blocks = isForDriver ? [] : output.take();
  if (JSON.stringify(value).length > RESULTS_BYTES_MAX)
    throw new JobError(
      `the driver asked for more than ${RESULTS_BYTES_MAX / MIB} MiB: reduce the data first`,
    );
  const counts = user.counts.filter(({ counters }) => Object.keys(counters).length > 0);
  return { value: { made: isForDriver ? 'value' : output.kind, value, counts }, blocks };
}
