/**
 * The base class of combinators that wrap a single generator. Events go to the inner generator. If an event leaves it
 * unchanged, the combinator returns itself, so most events cost nothing. Combinators with little or no state need
 * no class of their own: they use `fromSteps`, `intercept` or `OnNextOperation`.
 */
import type { Operation } from '../history/operation.ts';
import type { Generator, GeneratorContext, OperationStep, Step, Thread } from './generator.ts';
import { isChange, isOperation } from './step.ts';

/** The base class for your own generator that wraps another generator. Subclasses implement `next` and `around`. */
export abstract class Wrapper implements Generator {
  // Only declared: a field definition would run for every subclass, which V8 cannot make fast.
  declare protected readonly inner: Generator;

  constructor(inner: Generator) {
    this.inner = inner;
  }

  abstract next(context: GeneratorContext): Step;

  /** The same combinator, in its present state, around another generator. */
  protected abstract around(inner: Generator): Generator;

  update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    return this.replaceInner(this.inner.update(context, event, thread));
  }

  protected rewrap(step: Step): Step {
    if (isOperation(step)) return { operation: step.operation, next: this.around(step.next) };
    return isChange(step) ? { change: this.around(step.change) } : step;
  }

  protected replaceInner(inner: Generator): Generator {
    return inner === this.inner ? this : this.around(inner);
  }
}

/** A generator without an inner one. It ignores events, and its steps come from this pure function. */
export function fromSteps(next: (context: GeneratorContext) => Step): Generator {
  const generator: Generator = { next, update: () => generator };
  return generator;
}

type Interceptor = (inner: Generator, context: GeneratorContext) => Step;

class Intercepted extends Wrapper {
  readonly #next: Interceptor;

  constructor(inner: Generator, next: Interceptor) {
    super(inner);
    this.#next = next;
  }

  next(context: GeneratorContext): Step {
    return this.rewrap(this.#next(this.inner, context));
  }

  protected around(inner: Generator): Generator {
    return new Intercepted(inner, this.#next);
  }
}

/** A combinator without state. For every step, `next` is called with what remains of the generator. */
export function intercept(generator: Generator, next: Interceptor): Generator {
  return new Intercepted(generator, next);
}

/** Replaces the next step of `inner` that has an operation. The new step's `next` says how the generator continues. */
export class OnNextOperation extends Wrapper {
  readonly #replace: (step: OperationStep) => OperationStep;

  constructor(inner: Generator, replace: (step: OperationStep) => OperationStep) {
    super(inner);
    this.#replace = replace;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    return isOperation(step) ? this.#replace(step) : this.rewrap(step);
  }

  protected around(inner: Generator): Generator {
    return new OnNextOperation(inner, this.#replace);
  }
}
