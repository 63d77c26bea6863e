/**
 * Ballot numbers for the Paxos family. "Different proposers choose their numbers from disjoint sets" ("Paxos
 * Made Simple", section 2.2), so each ballot belongs to one proposer. A ballot is a pair (round, node),
 * encoded as one number that keeps the order of the pairs.
 */
import type { NodeId } from '../../../harness/node/program.ts';

export type Ballot = number;

export const NO_BALLOT: Ballot = 0;

/** The ballots of a cluster. Every node must construct this with the same ids. */
export class Ballots {
  readonly #ids: readonly NodeId[];

  constructor(ids: readonly NodeId[]) {
    this.#ids = [...ids].sort();
  }

  /** The ballot of node `id` in the round after that of `after`. */
  next(after: Ballot, id: NodeId): Ballot {
    return (this.#round(after) + 1) * this.#ids.length + this.#ids.indexOf(id);
  }

  /** A readable form, `<round>.<node>`. */
  text(ballot: Ballot): string {
    return `${this.#round(ballot)}.${this.proposerOf(ballot)}`;
  }

  proposerOf(ballot: Ballot): NodeId {
    return this.#ids[ballot % this.#ids.length];
  }

  #round(ballot: Ballot): number {
    return Math.floor(ballot / this.#ids.length);
  }
}
