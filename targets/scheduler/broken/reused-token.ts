/**
 * Wrong on purpose: a token gets its attempt again, even after that attempt has ended.
 *
 * A worker that keeps its token is handed the job that it has just finished, and runs it a second time.
 */
import { Execution } from '../commands.ts';
import { schedulerProgram } from '../node.ts';

class ReusedToken extends Execution {
  protected override isStillHeld(): boolean {
    return true;
  }
}

export const node = schedulerProgram({ Execution: ReusedToken });
