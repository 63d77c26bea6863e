/**
 * Wrong on purpose: term and vote are kept in memory only.
 *
 * Section 3.8: both must be on stable storage before the server answers. A server that forgets its vote in a
 * restart can vote twice in one term, so a term can have two leaders.
 */
import { raftProgram, StoreNode } from '../node.ts';

class VolatileVote extends StoreNode {
  protected override persistHardState(): void {
    // Writes nothing to disk.
  }
}

export const node = raftProgram(VolatileVote);
