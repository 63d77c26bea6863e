/**
 * Wrong on purpose: a leader treats every rejection of its entries as outdated, and sends from the same index again.
 *
 * Section 3.5: "after a rejection, the leader decrements nextIndex and retries". Without that, a follower whose log is
 * behind when a leader is elected never catches up. No data is lost, but commitment stops once every majority needs
 * that follower.
 */
import type { NodeId } from '../../../harness/node/program.ts';
import type { AppendReject } from '../messages.ts';
import { raftProgram, StoreNode } from '../node.ts';

/** Lower than every log index, so it never matches the index that the leader is probing. */
const OUTDATED_INDEX = -1;

class NoBackUp extends StoreNode {
  protected override onAppendReject(from: NodeId, reject: AppendReject): void {
    super.onAppendReject(from, { ...reject, previousIndex: OUTDATED_INDEX });
  }
}

export const node = raftProgram(NoBackUp);
