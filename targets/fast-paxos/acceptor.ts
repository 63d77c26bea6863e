/**
 * The acceptor (section 3.1 of "Fast Paxos"). In a classic round it votes for what the coordinator proposes. In a fast
 * round it votes for entries that it gets from clients, each in the next free slot. It votes once per round and slot,
 * and ignores rounds below its promise. Votes and promises are durable before any other node learns of them.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { ElectionTimer } from '../lib/replicated-log/election-timer.ts';
import { batchesOf, batchOf, INFLIGHT_BYTES_MAX } from '../lib/replicated-log/flow.ts';
import { bytesOf, isLarge } from '../lib/sizes.ts';
import { nextPiece } from '../lib/replicated-log/promises.ts';
import type { Entry } from './entry.ts';
import { Learner, votesIn, WINDOW_SLOTS, type OpenSlot } from './learner.ts';
import type { Accept, Chosen, Heartbeat, Prepare, Suggest } from './messages.ts';
import { isCollision, tally } from './quorums.ts';
import type { Storage } from './storage.ts';
import {
  CLASSIC_STEP,
  compareRounds,
  FAST_STEP,
  sameEntry,
  type Kind,
  type Round,
  type Vote,
} from './votes.ts';

const RESENT_VOTES_MAX = 64;
/** Message delays from a proposal to the votes for it. */
export const PHASE_DELAYS = 2;

/** A client's entry that is not applied yet at this node. */
export interface Pending {
  readonly entry: Entry;
  delays: number;
}

/** The "any" message of a ballot: permission to vote in its fast round. */
interface FastPermit {
  readonly ballot: Ballot;
  /** The first slot of the fast round. */
  readonly from: number;
}

/**
 * Message delays from this entry's client to the receipt of these votes. Votes for other entries do not
 * count, because their delays began at other clients.
 */
export function delaysOf(entry: Entry, votes: readonly Vote[]): number {
  const forEntry = votes.filter((vote) => sameEntry(vote.entry, entry));
  return Math.max(0, ...forEntry.map(({ delays }) => delays));
}

export abstract class Acceptor extends Learner {
  protected readonly pending = new Map<string, Pending>();
  protected coordinator: NodeId | null = null;
  /** Null outside a fast round. */
  protected fastPermit: FastPermit | null = null;
  protected collisions = 0;
  protected readonly electionTimer: ElectionTimer;
  /**
   * This acceptor's votes in open slots, by slot and by entry id, except votes that recover from a collision. A later
   * ballot makes them void.
   */
  readonly #votesBySlot = new Map<number, Vote>();
  readonly #votesByEntry = new Map<string, Vote>();
  /** All slots before this one are taken. */
  #nextFreeSlot = 0;
  /** Votes that became durable in this iteration of the event loop. They are sent together. */
  #unsentVotes: Vote[] = [];

  constructor(context: NodeContext, storage: Storage) {
    super(context, storage);
    this.electionTimer = new ElectionTimer(context, this.options.electionTimeoutMs);
  }

  /** Called when this node hears of a ballot higher than all before, which deposes the coordinator. */
  protected ballotRaised(): void {
    this.fastPermit = null;
    this.coordinator = null;
    this.machine.report();
  }

  protected promise(ballot: Ballot): void {
    if (ballot <= this.storage.promised) return;
    this.storage.promise(ballot);
    this.ballotRaised();
  }

  #rejectIfOutdated(from: NodeId, ballot: Ballot): boolean {
    const { promised } = this.storage;
    if (ballot >= promised) return false;
    this.send(from, { type: 'reject', ballot, promised });
    return true;
  }

  /** Phase 1b. */
  protected onPrepare(from: NodeId, { ballot, after }: Prepare): void {
    if (this.#rejectIfOutdated(from, ballot)) return;
    this.promise(ballot);
    this.electionTimer.reset();
    const { applied, storage } = this;
    const all = storage.votes.toSorted((a, b) => a.slot - b.slot);
    const [votes, piece] = nextPiece(all, ({ slot }) => slot, after);
    const covered = storage.votes.filter(
      ({ slot }) => slot > (after ?? 0) && slot <= (piece.until ?? Infinity),
    );
    always(ballot === storage.promised, 'an acceptor reports only to the ballot that it has promised');
    always(votes.length === covered.length, 'a promise reports every vote');
    if (!this.repeats.allows(`promise ${ballot} after ${after ?? 0}`, votes)) return;
    storage.whenDurable(() => this.send(from, { type: 'promise', ballot, applied, votes, ...piece }));
  }

  protected onHeartbeat(from: NodeId, { ballot, fastFrom, applied }: Heartbeat): void {
    if (this.#rejectIfOutdated(from, ballot)) return;
    this.promise(ballot);
    this.electionTimer.reset();
    this.coordinator = from;
    this.send(from, { type: 'heard', ballot, applied: this.applied });
    this.notePeerProgress(from, applied);
    if (fastFrom !== null && this.fastPermit?.ballot !== ballot)
      this.#enterFastRound({ ballot, from: fastFrom });
    const isOld = ({ slot }: Vote): boolean => this.now() - this.openAt(slot).since > this.options.resendMs;
    const old = this.storage.votes.filter((vote) => !this.isChosen(vote.slot) && isOld(vote));
    const votes = batchOf(old.slice(0, RESENT_VOTES_MAX)).entries;
    if (votes.length > 0 && this.repeats.allows('voted', votes))
      this.storage.whenDurable(() => this.send(from, { type: 'voted', votes }));
  }

  /** Phase 2a of a fast round. The acceptor votes for all waiting entries at once. */
  #enterFastRound(permit: FastPermit): void {
    this.fastPermit = permit;
    this.#nextFreeSlot = permit.from;
    this.context.log.info('fast-round', { ballot: permit.ballot, from: permit.from });
    // All acceptors use the same order, which avoids collisions.
    const waiting = [...this.pending.values()].sort((a, b) => (a.entry.id < b.entry.id ? -1 : 1));
    for (const pending of waiting) this.voteFast(pending);
  }

  /** Phase 2b of a classic round, or of a round that recovers from a collision. */
  protected onAccept(from: NodeId, { proposals }: Accept): void {
    for (const { slot, round, entry, delays } of proposals) {
      if (this.#rejectIfOutdated(from, round.ballot)) return;
      if (this.isChosen(slot)) {
        const chosen = this.storage.chosenAt(slot);
        // If the slot is compacted, the coordinator fetches a snapshot once it learns that this node is ahead.
        if (chosen !== undefined) this.send(from, { type: 'decided', from: slot, entries: [chosen] });
        continue;
      }
      const previous = this.storage.voteAt(slot);
      if (previous === undefined || compareRounds(round, previous.round) > 0)
        this.vote({ slot, round, entry, delays: delays + PHASE_DELAYS });
      else if (compareRounds(round, previous.round) === 0) this.#sendVote(previous);
    }
  }

  /**
   * The coordinator says that its proposals in these slots are chosen. This acceptor knows the entries for which it
   * voted, and fetches the others when it notices that it is behind.
   */
  protected onChosen({ ballot, slots }: Chosen): void {
    for (const slot of slots) {
      const vote = this.storage.voteAt(slot);
      if (vote?.round.ballot === ballot && vote.round.step === CLASSIC_STEP) this.choose(slot, vote.entry);
    }
  }

  /** The permit for the fast round, unless this acceptor has promised a later ballot since. */
  #validPermit(): FastPermit | null {
    return this.fastPermit?.ballot === this.storage.promised ? this.fastPermit : null;
  }

  /** In a fast round, votes for the entry in the next free slot, unless it has a vote or a slot already. */
  protected voteFast({ entry, delays }: Pending): void {
    const permit = this.#validPermit();
    if (permit === null || this.#hasVoted(entry, permit) || this.isQueued(entry)) return;
    // Every vote goes to all nodes, so a large entry waits while many bytes are in open slots.
    const openBytes = (): number => this.storage.votes.reduce((sum, vote) => sum + bytesOf(vote.entry), 0);
    if (isLarge(entry) && openBytes() >= INFLIGHT_BYTES_MAX) return;
    while (!this.#isFree(this.#nextFreeSlot, permit)) this.#nextFreeSlot += 1;
    if (this.#nextFreeSlot > this.applied + WINDOW_SLOTS) return;
    const round = { ballot: permit.ballot, step: FAST_STEP, fast: true };
    this.vote({ slot: this.#nextFreeSlot, round, entry, delays: delays + 1 });
  }

  #hasVoted({ id }: Entry, { ballot }: FastPermit): boolean {
    return this.#votesByEntry.get(id)?.round.ballot === ballot;
  }

  #isFree(slot: number, { ballot, from }: FastPermit): boolean {
    return slot >= from && !this.isChosen(slot) && this.storage.voteAt(slot)?.round.ballot !== ballot;
  }

  protected onSuggest({ vote }: Suggest): void {
    this.#copyVote(vote);
  }

  /**
   * Copies another acceptor's vote, which is allowed because a fast round permits a vote for any value. This way an
   * acceptor gets a client's request that the network lost. It also keeps acceptors in step: one that got "any" a
   * little earlier would otherwise stay one slot ahead, and its votes would never match the others'.
   */
  #copyVote({ slot, round, entry, delays }: Vote): void {
    const permit = this.#validPermit();
    if (permit?.ballot !== round.ballot || round.step !== FAST_STEP) return;
    if (!this.#isFree(slot, permit) || this.#hasVoted(entry, permit)) return;
    this.vote({ slot, round, entry, delays: delays + 1 });
  }

  /** Phase 2b. */
  protected vote(vote: Vote): void {
    const { slot, round } = vote;
    const previous = this.storage.voteAt(slot);
    const isLater = previous === undefined || compareRounds(round, previous.round) > 0;
    const isPermitted =
      round.fast && this.fastPermit?.ballot === round.ballot && slot >= this.fastPermit.from;
    always(round.ballot >= this.storage.promised, 'an acceptor keeps its promise', { slot });
    always(isLater, 'an acceptor votes in rising rounds', { slot });
    always(!this.isChosen(slot), 'an acceptor votes only in open slots', { slot });
    always(round.step !== FAST_STEP || isPermitted, 'a fast vote needs the permission of its ballot', {
      slot,
    });
    if (round.ballot > this.storage.promised) this.ballotRaised();
    this.storage.vote(vote);
    if (round.step <= FAST_STEP) {
      this.#votesBySlot.set(slot, vote);
      this.#votesByEntry.set(vote.entry.id, vote);
    }
    this.#sendVote(vote);
  }

  /** Sends the vote once it is durable, together with all others that became durable in the same iteration. */
  #sendVote(vote: Vote): void {
    this.storage.whenDurable(() => {
      this.#unsentVotes.push(vote);
      if (this.#unsentVotes.length === 1) queueMicrotask(() => this.#flushVotes());
    });
  }

  /**
   * Votes go to all learners, except those of a classic round: they go to its coordinator alone. The coordinator knows
   * its own proposals, and tells the other learners what is chosen ("Paxos Made Simple", section 2.3).
   */
  #flushVotes(): void {
    this.assertDurable(this.#unsentVotes);
    const { classic = [], others = [] } = Object.groupBy(this.#unsentVotes, ({ round }) =>
      round.step === CLASSIC_STEP ? 'classic' : 'others',
    );
    this.#unsentVotes = [];
    for (const votes of batchesOf(others)) this.sendToAll({ type: 'voted', votes });
    for (const [ballot, votes] of Map.groupBy(classic, ({ round }) => round.ballot)) {
      const slots = votes.map(({ slot }) => slot);
      this.send(this.ballots.proposerOf(ballot), { type: 'accepted', ballot, slots });
    }
  }

  /** An entry that lost its slot to another one gets a new slot. */
  protected override slotChosen(slot: number, entry: Entry, kind: Kind | undefined): void {
    const vote = this.#votesBySlot.get(slot);
    if (vote !== undefined) {
      this.#votesBySlot.delete(slot);
      if (this.#votesByEntry.get(vote.entry.id) === vote) this.#votesByEntry.delete(vote.entry.id);
      if (!sameEntry(vote.entry, entry)) this.#voteAgain(vote, kind);
    }
    this.#copyLaterVotes(entry);
  }

  protected override slotsCovered(last: number): void {
    for (const [slot, { entry }] of this.#votesBySlot) {
      if (slot > last) continue;
      this.#votesBySlot.delete(slot);
      this.#votesByEntry.delete(entry.id);
    }
  }

  /**
   * Votes again for an entry that lost its slot. Its message delays continue from this acceptor's earlier vote, not
   * from the entry that won.
   */
  #voteAgain({ entry, delays }: Vote, kind: Kind | undefined): void {
    const pending = this.pending.get(entry.id);
    if (pending === undefined) return;
    sometimes(true, 'an entry loses its slot and gets another');
    // Coordinated recovery takes a proposal and the votes for it; uncoordinated recovery takes only votes.
    const recoveryDelays = this.options.uncoordinated ? 1 : PHASE_DELAYS;
    pending.delays = Math.max(pending.delays, kind === 'recovered' ? delays + recoveryDelays : delays);
    this.voteFast(pending);
  }

  /**
   * Copies other acceptors' votes for a chosen entry in later slots. Those acceptors are a slot ahead. The duplicate
   * entry is harmless, fills that slot, and brings all acceptors back in step.
   */
  #copyLaterVotes(entry: Entry): void {
    if (this.fastPermit === null || this.#hasVoted(entry, this.fastPermit)) return;
    for (const { slot, votes } of this.open.values()) {
      if (slot < this.#nextFreeSlot) continue;
      for (const vote of votes.values()) if (vote.entry.id === entry.id) this.#copyVote(vote);
    }
  }

  /** Copies the leading vote if this acceptor has not voted. With uncoordinated recovery, also handles a collision. */
  protected override slotContested(open: OpenSlot, round: Round): void {
    const [leading] = tally(votesIn(open, round));
    this.#copyVote(leading.votes[0]);
    this.#recoverUncoordinated(open, round);
  }

  /**
   * Uncoordinated recovery (section 3.2). The votes of the fast round that collided serve as promises for the
   * next round, which is fast too. Each acceptor picks a value by the coordinator's rule. If the acceptors
   * have seen different votes, they may collide again.
   */
  #recoverUncoordinated(open: OpenSlot, round: Round): void {
    if (!this.options.uncoordinated || !round.fast || round.step !== FAST_STEP) return;
    const previous = this.storage.voteAt(open.slot);
    const isLatestVote = previous !== undefined && compareRounds(previous.round, round) === 0;
    if (!isLatestVote || round.ballot !== this.storage.promised) return;
    const votes = votesIn(open, round);
    if (!isCollision(votes, this.quorums)) return;
    this.collisions += 1;
    this.context.log.debug('collision', { slot: open.slot });
    const entry = this.safeValue(votes, votes.length);
    const delays = delaysOf(entry, votes) + 1;
    this.vote({ slot: open.slot, round: { ...round, step: round.step + 1 }, entry, delays });
  }
}
