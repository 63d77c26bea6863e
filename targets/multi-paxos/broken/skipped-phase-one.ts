/**
 * Wrong on purpose: a new leader runs phase 1 only for the slots in its own log, and treats all later ones as free.
 *
 * Paxos Made Simple, section 3: a new leader executes phase 1 for all slots. In slots where it accepted
 * nothing itself, other acceptors may have accepted a command, and that command may be chosen.
 * Implementations that run phase 1 "up to the end of the log" have this bug.
 */
import type { Command } from '../../lib/replicated-log/state-machine.ts';
import type { Reports } from '../candidate.ts';
import { PaxosNode } from '../multi-paxos.ts';
import { paxosProgram } from '../node.ts';

class SkippedPhaseOne extends PaxosNode {
  protected override openSlots(reports: Reports): ReadonlyMap<number, Command | null> {
    return new Map([...super.openSlots(reports)].filter(([slot]) => slot <= this.log.last));
  }
}

export const node = paxosProgram(SkippedPhaseOne);
