/** Helpers for steps and events: they classify steps, apply changes, and forward events. */
import { HarnessError } from '../base/errors.ts';
import type { Operation } from '../history/operation.ts';
import { QuestionContext } from './context.ts';
import type {
  ChangeStep,
  Generator,
  GeneratorContext,
  OperationStep,
  Step,
  Thread,
  WaitStep,
} from './generator.ts';

const CHANGES_MAX = 10_000;

/** Returns whether the step invokes an operation. */
export function isOperation(step: Step): step is OperationStep {
  return typeof step === 'object' && 'operation' in step;
}

export function isChange(step: Step): step is ChangeStep {
  return typeof step === 'object' && 'change' in step;
}

/** Returns when the step is due, in nanoseconds since the start of the test. */
export function timeOf(step: OperationStep | WaitStep): number {
  return 'operation' in step ? step.operation.time : step.until;
}

export function rewrap(step: Step, around: (next: Generator) => Generator): Step {
  if (isOperation(step)) return { operation: step.operation, next: around(step.next) };
  return isChange(step) ? { change: around(step.change) } : step;
}

/** Passes an event to each generator. Returns the same array if none of them changed. */
export function updateAll(
  generators: readonly Generator[],
  context: GeneratorContext,
  event: Operation,
  thread: Thread,
): readonly Generator[] {
  let updated: Generator[] | undefined;
  let index = 0;
  for (const generator of generators) {
    const after = generator.update(context, event, thread);
    if (after !== generator) {
      updated ??= [...generators];
      updated[index] = after;
    }
    index++;
  }
  return updated ?? generators;
}

/** The result of `settle`: a generator and its next step. */
export interface Settled {
  /** The generator after all `ChangeStep`s were applied. */
  readonly generator: Generator;
  /** The generator's next step. */
  readonly step: Exclude<Step, ChangeStep>;
}

/**
 * Returns the first step of a generator that is not a `ChangeStep`. Use this function instead of calling `next`
 * directly.
 *
 * @throws HarnessError if the generator changes for ever.
 */
export function settle(generator: Generator, context: GeneratorContext): Settled {
  let current = generator;
  for (let changes = 0; changes < CHANGES_MAX; changes++) {
    const step = current.next(new QuestionContext(context));
    if (!isChange(step)) return { generator: current, step };
    current = step.change;
  }
  throw new HarnessError(
    `The generator changed ${CHANGES_MAX} times in a row at ${context.time} ns without producing an operation. ` +
      'Look for a nested generator that restarts endlessly.',
  );
}
