/**
 * Wrong on purpose: a leader treats every entry in its own log as committed, and answers the client before
 * the entry is replicated.
 *
 * Section 3.5: an entry is committed once a majority has stored it. An entry that only the leader has is lost
 * with the leader, although the client was told that it succeeded.
 */
import { raftProgram, StoreNode } from '../node.ts';

class EarlyAck extends StoreNode {
  protected override replicatedIndex(): number {
    return this.log.lastIndex;
  }
}

export const node = raftProgram(EarlyAck);
