/**
 * Wrong on purpose: a proposer proposes its own value, whatever the promises report.
 *
 * That makes phase 1 useless. P2b (Paxos Made Simple, section 2.2), "if a proposal with value v is chosen, then every
 * higher-numbered proposal issued by any proposer has value v", holds only if proposers adopt the reported values.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { Proposal } from '../messages.ts';
import { paxosProgram } from '../node.ts';
import { PaxosNode } from '../paxos.ts';

class OwnValue extends PaxosNode {
  protected override valueToPropose(reported: readonly Proposal[], own: Json | undefined): Json | undefined {
    return own ?? super.valueToPropose(reported, own);
  }
}

export const node = paxosProgram(OwnValue);
