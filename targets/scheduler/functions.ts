/**
 * The plain functions that jobs can name, and how their results become reports to the queue. A result is checked in the
 * function's own thread, because copying it out would silently turn a Map into `{}`.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import type { NodeFunction, NodeFunctions } from '../../harness/node/program.ts';
import type { Assignment } from './commands.ts';
import { shortened } from '../lib/user-values.ts';
import { findFlaw } from './values.ts';

/** An error quotes at most this many characters of the input, and of the reason. */
const QUOTED_MAX = 300;

/** A synchronous function from a job's input to its result. Both are JSON. It may run several times for one job. */
export type JobFunction = (input: never, job: { readonly id: string; readonly attempt: number }) => Json;

type Result = { readonly effect: Json } | { readonly error: string };

/** Every scheduler has this function, so that the workload can run on it. */
export function sum(numbers: Json): number {
  if (!Array.isArray(numbers)) throw new TypeError('expected a list of numbers');
  return (numbers as readonly Json[]).reduce<number>((total, number) => total + Number(number), 0);
}

export function nodeFunctionOf(run: JobFunction): NodeFunction {
  return ({ value }): { readonly value: Result } => {
    const { input, id, attempt } = value as Assignment;
    const effect: unknown = run(input as never, { id, attempt });
    // A promise that rejects later would end the thread.
    if (effect instanceof Promise) effect.catch(() => undefined);
    const flaw = findFlaw(effect);
    if (flaw === undefined) return { value: { effect: effect as Json } };
    return { value: { error: `must return plain JSON, but returned ${flaw}` } };
  };
}

export async function perform(
  functions: NodeFunctions,
  job: Assignment,
): Promise<[f: string, body: JsonObject]> {
  const { id, attempt, input, deadlineMs } = job;
  const name = String(job.function);
  const outcome = await functions.run(name, { value: job }, deadlineMs);
  const result = outcome.kind === 'returned' ? (outcome.value as Result) : outcome;
  if ('effect' in result) return ['ack', { id, attempt, effect: result.effect }];
  const error =
    `the function ${name} ${shortened(result.error, QUOTED_MAX)} ` +
    `(input ${shortened(JSON.stringify(input), QUOTED_MAX)}, attempt ${attempt})`;
  return ['fail', { id, attempt, error }];
}
