/**
 * The two sources of a run's client operations: the workload's generator, and a fixed list, as in a replay. Users write
 * workloads, so an exception or an invalid result becomes a UsageError that names the function and its line.
 */
import type { Invocation } from '../client/client.ts';
import { fromSteps } from '../generator/wrapper.ts';
import { HarnessError, UsageError } from '../base/errors.ts';
import type { Generator } from '../generator/generator.ts';
import { isGenerator, validate } from '../generator/validate.ts';
import { type History, isClient } from '../history/operation.ts';
import { atFunction, describeValue, describeThrown } from '../base/mistake.ts';
import { defined } from '../base/json.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Workload, WorkloadOptions } from './target/workload.ts';
import { nothing } from '../generator/basic.ts';
import { type Steppable, isSteppable, steppable } from '../generator/steppable.ts';

type OptionalGeneratorName = 'progressGenerator' | 'finalGenerator';
type FinalGeneratorOptions = Parameters<NonNullable<Workload['finalGenerator']>>[0];
type WrapError = (error: unknown) => unknown;

/** Calls the workload's function of this name, if it has one, and validates each operation of the generator. */
export function createGenerator(workload: Workload, name: 'generator', options: WorkloadOptions): Generator;
export function createGenerator<Name extends OptionalGeneratorName>(
  workload: Workload,
  name: Name,
  options: WorkloadOptions & Parameters<NonNullable<Workload[Name]>>[0],
): Generator | undefined;
export function createGenerator(
  workload: Workload,
  name: 'generator' | OptionalGeneratorName,
  options: WorkloadOptions,
): Generator | undefined {
  const userFunction: unknown = Reflect.get(workload, name);
  if (userFunction === undefined) return undefined;
  const label = `${name}() of the workload ${workload.name}`;
  const wrapError: WrapError = (error) => {
    if (error instanceof HarnessError) return error;
    const message =
      error instanceof UsageError
        ? `${label}${atFunction(userFunction)}: ${error.message}`
        : `${label} threw: ${describeThrown(error)}`;
    return new UsageError(message, { cause: error });
  };
  // The overloads guarantee that the options fit the function.
  const returned: unknown = callUserCode(() => workload[name]?.(options as FinalGeneratorOptions), wrapError);
  if (!isGenerator(returned))
    throw new UsageError(
      `${label} returned ${describeValue(returned)}${atFunction(userFunction)} instead of a generator: ` +
        "return one, such as repeat(op('read')), or fromFunction(…) around a function that returns operations",
    );
  const validated = validate(returned, wrapError);
  if (!isSteppable(returned)) return validated;
  return steppable(validated, validateOperationsOnKey(returned, wrapError));
}

function callUserCode<Result>(call: () => Result, wrapError: WrapError): Result {
  try {
    return call();
  } catch (error) {
    throw wrapError(error);
  }
}

/**
 * A steppable generator also offers separate generators for each key, so that a search can choose which key to update
 * or read after a fault (generator/steppable.ts). Returns its `operationsOnKey` with validation of those generators.
 */
function validateOperationsOnKey(
  { operationsOnKey }: Steppable,
  wrapError: WrapError,
): Steppable['operationsOnKey'] {
  const validateField = (field: string, value: unknown): Generator => {
    if (isGenerator(value)) return validate(value, wrapError);
    const expected = "expected a generator, such as repeat(op('read'))";
    throw wrapError(new UsageError(`steppable(): ${field}: ${expected}, got ${describeValue(value)}`));
  };
  return (keyIndex) => {
    const returned = callUserCode(() => operationsOnKey(keyIndex), wrapError);
    // The spread turns a missing result into an empty object, whose fields then fail with a helpful message.
    const { updates, reads, after, ...otherFields } = { ...returned };
    const validatedAfter: typeof after =
      after &&
      ((success) => validateField('after', callUserCode(() => after(success), wrapError) ?? nothing));
    const validated = { updates: validateField('updates', updates), reads: validateField('reads', reads) };
    return { ...otherFields, ...validated, after: validatedAfter };
  };
}

/** A client operation with its time and its thread. */
export interface ScheduledOperation extends Invocation {
  /** Milliseconds since the start of the test. */
  readonly at: number;
  /** The number of the client thread that performs the operation, starting at 0. */
  readonly thread: number;
  /** The node that the client sends the operation to. Default: the client's own node. */
  readonly node?: string;
}

/** Returns the client operations of a history that were invoked before `endNs`, as a list that can be played again. */
export function listRecordedOperations(
  history: History,
  concurrency: number,
  endNs: number,
): ScheduledOperation[] {
  return history
    .filter((entry) => entry.type === 'invoke' && isClient(entry) && entry.time < endNs)
    .map(({ time, process, f, value, key, node }) => ({
      at: time / NANOS_PER_MS,
      // A client's process is a number. After a call with an unknown outcome, its thread goes on under a number that
      // is `concurrency` higher.
      thread: (process as number) % concurrency,
      f,
      value,
      ...defined({ key, node }),
    }));
}

/** Gives each operation to its thread at its time. If a thread is still busy, the other threads do not wait for it. */
export function createScriptedGenerator(operations: readonly ScheduledOperation[]): Generator {
  const sortedByTime = operations.toSorted((a, b) => a.at - b.at);
  const operationsByThread = Map.groupBy(sortedByTime, ({ thread }) => thread);
  // Generators are immutable, so each step returns a new one that knows how many operations each thread has taken.
  const resume = (takenByThread: ReadonlyMap<number, number>): Generator =>
    fromSteps(({ free: freeThreads }) => {
      let earliest: ScheduledOperation | undefined;
      let hasOperationsLeft = false;
      for (const [thread, threadOperations] of operationsByThread) {
        const next = threadOperations.at(takenByThread.get(thread) ?? 0);
        if (next === undefined) continue;
        hasOperationsLeft = true;
        const isEarlier = earliest === undefined || next.at < earliest.at;
        if (isEarlier && freeThreads.includes(thread)) earliest = next;
      }
      // `pending` tells the run to ask again when a thread is free, and undefined ends the generator.
      if (earliest === undefined) return hasOperationsLeft ? 'pending' : undefined;
      const { at, thread, ...operation } = earliest;
      const takenAfterStep = new Map(takenByThread).set(thread, (takenByThread.get(thread) ?? 0) + 1);
      const time = Math.round(at * NANOS_PER_MS);
      return { operation: { ...operation, time, thread }, next: resume(takenAfterStep) };
    });
  return resume(new Map());
}
