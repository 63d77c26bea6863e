/**
 * Pace and time limits. Arguments are in milliseconds. Asking a generator twice gives the same times, because its
 * schedule changes only when an operation is taken.
 */
import { NANOS_PER_MS } from '../base/time.ts';
import { requireAmount } from './arguments.ts';
import { defer } from './defer.ts';
import type { Generator, GeneratorContext, PlannedOperation, Step } from './generator.ts';
import { isChange, isOperation, timeOf } from './step.ts';
import { Wrapper, fromSteps, OnNextOperation, intercept } from './wrapper.ts';

function toNanos(ms: number): number {
  return Math.round(ms * NANOS_PER_MS);
}

function noEarlierThan(operation: PlannedOperation, time: number): PlannedOperation {
  if (operation.time >= time) return operation;
  const { f, value, key, thread } = operation;
  return key === undefined ? { f, value, time, thread } : { f, value, key, time, thread };
}

class Stagger extends Wrapper {
  readonly #meanNs: () => number;
  readonly #due: number;

  constructor(inner: Generator, meanNs: () => number, due: number) {
    super(inner);
    this.#meanNs = meanNs;
    this.#due = due;
  }

  next(context: GeneratorContext): Step {
    // The gap is drawn first, so that it does not depend on the draws of the inner generator.
    const gap = Math.round(context.random.between(0, 2 * this.#meanNs()));
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    return {
      operation: noEarlierThan(step.operation, this.#due),
      next: new Stagger(step.next, this.#meanNs, this.#due + gap),
    };
  }

  protected around(inner: Generator): Generator {
    return new Stagger(inner, this.#meanNs, this.#due);
  }
}

/**
 * Spreads operations over time, `meanMs` apart on average. The gap between two operations is picked at random between 0
 * and twice the mean, over all threads together. The first operation comes at once. The schedule depends only on the
 * seed: an operation that is late because no thread was idle does not delay the next ones, and the clients catch up.
 *
 * @throws UsageError if the mean is not above zero.
 * @example stagger(100, repeat(op('read')))
 */
export function stagger(meanMs: number, generator: Generator): Generator {
  requireAmount('The mean of stagger, in milliseconds,', meanMs, 'above zero');
  return staggerBy(() => meanMs, generator);
}

/** Like `stagger`, with a mean that may change during the run. */
export function staggerBy(meanMs: () => number, generator: Generator): Generator {
  return defer(({ time }) => new Stagger(generator, () => toNanos(meanMs()), time));
}

/**
 * Sets the average number of operations per second, over all threads together. Spreads operations like `stagger`.
 *
 * @throws UsageError if the rate is not above zero.
 * @example rate(50, repeat(op('read')))
 */
export function rate(perSecond: number, generator: Generator): Generator {
  requireAmount('The rate, in operations per second,', perSecond, 'above zero');
  return stagger(1000 / perSecond, generator);
}

/**
 * Keeps at least `gapMs` between any two operations, across all threads. The first one comes at once. Unlike `stagger`,
 * it has no schedule to catch up with.
 *
 * @example delay(100, repeat(op('read')))
 */
export function delay(gapMs: number, generator: Generator): Generator {
  requireAmount('The delay, in milliseconds,', gapMs, 'zero allowed');
  const notBefore = (earliest: number, inner: Generator): Generator =>
    new OnNextOperation(inner, (step) => {
      const operation = noEarlierThan(step.operation, earliest);
      return { operation, next: notBefore(operation.time + toNanos(gapMs), step.next) };
    });
  return notBefore(0, generator);
}

/**
 * A pause without operations, for use in sequences. In `sequence(a, sleep(5_000), b)` it counts from the last
 * invocation of `a`; in `phases(a, sleep(5_000), b)` it counts from the last completion.
 *
 * @example sequence(op('start'), sleep(5_000), op('stop'))
 */
export function sleep(ms: number): Generator {
  requireAmount('The sleep, in milliseconds,', ms, 'zero allowed');
  return defer((start) => {
    const until = start.time + toNanos(ms);
    return fromSteps(({ time }) => (time >= until ? undefined : { until }));
  });
}

/** Stops the generator at the deadline, in nanoseconds since the start of the test. Stalls can move it. */
export function withDeadline(
  generator: Generator,
  deadline: (context: GeneratorContext) => number,
): Generator {
  return intercept(generator, (inner, context) => {
    const end = deadline(context);
    if (context.time >= end) return undefined;
    const step = inner.next(context);
    if (step === undefined || isChange(step)) return step;
    // An operation beyond the limit may still be replaced by an earlier one, when a thread becomes idle.
    if (step === 'pending' || timeOf(step) >= end) return { until: end };
    return step;
  });
}

/**
 * Stops the generator after `ms`, counted from the moment when it is first asked for an operation. Operations that are
 * running then may complete.
 *
 * @example timeLimit(30_000, repeat(op('read')))
 */
export function timeLimit(ms: number, generator: Generator): Generator {
  requireAmount('The time limit, in milliseconds,', ms, 'zero allowed');
  return defer(({ time }) => withDeadline(generator, () => time + toNanos(ms)));
}
