/**
 * The arithmetic of Fast Paxos: which sets of acceptors are quorums, and which value may have been chosen
 * (Lamport, "Fast Paxos", Distributed Computing 19(2), 2006; technical report MSR-TR-2005-112).
 *
 * With n acceptors, a classic quorum is any majority: c = ⌊n/2⌋ + 1. In a fast round, acceptors vote for the
 * value that reaches them first, so the votes of one round can differ. Then a majority is too small. Recovery
 * asks a classic quorum Q, and must be able to tell from its votes which value may have been chosen. If two
 * values could each have the votes of a fast quorum, Q must contain an acceptor that rules one of them out.
 * So any two fast quorums and any classic quorum must have a common member (section 3.1, "Quorum
 * Requirement"). By counting, that means 2f + c > 2n, and the smallest such f is ⌊(2n - c) / 2⌋ + 1.
 *
 * That gives 3 of 3, 4 of 5, and 6 of 7 acceptors. So a cluster of five continues fast rounds without any one
 * node, and classic rounds without any two. (Section 3.4.1 writes f as n - ⌊n/4⌋. It maximizes first the
 * number of faults that classic rounds survive, then the number that fast rounds survive.)
 *
 * Phase 1 asks a classic quorum before a fast round too, because its promises must intersect the quorums of
 * earlier rounds (Howard, Charapko, Mortier, "Fast Flexible Paxos", ICDCN 2021).
 */
import type { Entry } from './entry.ts';
import { compareRounds, sameEntry, textOfEntry, type Vote } from './votes.ts';

export interface Quorums {
  readonly acceptors: number;
  readonly classic: number;
  readonly fast: number;
}

export function quorumsOf(acceptors: number): Quorums {
  const classic = Math.floor(acceptors / 2) + 1;
  return { acceptors, classic, fast: Math.floor((2 * acceptors - classic) / 2) + 1 };
}

export interface Tally {
  readonly entry: Entry;
  readonly votes: readonly Vote[];
}

/**
 * Groups the votes of one round by entry, with the most votes first. Ties are broken by the entry's text, so
 * that all nodes get the same order.
 */
export function tally(votes: readonly Vote[]): Tally[] {
  const byEntry = Map.groupBy(
    votes,
    ({ entry }) => votes.find((first) => sameEntry(first.entry, entry))?.entry ?? entry,
  );
  return [...byEntry]
    .map(([entry, group]) => ({ entry, votes: group }))
    .sort(
      (a, b) => b.votes.length - a.votes.length || (textOfEntry(a.entry) < textOfEntry(b.entry) ? -1 : 1),
    );
}

export function highestRound(votes: readonly Vote[]): Vote[] {
  const first = votes.toSorted((a, b) => compareRounds(b.round, a.round)).at(0);
  return first === undefined ? [] : votes.filter(({ round }) => compareRounds(round, first.round) === 0);
}

/**
 * The rule of figure 2 (section 3.1; "O4"): the entry that a coordinator must propose in a slot after `heard` acceptors
 * reported their votes. Undefined if none of them voted; nothing can be chosen then, and any entry will do.
 *
 * Only the highest round with a vote matters. If all its votes are for one value, that is the answer. If they
 * differ, the round was fast. A value can only have been chosen if its voters and all unheard acceptors
 * together make a fast quorum; by the quorum requirement, at most one value has that many. If there is none,
 * nothing was chosen and any value will do.
 */
export function choosableValue(votes: readonly Vote[], heard: number, quorums: Quorums): Entry | undefined {
  const tallies = tally(highestRound(votes));
  const unheard = quorums.acceptors - heard;
  const chosen = tallies.find((group) => group.votes.length + unheard >= quorums.fast);
  return (chosen ?? tallies.at(0))?.entry;
}

/**
 * True if the votes of a fast round collide (section 3.2) and are enough to recover from. They collide if a
 * fast quorum has voted but not for one value, or if no value can get a fast quorum any more.
 */
export function isCollision(votes: readonly Vote[], { acceptors, classic, fast }: Quorums): boolean {
  if (votes.length < classic) return false;
  const tallies = tally(votes);
  const bestPossible = tallies[0].votes.length + acceptors - votes.length;
  const isSplitQuorum = votes.length >= fast && tallies.length > 1;
  return isSplitQuorum || bestPossible < fast;
}
