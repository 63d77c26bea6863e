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
  limit,
} from '../../harness/generator/index.ts';
import type { Operation } from '../../harness/history/operation.ts';
import type { WorkloadOptions } from '../../harness/run/target/workload.ts';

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

export function limitKeyLife(
  { sparesKeys }: WorkloadOptions,
  operations: number,
  generator: Generator,
): Generator {
  return sparesKeys === true ? new UnrefusedLimit(generator, operations) : limit(operations, generator);
}
