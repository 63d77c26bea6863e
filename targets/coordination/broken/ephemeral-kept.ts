/**
 * Wrong on purpose: a session ends, but its ephemeral nodes stay.
 *
 * No safety property breaks. But a lock whose holder died is never released, because its node stays first in line.
 */
import type { StateMachine } from '../../lib/replicated-log/state-machine.ts';
import { coordinationProgram } from '../node.ts';
import { CoordinationServer } from '../server.ts';
import { Tree } from '../tree.ts';

class KeepingTree extends Tree {
  protected override sessionEnded(): void {
    // Deletes nothing.
  }
}

class EphemeralKept extends CoordinationServer {
  protected override createMachine(): StateMachine {
    return new KeepingTree();
  }
}

export const node = coordinationProgram(EphemeralKept);
