/**
 * Wrong on purpose: a leader executes chosen commands at once, although an earlier slot may not be chosen yet.
 *
 * Paxos Made Simple, section 3: "the leader cannot execute" a command before it knows the commands of all
 * earlier slots. Slots are decided independently and in any order. A leader that does not wait executes
 * commands in a different order from the other nodes.
 */
import { PaxosNode } from '../multi-paxos.ts';
import { paxosProgram } from '../node.ts';

class GapSkip extends PaxosNode {
  protected override mayApply(): boolean {
    return true;
  }
}

export const node = paxosProgram(GapSkip);
