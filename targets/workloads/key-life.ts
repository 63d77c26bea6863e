/**
 * Limits the operations on one key, not counting those that fail. Nodes reject many requests during a failover. If
 * those counted, clients would move on to unwritten keys before the new leader serves, and would miss lost writes.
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

class KeyLife extends Wrapper {
  readonly #remaining: number;

  constructor(inner: Generator, remaining: number) {
    super(inner);
    this.#remaining = remaining;
  }

  next(context: GeneratorContext): Step {
    if (this.#remaining === 0) return undefined;
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    return { operation: step.operation, next: new KeyLife(step.next, this.#remaining - 1) };
  }

  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const inner = this.inner.update(context, event, thread);
    return event.type === 'fail' ? new KeyLife(inner, this.#remaining + 1) : this.replaceInner(inner);
  }

  protected around(inner: Generator): Generator {
    return new KeyLife(inner, this.#remaining);
  }
}

export const limitKeyLife = (operations: number, generator: Generator): Generator =>
  new KeyLife(generator, operations);
