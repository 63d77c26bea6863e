/**
 * Wrong on purpose: steps are compensated in the order in which they were done.
 *
 * A later step may depend on an earlier one. So its compensation must come first, while everything that it was built on
 * is still there.
 *
 * This orchestrator also abandons and compensates the pivot. In the workload `trip`, the pivot is the only later step
 * whose compensation can come in the wrong order.
 */
import { Execution } from '../execution.ts';
import { sagaProgram } from '../program.ts';
import type { SagaPlan, Step } from '../request.ts';

class ForwardCompensation extends Execution {
  protected override backwards(parts: readonly SagaPlan[]): readonly SagaPlan[] {
    return parts;
  }

  protected override mayAbandon(step: Step): boolean {
    return step.pivot === true || super.mayAbandon(step);
  }
}

export const node = sagaProgram({ Execution: ForwardCompensation });
