/**
 * Calls the functions of a job, and names the function and the record when one goes wrong.
 *
 * A function that never ends or uses up memory is stopped from outside, and leaves only a count of steps. Tasks are
 * deterministic. So the worker runs the task again, and this class stops at that step, just before the call.
 */
import { messageOf } from '../../harness/base/errors.ts';
import { shortened } from '../lib/user-values.ts';
import { JobError, type Count, type Stop } from './protocol.ts';

const SHOWN_MAX = 200;
/** A generator that yields more for one record is assumed to be endless. */
const YIELDS_MAX = 1_000_000;

/** A job's function. Its declared types are not trusted. */
export type UserFunction = (...inputs: never[]) => unknown;

/** Takes the records of a partition one by one. Throws a WrongRecord if it cannot use one. */
export type Sink = (record: unknown) => void;

/** Says what is wrong with a record. The job's error blames the last function that produced the record. */
export class WrongRecord extends Error {
  constructor(record: unknown, expected: string) {
    super(`${shown(record)} instead of ${expected}`);
  }
}

/** Wraps the job's functions for one task, and counts their steps and accumulators. */
export class UserCode {
  #partition: number;
  readonly #step: () => void;
  readonly #stopped: Stop | undefined;
  /** One entry for each function that was wrapped, in that order. */
  readonly counts: Count[] = [];
  #counters: Record<string, number> = {};
  /** Counts the starts and ends of calls, so it is odd while a function runs. */
  #steps = 0;

  constructor(partition: number, step: () => void, stopped: Stop | undefined) {
    this.#partition = partition;
    this.#step = step;
    this.#stopped = stopped;
  }

  get steps(): number {
    return this.#steps;
  }

  /** The functions that `open` wraps count for this partition instead of the task's own. */
  within<T>(partition: number, open: () => T): T {
    const previous = this.#partition;
    this.#partition = partition;
    const opened = open();
    this.#partition = previous;
    return opened;
  }

  count(name: string, amount: number): void {
    this.#counters[name] = (this.#counters[name] ?? 0) + amount;
  }

  /** Wraps a function that returns one result. `label` must be unique in the job, such as `map of round 2`. */
  one<T>(label: string, code: UserFunction, take: (result: unknown) => T): (a: unknown, b?: unknown) => T {
    return this.#wrap(label, code, (result) => result, take);
  }

  many(label: string, code: UserFunction, sink: Sink): (a: unknown, b?: unknown) => void {
    return this.#wrap(label, code, listOf, (records) => {
      for (const record of records) sink(record);
    });
  }

  /** @param finish post-processes the result. It counts as job code, because a generator's body runs in it. */
  #wrap<R, T>(
    label: string,
    code: UserFunction,
    finish: (result: unknown) => R,
    take: (result: R) => T,
  ): (a: unknown, b?: unknown) => T {
    if (typeof code !== 'function') throw new JobError(`${label} is ${shown(code)} instead of a function`);
    const call = code as (a: unknown, b: unknown) => unknown;
    const counters = Object.create(null) as Record<string, number>;
    this.counts.push({ source: `${label}/${this.#partition}`, counters });
    const name = code.name === '' || label.startsWith(code.name) ? label : `${code.name} (${label})`;
    const blame = (what: string, a: unknown, b: unknown): JobError =>
      new JobError(`function ${name} ${what}, on record ${shown(b === undefined ? a : [a, b])}`);
    return (a, b) => {
      this.#step();
      if (++this.#steps === this.#stopped?.steps) throw blame(this.#stopped.error, a, b);
      this.#counters = counters;
      try {
        const result = finish(synchronous(call(a, b)));
        this.#step();
        this.#steps++;
        return take(result);
      } catch (error) {
        throw error instanceof JobError ? error : blame(describeError(error), a, b);
      }
    };
  }
}

/** Describes an error in words that complete the sentence "The function …". */
export function describeError(error: unknown): string {
  if (error instanceof WrongRecord) return `returned ${error.message}`;
  if (!(error instanceof Error)) return `threw ${shown(error)}`;
  return `threw ${error.name}: ${shortened(messageOf(error), SHOWN_MAX)}`;
}

/** Throws a WrongRecord for a promise. */
export function synchronous(result: unknown): unknown {
  if (!(result instanceof Promise)) return result;
  // A rejection without a handler would end the node.
  result.catch(() => undefined);
  throw new WrongRecord(result, 'its result (it must not be async)');
}

function listOf(result: unknown): readonly unknown[] {
  if (Array.isArray(result)) return result;
  if (typeof result !== 'object' || result === null || !(Symbol.iterator in result))
    throw new WrongRecord(result, 'a list of records');
  const records: unknown[] = [];
  for (const record of result as Iterable<unknown>) {
    if (records.push(record) > YIELDS_MAX) throw new WrongRecord(result, `at most ${YIELDS_MAX} records`);
  }
  return records;
}

/** Formats a value for an error message: JSON, with names for the values that JSON would hide. */
export function shown(value: unknown): string {
  try {
    const withNames = (_key: string, part: unknown): unknown => nonJsonName(part) ?? part;
    return nonJsonName(value) ?? shortened(JSON.stringify(value, withNames), SHOWN_MAX);
  } catch {
    return '<circular object>';
  }
}

function nonJsonName(value: unknown): string | undefined {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : `<${value}>`;
  if (typeof value !== 'object') return `<${typeof value}>`;
  return Symbol.toStringTag in value ? `<${String(value[Symbol.toStringTag])}>` : undefined;
}
