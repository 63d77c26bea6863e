/**
 * Builds the stages, tasks and attempts of batch jobs from the master's log, one entry at a time. So the same code
 * serves a checker, a report and a terminal that follows a running job. Any target can write these log entries:
 *
 * - `job`, with `{job, name, state, error?, counters?}`. A second `running` means that the master has restarted.
 * - `stage`, with `{job, stage, name, stageAttempt, tasks, parents}`, when an attempt of the stage begins.
 * - `attempt`, with `{job, stage, stageAttempt, task, attempt, worker, state, backup?, why?}`. The state `lost` can
 *   follow `committed`, when the output is lost with its worker.
 *
 * Entries of these names with other fields are ignored. The events may begin in the middle of a job.
 */
import type { LogEntry } from '../../harness/history/checker.ts';
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';

const JOB_STATES = ['running', 'succeeded', 'failed', 'cancelled'] as const;
const ATTEMPT_STATES = ['running', 'committed', 'discarded', 'failed', 'lost'] as const;

/** An interval in milliseconds since the epoch, by the master's wall clock. */
export interface Span {
  readonly from: number;
  to: number;
}

/** One attempt of a task. While it runs, `to` equals `from`. */
export interface Attempt extends Span {
  readonly stageAttempt: number;
  readonly number: number;
  readonly worker: string;
  readonly isBackup: boolean;
  /** How often the master had restarted before this attempt. */
  readonly restarts: number;
  state: (typeof ATTEMPT_STATES)[number];
  /** Stays true when the output is lost later. */
  hasCommitted: boolean;
  why?: string;
}

export interface Task {
  readonly stage: number;
  readonly number: number;
  readonly attempts: Attempt[];
  /** An attempt committed while the output of another one still counted. */
  committedTwice: boolean;
}

export interface Stage extends Span {
  readonly number: number;
  /** Absent if the log lacks the event that began the stage. */
  plan?: { readonly name: string; readonly tasks: number; readonly parents: readonly number[] };
  /** The highest stage attempt. */
  attempts: number;
  readonly tasks: Map<number, Task>;
  /** The attempts whose output counts now, by the number of their task. */
  readonly winners: Map<number, Attempt>;
}

export interface Job extends Span {
  readonly id: string;
  /** Absent while the job runs, if the log lacks the event that began it. */
  name?: string;
  state: (typeof JOB_STATES)[number];
  error?: string;
  counters: JsonObject;
  /** How often the master restarted during the job. */
  restarts: number;
  readonly stages: Map<number, Stage>;
}

export type JobChange = { readonly job: Job } & (
  | { readonly kind: 'job' }
  | { readonly kind: 'stage'; readonly stage: Stage }
  | { readonly kind: 'attempt'; readonly stage: Stage; readonly task: Task; readonly attempt: Attempt }
);

/** The jobs in the nodes' logs. Empty if no job has a stage, because the entries then come from another target. */
export function jobsIn(logs: Readonly<Record<string, readonly LogEntry[]>>): Job[] {
  const book = new JobBook();
  for (const entries of Object.values(logs)) for (const entry of entries) book.take(entry);
  const jobs = [...book.jobs.values()];
  return jobs.some(({ stages }) => stages.size > 0) ? jobs : [];
}

export function tasksOf({ stages }: Job): Task[] {
  return [...stages.values()].flatMap(({ tasks }) => [...tasks.values()]);
}

export function isDisturbed({ attempts }: Task): boolean {
  return attempts.length > 1 || attempts.some(({ state }) => state === 'lost' || state === 'failed');
}

export function stageName({ number, plan }: Stage): string {
  return plan === undefined ? `stage ${number}` : `stage ${number} (${plan.name})`;
}

export function taskName({ stage, number }: Task): string {
  return `task ${stage}.${number}`;
}

export function attemptName({ isBackup, number, stageAttempt }: Attempt): string {
  return `${isBackup ? 'backup ' : ''}attempt ${number}${stageAttempt > 1 ? ` of stage attempt ${stageAttempt}` : ''}`;
}

export function outcomeOf({ state, hasCommitted }: Attempt): string {
  return hasCommitted && state !== 'committed' ? `committed, then ${state}` : state;
}

export class JobBook {
  /** By id, in the order of their first events. */
  readonly jobs = new Map<string, Job>();

  /** Takes the next entry. Undefined if it is not an event of a job. */
  take(entry: LogEntry): JobChange | undefined {
    const { event, job: id } = entry;
    if (typeof id !== 'string') return undefined;
    if (event === 'job') return this.#takeJob(id, entry);
    if (event === 'stage') return this.#takeStage(id, entry);
    return event === 'attempt' ? this.#takeAttempt(id, entry) : undefined;
  }

  #takeJob(id: string, { time, name, state, error, counters }: LogEntry): JobChange | undefined {
    if (typeof name !== 'string' || !isOneOf(JOB_STATES, state)) return undefined;
    const isRestart = state === 'running' && this.jobs.has(id);
    const job = this.#advanceJob(id, time);
    job.name = name;
    job.state = state;
    if (typeof error === 'string') job.error = error;
    else delete job.error;
    if (isJsonObject(counters)) job.counters = counters;
    if (isRestart) {
      job.restarts++;
      endRunningAttempts(job, { state: 'lost', why: 'the master restarted' });
    } else endRunningAttempts(job, { state: 'discarded', why: 'the job ended' });
    return { kind: 'job', job };
  }

  #takeStage(id: string, entry: LogEntry): JobChange | undefined {
    const { name, parents } = entry;
    if (!hasCounts(entry, 'stage', 'stageAttempt', 'tasks') || typeof name !== 'string') return undefined;
    const job = this.#advanceJob(id, entry.time);
    const stage = getOrAddStage(job, entry);
    stage.plan = { name, tasks: entry.tasks, parents: Array.isArray(parents) ? parents.filter(isCount) : [] };
    return { kind: 'stage', job, stage };
  }

  #takeAttempt(id: string, entry: LogEntry): JobChange | undefined {
    const { worker, state, backup, why } = entry;
    if (!hasCounts(entry, 'stage', 'stageAttempt', 'task', 'attempt')) return undefined;
    if (typeof worker !== 'string' || !isOneOf(ATTEMPT_STATES, state)) return undefined;
    const { stageAttempt, attempt: number } = entry;
    const job = this.#advanceJob(id, entry.time);
    const stage = getOrAddStage(job, entry);
    const task = stage.tasks.getOrInsertComputed(entry.task, () => {
      return { stage: stage.number, number: entry.task, attempts: [], committedTwice: false };
    });
    let attempt = task.attempts.findLast(
      (known) => known.stageAttempt === stageAttempt && known.number === number,
    );
    // A restarted master may use the same numbers again.
    if (attempt === undefined || state === 'running') {
      const begun = { from: job.to, to: job.to, restarts: job.restarts, hasCommitted: false };
      attempt = { ...begun, stageAttempt, number, worker, state, isBackup: backup === true };
      task.attempts.push(attempt);
    }
    // An attempt that loses its output later keeps the time at which it ended.
    if (attempt.state === 'running' || state === 'committed') attempt.to = job.to;
    attempt.state = state;
    if (typeof why === 'string') attempt.why = why;
    else delete attempt.why;
    updateWinner(stage, task, attempt);
    if (state !== 'discarded') stage.to = Math.max(stage.to, attempt.to);
    return { kind: 'attempt', job, stage, task, attempt };
  }

  /** The job, with its span extended to this time. A wall clock can jump back, but a job's time never does. */
  #advanceJob(id: string, time: number): Job {
    const job = this.jobs.getOrInsertComputed(id, () => {
      return { id, from: time, to: time, state: 'running', counters: {}, restarts: 0, stages: new Map() };
    });
    job.to = Math.max(job.to, time);
    return job;
  }
}

function getOrAddStage(
  job: Job,
  { stage: number, stageAttempt }: Record<'stage' | 'stageAttempt', number>,
): Stage {
  const stage = job.stages.getOrInsertComputed(number, () => {
    return { number, from: job.to, to: job.to, attempts: 1, tasks: new Map(), winners: new Map() };
  });
  stage.attempts = Math.max(stage.attempts, stageAttempt);
  return stage;
}

function updateWinner(stage: Stage, task: Task, attempt: Attempt): void {
  const winner = stage.winners.get(task.number);
  // A master can die before it logs a loss. So an attempt after a restart means that the earlier output is gone.
  const predatesRestart = winner !== undefined && winner.restarts < attempt.restarts;
  if (winner === attempt || predatesRestart) stage.winners.delete(task.number);
  if (attempt.state === 'committed') {
    attempt.hasCommitted = true;
    task.committedTwice ||= stage.winners.has(task.number);
    stage.winners.set(task.number, attempt);
  }
}

function endRunningAttempts(job: Job, end: Pick<Attempt, 'state' | 'why'>): void {
  for (const attempt of tasksOf(job).flatMap(({ attempts }) => attempts))
    if (attempt.state === 'running') Object.assign(attempt, end, { to: job.to });
}

function isOneOf<T extends string>(words: readonly T[], value: Json): value is T {
  return words.some((word) => word === value);
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function hasCounts<F extends string>(entry: LogEntry, ...fields: F[]): entry is LogEntry & Record<F, number> {
  return fields.every((field) => isCount(entry[field]));
}
