/** The smallest generators: single operations and functions, and combinators that change operations one by one. */
import type { Invocation } from '../client/client.ts';
import { UsageError } from '../base/errors.ts';
import type { Json } from '../base/json.ts';
import type { Random } from '../base/random.ts';
import { requireCount } from './arguments.ts';
import { StreamContext } from './context.ts';
import { type Draws, labelled } from './draws.ts';
import type { Generator, GeneratorContext, OperationStep, PlannedOperation, Step } from './generator.ts';
import { isOperation } from './step.ts';
import { Wrapper, fromSteps, OnNextOperation, intercept } from './wrapper.ts';

const REJECTIONS_MAX = 10_000;

/** A generator that produces no operations. */
export const nothing: Generator = fromSteps(() => undefined);

/**
 * A value, or a function that picks a value at random. The function must have no side effects other than using
 * `random`, because it can be called several times for one operation.
 */
export type ValueSource = Json | ((random: Random, context: GeneratorContext) => Json);

/** What a `fromFunction` callback returns: the next operation, `pending` for "not now", or undefined for "no more". */
export type FunctionAnswer = Invocation | 'pending' | undefined;

function invokeNow(
  context: GeneratorContext,
  { f, value, key }: Invocation,
  next: Generator,
): OperationStep | 'pending' {
  const { time, free } = context;
  if (free.length === 0) return 'pending';
  const thread = free.length === 1 ? free[0] : context.random.pick(free);
  const operation = key === undefined ? { f, value, time, thread } : { f, value, key, time, thread };
  return { operation, next };
}

/**
 * Generates one operation immediately, on any idle thread. The value is a constant (default: null), or a function that
 * picks it at random.
 *
 * @example op('cas', (random) => [random.int(5), random.int(5)])
 */
export function op(f: string, value: ValueSource = null): Generator {
  return fromSteps((context) => {
    if (context.free.length === 0) return 'pending';
    const argument = typeof value === 'function' ? value(context.random, context) : value;
    return invokeNow(context, { f, value: argument }, nothing);
  });
}

/**
 * Generates operations by calling a function until it returns undefined. Its first argument is the number of operations
 * so far. It must have no side effects other than using `context.random`, because it can be called several times for
 * one operation.
 * @example
 * const writes = fromFunction((index, { random }) => ({ f: 'write', key: random.int(5), value: index }));
 */
export function fromFunction(
  answer: (index: number, context: GeneratorContext) => FunctionAnswer,
): Generator {
  const startAt = (index: number): Generator =>
    fromSteps((context) => {
      if (context.free.length === 0) return 'pending';
      const invocation = answer(index, context);
      if (invocation === undefined || invocation === 'pending') return invocation;
      return invokeNow(context, invocation, startAt(index + 1));
    });
  return startAt(0);
}

/**
 * Stops a generator after the given number of operations.
 *
 * @throws UsageError if the limit is not an integer of at least 0.
 * @example limit(3, repeat(op('read')))
 */
export function limit(operations: number, generator: Generator): Generator {
  requireCount('The operation count of limit()', operations, 0);
  if (operations === 0) return nothing;
  return new OnNextOperation(generator, ({ operation, next }) => ({
    operation,
    next: limit(operations - 1, next),
  }));
}

/**
 * Stops a generator after its first operation.
 *
 * @example once(mix(op('read'), op('write', 1)))
 */
export function once(generator: Generator): Generator {
  return limit(1, generator);
}

class Repeat extends Wrapper {
  readonly #original: Generator;
  readonly #taken: number;
  /** Each repetition gets its own seed. The inner streams restart, and would otherwise repeat their random numbers. */
  #draws: Draws | undefined;

  constructor(inner: Generator, original: Generator, taken: number) {
    super(inner);
    this.#original = original;
    this.#taken = taken;
  }

  next(context: GeneratorContext): Step {
    const draws = (this.#draws ??= labelled(this.#taken));
    const step = this.inner.next(new StreamContext(context, draws.seedIn(context.seed), 0, draws));
    if (!isOperation(step)) return this.rewrap(step);
    return { operation: step.operation, next: new Repeat(this.#original, this.#original, this.#taken + 1) };
  }

  protected around(inner: Generator): Generator {
    return new Repeat(inner, this.#original, this.#taken);
  }
}

/**
 * Repeats the first operation of a generator, with new random values each time. Never ends unless `times` is given. Use
 * `cycle` to repeat all operations of a generator.
 *
 * @example repeat(op('write', (random) => random.int(5)))
 */
export function repeat(generator: Generator, times?: number): Generator {
  const repeated = new Repeat(generator, generator, 0);
  return times === undefined ? repeated : limit(times, repeated);
}

/**
 * Changes the name, value and key of every operation with a pure function. Time and thread stay the same.
 *
 * @example map((operation) => ({ ...operation, key: 'x' }), repeat(op('read')))
 */
export function map(change: (operation: PlannedOperation) => Invocation, generator: Generator): Generator {
  return new OnNextOperation(generator, (step) => {
    const { time, thread } = step.operation;
    const { f, value, key } = change(step.operation);
    const operation = key === undefined ? { f, value, time, thread } : { f, value, key, time, thread };
    return { operation, next: map(change, step.next) };
  });
}

/**
 * Keeps only the operations that a pure function accepts. The others are skipped.
 *
 * @throws UsageError, when asked for an operation, if the function rejects 10,000 in a row.
 * @example filter((operation) => operation.f === 'read', mix(repeat(op('read')), repeat(op('write', 1))))
 */
export function filter(accepts: (operation: PlannedOperation) => boolean, generator: Generator): Generator {
  return intercept(generator, (inner, context) => {
    let rest = inner;
    for (let rejected = 0; rejected < REJECTIONS_MAX; rejected++) {
      const step = rest.next(context);
      if (!isOperation(step) || accepts(step.operation)) return step;
      rest = step.next;
    }
    throw new UsageError(
      `A generator's filter rejected ${REJECTIONS_MAX} operations in a row: make the predicate accept some ` +
        'operations, or wrap the inner generator in limit().',
    );
  });
}
