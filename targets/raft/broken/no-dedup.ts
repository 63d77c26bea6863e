/**
 * Wrong on purpose: every copy of a command is applied.
 *
 * Section 6.3: a client without an answer sends its command again, although the first copy may have been
 * committed. Without the session table the command takes effect twice.
 */
import type { Command, Outcome } from '../../lib/replicated-log/state-machine.ts';
import { raftProgram, StoreNode } from '../node.ts';

class NoDedup extends StoreNode {
  protected override applyCommand(index: number, command: Command | null): Outcome {
    const hasSession = command !== null && command.f !== 'open-session';
    return super.applyCommand(index, hasSession ? { ...command, once: null } : command);
  }
}

export const node = raftProgram(NoDedup);
