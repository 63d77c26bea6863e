/**
 * Wrong on purpose: a server that enters a new term keeps its vote from an old one.
 *
 * Section 3.4: a server has one vote in each term, so a new term must reset it ("thereby resetting votedFor",
 * in J. Gjengset's "Students' Guide to Raft"). The mistake breaks no safety property. But once every server
 * has voted for itself or for a server that is down, no candidate can win again.
 */
import type { NodeId } from '../../../harness/node/program.ts';
import { raftProgram, StoreNode } from '../node.ts';

class KeptVote extends StoreNode {
  protected override enterTerm(term: number, vote: NodeId | null): void {
    super.enterTerm(term, vote ?? this.vote);
  }
}

export const node = raftProgram(KeptVote);
