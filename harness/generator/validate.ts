/** Checks the steps of generators that users write, so that a bug is reported before its operation reaches a client. */
import { UsageError } from '../base/errors.ts';
import type { Operation } from '../history/operation.ts';
import type { Generator, GeneratorContext, PlannedOperation, Step, Thread } from './generator.ts';
import { isChange, isOperation } from './step.ts';
import { Wrapper } from './wrapper.ts';

type Explain = (error: unknown) => unknown;

class Validated extends Wrapper {
  readonly #explain: Explain;

  constructor(inner: Generator, explain: Explain) {
    super(inner);
    this.#explain = explain;
  }

  next(context: GeneratorContext): Step {
    try {
      const step = this.inner.next(context);
      const problem = findStepProblem(step, context);
      if (problem !== undefined) throw new UsageError(problem);
      return this.rewrap(step);
    } catch (error) {
      throw this.#explain(error);
    }
  }

  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    try {
      return super.update(context, event, thread);
    } catch (error) {
      throw this.#explain(error);
    }
  }

  protected around(inner: Generator): Generator {
    return new Validated(inner, this.#explain);
  }
}

function findStepProblem(step: Step, context: GeneratorContext): string | undefined {
  if (step === undefined || step === 'pending') return undefined;
  if (!isStep(step))
    return (
      `The generator returned ${JSON.stringify(step)}, which is not a valid step. To generate single ` +
      'operations, use op() or fromFunction().'
    );
  if (isChange(step)) return undefined;
  if (!isOperation(step))
    return Number.isFinite(step.until)
      ? undefined
      : `The generator waits until ${step.until}, which is not a time in nanoseconds.`;
  const problem = isGenerator(step.next)
    ? findOperationProblem(step.operation, context)
    : 'without a generator for the following operations: set `next`';
  return problem && `The generator returned the operation ${JSON.stringify(step.operation)}, ${problem}.`;
}

function isStep(step: unknown): boolean {
  return (
    typeof step === 'object' && step !== null && ('operation' in step || 'until' in step || 'change' in step)
  );
}

function findOperationProblem(
  { f, value, time, thread }: PlannedOperation,
  context: GeneratorContext,
): string | undefined {
  if (typeof f !== 'string' || f === '') return 'whose f is not a function name such as "read"';
  if ((value as unknown) === undefined) return 'which has no value: use null instead';
  if (!Number.isFinite(time)) return 'whose time is not a number of nanoseconds';
  if (context.free.includes(thread)) return undefined;
  return context.threads.includes(thread)
    ? 'whose thread is busy: choose one of context.free'
    : `whose thread is not one of ${context.threads.join(', ')}`;
}

export function isGenerator(value: unknown): value is Generator {
  const { next, update } = (value ?? {}) as Partial<Generator>;
  return typeof next === 'function' && typeof update === 'function';
}

/**
 * Wraps a generator and checks that each step it returns is valid.
 *
 * @param explain converts an error of the generator, or of the check, into the error to throw; keeps it by default
 * @throws UsageError, when asked for an operation, that names the operation and what is wrong with it.
 * @example validate(repeat(op('read')))
 */
export function validate(generator: Generator, explain: Explain = (error) => error): Generator {
  return new Validated(generator, explain);
}
