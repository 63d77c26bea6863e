/**
 * Wrong on purpose: the orchestrator gives up on a pivot whose answer is late, as on any step before it.
 *
 * The pivot may be done by then, and is compensated. But a pivot is a step that cannot be taken back, such as a payment
 * to a stranger or a parcel that has left.
 */
import { Execution } from '../execution.ts';
import { sagaProgram } from '../program.ts';
import type { Step } from '../request.ts';

class CompensatedPivot extends Execution {
  protected override mayAbandon(step: Step): boolean {
    return step.pivot === true || super.mayAbandon(step);
  }
}

export const node = sagaProgram({ Execution: CompensatedPivot });
