/**
 * Wrong on purpose: recovery takes the first reported value.
 *
 * In classic Paxos all votes of a round are for one value, so any of them will do. In a fast round they can differ.
 * Rule O4 (section 3.1 of "Fast Paxos") has the coordinator take the one value for which a fast quorum may have voted.
 */
import type { Entry } from '../entry.ts';
import { fastPaxosProgram } from '../node.ts';
import { FastPaxosNode } from '../fast-paxos.ts';
import { highestRound } from '../quorums.ts';
import type { Vote } from '../votes.ts';

class AnyReportedValue extends FastPaxosNode {
  protected override valueToRecover(votes: readonly Vote[], heard: number): Entry {
    return highestRound(votes).at(0)?.entry ?? super.valueToRecover(votes, heard);
  }
}

export const node = fastPaxosProgram(AnyReportedValue);
