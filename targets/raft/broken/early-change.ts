/**
 * Wrong on purpose: a leader changes the members before it has committed an entry of its own term.
 *
 * The dissertation's section 4.1 originally has this bug (D. Ongaro, "bug in single-server membership
 * changes", raft-dev, July 2015). Two successive leaders can both start from the same old configuration, and
 * each change it by one server. The two resulting configurations can have majorities without a common server.
 */
import { raftProgram, StoreNode } from '../node.ts';

class EarlyChange extends StoreNode {
  protected override mayChangeMembers(): boolean {
    return this.log.membersIndex <= this.commitIndex;
  }
}

export const node = raftProgram(EarlyChange);
