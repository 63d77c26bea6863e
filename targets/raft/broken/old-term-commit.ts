/**
 * Wrong on purpose: a leader commits entries of earlier terms by counting replicas.
 *
 * Section 3.6.2 and figure 3.7 (figure 8 of Ongaro and Ousterhout 2014): an entry of an old term can be on a
 * majority and still be overwritten by a server whose last entry has a later term. The failure needs several
 * leaders in turn, each cut off or killed at the right moment. That is why most tests miss it.
 */
import { raftProgram, StoreNode } from '../node.ts';

class OldTermCommit extends StoreNode {
  protected override mayCommit(): boolean {
    return true;
  }
}

export const node = raftProgram(OldTermCommit);
