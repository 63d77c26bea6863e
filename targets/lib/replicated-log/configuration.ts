/**
 * The voting members of a cluster and their majorities. All protocols here count majorities with this class.
 * Any two majorities have a member in common; that is what makes the protocols safe.
 */
import type { NodeId } from '../../../harness/node/program.ts';

export class Configuration {
  readonly voters: readonly NodeId[];
  readonly majority: number;

  constructor(voters: readonly NodeId[]) {
    this.voters = voters;
    this.majority = Math.floor(voters.length / 2) + 1;
  }

  hasQuorum(ids: ReadonlySet<NodeId>): boolean {
    return this.voters.filter((voter) => ids.has(voter)).length >= this.majority;
  }
}

/** The highest value that a majority of voters has reached, or 0. `valueOf` returns how far one voter is. */
export function reachedByQuorum(
  { voters, majority }: Configuration,
  valueOf: (voter: NodeId) => number,
): number {
  const values = voters.map(valueOf);
  let reached = 0;
  // Counts instead of sorting, which takes twice as long. Every answer to a leader passes through here.
  for (const value of values) {
    if (value <= reached) continue;
    let holders = 0;
    for (const other of values) if (other >= value) holders++;
    if (holders >= majority) reached = value;
  }
  return reached;
}
