/**
 * Steps as functions, and the retries around them. Only a result or a `Refusal` is an answer. After any other error or
 * a timeout, the step may have taken effect, or may still do so. Built-in steps have the same form as the user's steps,
 * so the workloads test the code that runs both.
 */
import { messageOf } from '../../harness/base/errors.ts';
import { received, type Json, type JsonObject } from '../../harness/base/json.ts';
import { Refusal, type NodeContext, type NodeTimers } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import { fits } from '../lib/sizes.ts';
import { nonJsonPart, shortened } from '../lib/user-values.ts';

/** Information about the saga, passed to a step's `run` and `compensate` functions. */
export interface StepCall {
  /** The idempotency key. It is the same for all attempts of this step and its compensation, even after a restart. */
  readonly key: string;
  /** The saga's id. */
  readonly saga: string;
  /** The results of the steps that are done so far, by name. */
  readonly results: JsonObject;
  /** Aborted when this attempt has taken too long. Pass it to `fetch`. */
  readonly signal: AbortSignal;
}

/** One kind of saga step. Both functions must be idempotent: they can be called several times with the same key. */
export interface SagaStep<Call extends StepCall = StepCall> {
  /**
   * Runs the step, and returns JSON. Throw a `Refusal` if the step had no effect and never will. The saga is then
   * compensated. After any other error, `run` is called again.
   */
  run(input: unknown, call: Call): unknown;
  /**
   * Undoes the step, and is called again after every error. `result` is undefined if no attempt of `run` has returned.
   * In that case, an attempt may have taken effect, or may still be in progress.
   */
  compensate?(input: unknown, result: unknown, call: Call & { readonly why: string }): unknown;
  /** How long `run` is retried before the saga is compensated. A plan can override this time. Default: 30,000. */
  readonly timeoutMs?: number;
}

export type Ending =
  | { readonly is: 'done'; readonly result: Json }
  | { readonly is: 'refused' | 'abandoned'; readonly why: string };

export interface Task {
  /** Names the task in the log. `at` also names it in reasons. */
  readonly about: JsonObject & { readonly at: string };
  readonly timeoutMs: number;
  /** True if an attempt repeats its own messages and enforces its own time limit, so that it needs no timer here. */
  readonly keepsTime: boolean;
  /** If false, `timeoutMs` limits only single attempts. */
  readonly mayAbandon: boolean;
  /** If false, a refusal counts as an error. */
  readonly mayRefuse: boolean;
  attempt(signal: AbortSignal, limitMs: number): unknown;
}

export const TIMEOUT_MS = 30_000;
const TIMEOUT_MS_MAX = 24 * 3600_000;
export const TIMEOUT_RULE = `must be a number from 1 to ${TIMEOUT_MS_MAX}`;
/** The time from the start of an attempt to the next. It doubles, to spare a service that is in trouble. */
const GAP_MS = { first: 100, longest: 5000 };
/** A node keeps the results of many sagas, each with up to 100 steps. */
const RESULT_BYTES_MAX = 16 * 1024;
const WHY_LENGTH_MAX = 2000;

export const TIMED_OUT = new Error('timed out');

export function isTimeout(ms: unknown): ms is number {
  return typeof ms === 'number' && ms >= 1 && ms <= TIMEOUT_MS_MAX;
}

/** Makes attempts until there is an answer, or the task is abandoned. */
export async function persist({ clock, timers, log }: NodeContext, task: Task): Promise<Ending> {
  const { about, timeoutMs, mayAbandon, mayRefuse } = task;
  const begun = clock.monotonic();
  // An attempt that cannot be abandoned gets twice the time after each timeout, so that a slow service gets to answer.
  let attemptMs = task.keepsTime ? Infinity : timeoutMs;
  for (let factor = 1; ; factor *= 2) {
    const start = clock.monotonic();
    const limitMs = mayAbandon ? Math.max(1, timeoutMs - (start - begun)) : attemptMs;
    try {
      return { is: 'done', result: copyResult(await attemptOnce(timers, limitMs, task)) };
    } catch (thrown) {
      const error = shortened(messageOf(thrown), WHY_LENGTH_MAX);
      if (thrown instanceof Refusal && mayRefuse) return { is: 'refused', why: error };
      log.warn('attempt-failed', { ...about, error });
      const now = clock.monotonic();
      const next = Math.max(now, start + Math.min(GAP_MS.first * factor, GAP_MS.longest));
      const hasTimedOut = thrown === TIMED_OUT;
      if (mayAbandon && (hasTimedOut || next >= begun + timeoutMs))
        return { is: 'abandoned', why: `no answer: ${about.at}${hasTimedOut ? '' : ` (${error})`}` };
      if (hasTimedOut) attemptMs = Math.min(2 * attemptMs, TIMEOUT_MS_MAX);
      if (next > now) await pause(timers, next - now);
    }
  }
}

/** One attempt. It rejects when its time is up, even if the function ignores the signal. */
async function attemptOnce(timers: NodeTimers, limitMs: number, task: Task): Promise<unknown> {
  const controller = new AbortController();
  if (task.keepsTime) return task.attempt(controller.signal, limitMs);
  const { promise: late, reject } = Promise.withResolvers<never>();
  const cancel = timers.after(limitMs, () => {
    reject(TIMED_OUT);
    controller.abort(TIMED_OUT);
  });
  try {
    return await Promise.race([late, task.attempt(controller.signal, limitMs)]);
  } finally {
    cancel();
  }
}

/** A copy of the value, which must survive the log unchanged. */
function copyResult(value: unknown = null): Json {
  const flaw = nonJsonPart(value);
  if (flaw !== undefined) throw new Error(`its result must be JSON, and has ${flaw}`);
  if (!fits(value as Json, RESULT_BYTES_MAX))
    throw new Error(`its result must have at most ${RESULT_BYTES_MAX} bytes as JSON`);
  return received(value as Json);
}
