/**
 * Wrong on purpose: a server that believes it leads answers reads from its own state at once.
 *
 * In section 6.4 a leader first asks a majority, because it may have been deposed without knowing it, and
 * waits for its own no-op, because its commit index may lag. Without these steps reads can be stale.
 */
import type { Outcome, Query } from '../../lib/replicated-log/state-machine.ts';
import { raftProgram, StoreNode } from '../node.ts';

class LocalReads extends StoreNode {
  protected override read(query: Query): Promise<Outcome> {
    this.requireLeadership();
    return Promise.resolve(this.machine.read(query));
  }
}

export const node = raftProgram(LocalReads);
