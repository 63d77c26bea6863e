/**
 * The base class of combinators that wrap a single generator. Events go to the inner generator. If an event leaves it
 * unchanged, the combinator returns itself, so most events cost nothing.
 */
import type { Operation } from '../history/operation.ts';
import type { Generator, GeneratorContext, Step, Thread } from './generator.ts';
import { isChange, isOperation } from './step.ts';

/** Base class for a combinator around one generator. Subclasses implement `next` and `around`. */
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

  /** The step of the generator inside, with this combinator around the remaining generator. */
  protected rewrap(step: Step): Step {
    if (isOperation(step)) return { operation: step.operation, next: this.around(step.next) };
    return isChange(step) ? { change: this.around(step.change) } : step;
  }

  protected replaceInner(inner: Generator): Generator {
    return inner === this.inner ? this : this.around(inner);
  }
}
