/**
 * Wrong on purpose: a new leader reads at its commit index before its own no-op is committed.
 *
 * Section 6.4, step 1: a new leader has all committed entries, but does not know which ones are committed
 * until it commits an entry of its own term. Until then its commit index can lag behind the writes that its
 * predecessor acknowledged. Reads are stale then, even if a majority confirms the leader.
 */
import { raftProgram, StoreNode } from '../node.ts';

class EarlyReadIndex extends StoreNode {
  protected override readIndex(): number {
    return this.commitIndex;
  }
}

export const node = raftProgram(EarlyReadIndex);
