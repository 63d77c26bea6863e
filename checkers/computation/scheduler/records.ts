/**
 * What a task queue records about its jobs, and what the operations of its workloads carry. The queue writes
 * these records and the checkers read them. All times are milliseconds since the epoch on the queue's clock.
 */
import type { Json } from '../../../harness/base/json.ts';

/** A command's index in the order of all commands, and its time. A later command never has an earlier time. */
export type Moment = { readonly index: number; readonly time: number };

export type Spec = {
  readonly input: Json;
  /** The function that the nodes run, or null if the job is for workers outside the cluster. */
  readonly function: string | null;
  /** CPU time for one call of the function. */
  readonly deadlineMs: number;
  /** Higher priorities go first. */
  readonly priority: number;
  /** The jobs that must be done before this one starts. */
  readonly after: readonly string[];
  /** The job starts neither before this time, nor earlier than `delayMs` after its submission. */
  readonly at: number;
  readonly delayMs: number;
  /** An attempt expires this long after its start or its last extension. */
  readonly visibilityMs: number;
  readonly attemptsMax: number;
  /** The pause after the first attempt. It doubles with each further one, up to `backoffMsMax`. */
  readonly backoffMs: number;
  readonly backoffMsMax: number;
};

export type Attempt = {
  /** Counts from 1. */
  readonly attempt: number;
  /** The id that the worker gave to the request that took the job. */
  readonly token: string | null;
  readonly started: Moment;
  /** The time of the start or of the last extension. */
  renewedAt: number;
  state: 'running' | 'committed' | 'failed' | 'expired' | 'cancelled';
  ended: Moment | null;
  error: string | null;
};

/** A dead letter was requeued. */
export type Revival = {
  readonly died: Moment;
  readonly at: Moment;
  /** The number of attempts before it. */
  readonly attempts: number;
};

export type Job = {
  readonly id: string;
  /** The job's position in the order of submission, from 0. */
  readonly number: number;
  readonly spec: Spec;
  readonly submitted: Moment;
  state: 'blocked' | 'delayed' | 'ready' | 'running' | 'done' | 'dead' | 'cancelled';
  /** The dependencies that are not done. The queue may have forgotten the others. */
  unmet: readonly string[];
  /** When a delayed job gets ready, or a running one expires. */
  dueAt: number;
  readonly attempts: Attempt[];
  readonly revivals: Revival[];
  /** The attempt whose effect counts. */
  committed: number | null;
  effect: Json;
  /** Why the job is dead. */
  error: string | null;
  ended: Moment | null;
};

/** `times` limits the number of occurrences. */
export type Rule = { readonly cron: string; readonly times: number | null; readonly spec: Spec };

export type Schedule = {
  readonly id: string;
  readonly rule: Rule;
  readonly submitted: Moment;
  occurred: number;
  /** Null if the schedule is over. */
  next: number | null;
  /** When it was removed, or had its last occurrence. */
  ended: Moment | null;
};

/** The fields of the log entry `forgotten`, by which a queue under test hands the checkers a record that it drops. */
export type Forgotten = { readonly moment: Moment; readonly job?: Job; readonly schedule?: Schedule };

/** The argument of `submit`, `run` and `schedule`. */
export type Submission = Partial<Spec> & {
  readonly id: string;
  /** The right result of the job's function, unless the function must fail. */
  readonly returns?: Json;
  /** The client sets `at` to this long after the queue's time, and adds that `at` to the result. */
  readonly inMs?: number;
  /**
   * Makes a schedule. Its occurrences are at multiples of `everySeconds`, which divides a minute. `cron` is one
   * way to spell that.
   */
  readonly recurs?: { readonly everySeconds: number; readonly times: number; readonly cron?: string };
};

/** The argument of `work`. The token is unique, and is also the effect, so each effect names its attempt. */
export type Shift = {
  readonly token: string;
  readonly holdMs: number;
  /** True: the worker asks for an extension half-way. */
  readonly extend?: boolean;
  readonly end: 'ack' | 'fail' | 'vanish';
};

/** The result of `work`. */
export type Worked = {
  /** When the queue responded to the request for a job. */
  readonly moment: Moment;
  readonly job: { readonly id: string; readonly attempt: number } | null;
  /** When the queue granted an extension. */
  readonly extended?: Moment;
  /** Whether the queue accepted the `ack` or `fail`. */
  readonly accepted?: boolean;
};

/** The result of `cancel`, `retry`, `schedule`, `unschedule`, `resend` and `reuse`: a request and its decision. */
export type Decided = {
  readonly request: string;
  /** The id of the job or schedule, or the token of a `take`. */
  readonly id: string;
  readonly moment: Moment;
  readonly accepted: boolean;
  /** Only for `reuse`: the first word of the refusal, such as `id-in-use`. */
  readonly reason?: string;
};

/** The result of `inspect`: the ids in two lists, and the number of jobs in each state. */
export type Inspected = Readonly<
  Record<'dead' | 'schedules', { readonly moment: Moment; readonly ids: readonly string[] }>
> & {
  readonly summary: { readonly moment: Moment; readonly counts: Readonly<Record<Job['state'], number>> };
};

/** The result of `audit`. It is complete up to `moment`. It is read in pages, so it can show some later events. */
export type Audit = {
  readonly moment: Moment;
  readonly jobs: readonly Job[];
  readonly schedules?: readonly Schedule[];
};
