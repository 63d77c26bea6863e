/**
 * Wrong on purpose: a server grants votes and pre-votes to any candidate, however old its log.
 *
 * Section 3.6.1: a server votes only for a candidate whose log is at least as up to date as its own. Without
 * this rule a leader can lack committed entries, and its followers replace theirs with its log.
 */
import { raftProgram, StoreNode } from '../node.ts';

class StaleVote extends StoreNode {
  protected override isUpToDate(): boolean {
    return true;
  }
}

export const node = raftProgram(StaleVote);
