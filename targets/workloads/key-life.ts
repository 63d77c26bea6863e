/**
 * Limits the operations on one key. Nodes refuse many requests during a failover. If those requests used up the key,
 * the clients would read only unwritten keys from the new leader, and would miss lost writes.
 */
import {
  type Generator,
  type GeneratorContext,
  type Step,
  type Thread,
  Wrapper,
  isOperation,
} from '../../harness/generator/index.ts';
import type { Operation } from '../../harness/history/operation.ts';

class UnrefusedLimit extends Wrapper {
  readonly #left: number;

  constructor(inner: Generator, left: number) {
    super(inner);
    this.#left = left;
  }

  next(context: GeneratorContext): Step {
    if (this.#left === 0) return undefined;
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    return { operation: step.operation, next: new UnrefusedLimit(step.next, this.#left - 1) };
  }

  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const inner = this.inner.update(context, event, thread);
    return event.type === 'fail' ? new UnrefusedLimit(inner, this.#left + 1) : this.replaceInner(inner);
  }

  protected around(inner: Generator): Generator {
    return new UnrefusedLimit(inner, this.#left);
  }
}

export const limitKeyLife = (operations: number, generator: Generator): Generator =>
  new UnrefusedLimit(generator, operations);
