/**
 * Wrong on purpose: a hint is deleted when it is sent, and not when the owner has confirmed it.
 *
 * If the owner is still out of reach, the write is gone. With sloppy quorums, a write may exist only in hints.
 */
import { Hints, type Hint } from '../hints.ts';
import { dynamoProgram } from '../program.ts';

class EagerHints extends Hints {
  protected override deliver(hint: Hint, send: () => Promise<boolean>): Promise<boolean> {
    this.forget(hint);
    return super.deliver(hint, send);
  }
}

export const node = dynamoProgram({ Hints: EagerHints });
