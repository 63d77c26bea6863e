/**
 * The acceptor (section 3.1 of "Fast Paxos"). In a classic round it votes for what the coordinator proposes.
 * In a fast round the coordinator has sent "any": the acceptor votes for entries that it gets from clients,
 * each in the next free slot. That saves the message from the client to the coordinator. An acceptor votes
 * once per round and slot, and ignores rounds below its promise.
 *
 * Votes and promises are durable before any other node learns of them.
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

/** Maximum number of old votes that are repeated in answer to one heartbeat. */
const RETOLD_MAX = 64;

/** A client's entry that is not applied yet at this node. */
export interface Pending {
  readonly entry: Entry;
  /** Message delays since the client sent it. */
  delays: number;
}

/** The "any" message of a ballot: permission to vote in its fast round. */
interface Any {
  readonly ballot: Ballot;
  /** The first slot of the fast round. */
  readonly from: number;
}

/**
 * Message delays from this entry's client to the receipt of these votes. Votes for other entries do not
 * count, because their delays began at other clients.
 */
export function delaysOf(entry: Entry, votes: readonly Vote[]): number {
  const own = votes.filter((vote) => sameEntry(vote.entry, entry));
  return Math.max(0, ...own.map(({ delays }) => delays));
}

export abstract class Acceptor extends Learner {
  /** Entries that clients wait for, by id. */
  protected readonly pending = new Map<string, Pending>();
  /** The coordinator of the highest known ballot, if known. */
  protected coordinator: NodeId | null = null;
  protected any: Any | null = null;
  /** Number of slots with a collision from which this node recovered. */
  protected collisions = 0;
  protected readonly electionTimer: ElectionTimer;
  /**
   * This acceptor's votes in open slots, by slot and by entry id, except votes that recover from a collision. A later
   * ballot makes them void.
   */
  readonly #firstVotes = new Map<number, Vote>();
  readonly #voteFor = new Map<string, Vote>();
  /** All slots before this one are taken. */
  #free = 0;
  /** Votes that became durable in this iteration of the event loop. They are sent together. */
  #untold: Vote[] = [];

  constructor(context: NodeContext, storage: Storage) {
    super(context, storage);
    this.electionTimer = new ElectionTimer(context, this.options.electionTimeoutMs);
  }

  /** Called when this node hears of a ballot higher than all before, which deposes the coordinator. */
  protected ballotRaised(): void {
    this.any = null;
    this.coordinator = null;
    this.machine.report();
  }

  /** From now on, ignores all lower ballots. */
  protected promise(ballot: Ballot): void {
    if (ballot <= this.storage.promised) return;
    this.storage.promise(ballot);
    this.ballotRaised();
  }

  /** Rejects a message if its ballot is below the promise. Returns true if it did. */
  #rejects(from: NodeId, ballot: Ballot): boolean {
    const { promised } = this.storage;
    if (ballot >= promised) return false;
    this.send(from, { type: 'reject', ballot, promised });
    return true;
  }

  /** Phase 1b. */
  protected onPrepare(from: NodeId, { ballot, after }: Prepare): void {
    if (this.#rejects(from, ballot)) return;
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
    if (this.#rejects(from, ballot)) return;
    this.promise(ballot);
    this.electionTimer.reset();
    this.coordinator = from;
    this.send(from, { type: 'heard', ballot, applied: this.applied });
    this.heardOf(from, applied);
    if (fastFrom !== null && this.any?.ballot !== ballot) this.#allowAny({ ballot, from: fastFrom });
    const isOld = ({ slot }: Vote): boolean => this.now() - this.openAt(slot).since > this.options.resendMs;
    const old = this.storage.votes.filter((vote) => !this.isChosen(vote.slot) && isOld(vote));
    const votes = batchOf(old.slice(0, RETOLD_MAX)).entries;
    if (votes.length > 0 && this.repeats.allows('voted', votes))
      this.storage.whenDurable(() => this.send(from, { type: 'voted', votes }));
  }

  /** Phase 2a of a fast round. The acceptor votes for all waiting entries at once. */
  #allowAny(any: Any): void {
    this.any = any;
    this.#free = any.from;
    this.context.log.info('fast-round', { ballot: any.ballot, from: any.from });
    // All acceptors use the same order, which avoids collisions.
    const waiting = [...this.pending.values()].sort((a, b) => (a.entry.id < b.entry.id ? -1 : 1));
    for (const pending of waiting) this.voteFast(pending);
  }

  /** Phase 2b of a classic round, or of a round that recovers from a collision. */
  protected onAccept(from: NodeId, { proposals }: Accept): void {
    for (const { slot, round, entry, delays } of proposals) {
      if (this.#rejects(from, round.ballot)) return;
      if (this.isChosen(slot)) {
        const chosen = this.storage.chosenAt(slot);
        // If the slot is compacted, the coordinator fetches a snapshot once it learns that this node is ahead.
        if (chosen !== undefined) this.send(from, { type: 'decided', from: slot, entries: [chosen] });
        continue;
      }
      const own = this.storage.voteAt(slot);
      const order = own === undefined ? 1 : compareRounds(round, own.round);
      if (order === 0 && own !== undefined) this.#tell(own);
      if (order > 0) this.vote({ slot, round, entry, delays: delays + 2 });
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

  /**
   * Votes for the entry in the next free slot. Does nothing outside a fast round, or if the entry has a vote of this
   * acceptor or is chosen. The entry waits while the window is full. Every vote goes to all nodes, so a large entry
   * also waits while many bytes are in open slots.
   */
  protected voteFast({ entry, delays }: Pending): void {
    const { any } = this;
    if (any === null || any.ballot !== this.storage.promised || this.#hasVoted(entry, any)) return;
    if (this.isQueued(entry)) return;
    const openBytes = (): number => this.storage.votes.reduce((sum, vote) => sum + bytesOf(vote.entry), 0);
    if (isLarge(entry) && openBytes() >= INFLIGHT_BYTES_MAX) return;
    while (!this.#isFree(this.#free, any)) this.#free += 1;
    if (this.#free > this.applied + WINDOW_SLOTS) return;
    const round = { ballot: any.ballot, step: FAST_STEP, fast: true };
    this.vote({ slot: this.#free, round, entry, delays: delays + 1 });
  }

  #hasVoted({ id }: Entry, { ballot }: Any): boolean {
    return this.#voteFor.get(id)?.round.ballot === ballot;
  }

  #isFree(slot: number, { ballot, from }: Any): boolean {
    return slot >= from && !this.isChosen(slot) && this.storage.voteAt(slot)?.round.ballot !== ballot;
  }

  protected onSuggest({ vote }: Suggest): void {
    this.#voteAlike(vote);
  }

  /**
   * Copies another acceptor's vote, which is allowed because a fast round permits a vote for any value. This way an
   * acceptor gets a client's request that the network lost. It also keeps acceptors in step: one that got "any" a
   * little earlier would otherwise stay one slot ahead, and its votes would never match the others'.
   */
  #voteAlike({ slot, round, entry, delays }: Vote): void {
    const { any } = this;
    if (any === null || any.ballot !== this.storage.promised || round.step !== FAST_STEP) return;
    if (any.ballot !== round.ballot || !this.#isFree(slot, any) || this.#hasVoted(entry, any)) return;
    this.vote({ slot, round, entry, delays: delays + 1 });
  }

  /** Phase 2b. */
  protected vote(vote: Vote): void {
    const { slot, round } = vote;
    const own = this.storage.voteAt(slot);
    always(round.ballot >= this.storage.promised, 'an acceptor keeps its promise', { slot });
    always(own === undefined || compareRounds(round, own.round) > 0, 'an acceptor votes in rising rounds', {
      slot,
    });
    always(!this.isChosen(slot), 'an acceptor votes only in open slots', { slot });
    const isAllowed = this.any?.ballot === round.ballot && slot >= this.any.from;
    always(
      round.step !== FAST_STEP || (round.fast && isAllowed),
      'a fast vote needs the permission of its ballot',
      { slot },
    );
    if (vote.round.ballot > this.storage.promised) this.ballotRaised();
    this.storage.vote(vote);
    if (vote.round.step <= FAST_STEP) {
      this.#firstVotes.set(vote.slot, vote);
      this.#voteFor.set(vote.entry.id, vote);
    }
    this.#tell(vote);
  }

  /** Sends the vote once it is durable, together with all others that became durable in the same iteration. */
  #tell(vote: Vote): void {
    this.storage.whenDurable(() => {
      this.#untold.push(vote);
      if (this.#untold.length === 1) queueMicrotask(() => this.#tellNow());
    });
  }

  /**
   * Votes go to all learners, except those of a classic round: they go to its coordinator alone. The
   * coordinator knows its own proposals, and tells the other learners what is chosen ("Paxos Made Simple",
   * section 2.3).
   */
  #tellNow(): void {
    this.assertDurable(this.#untold);
    const { classic = [], others = [] } = Object.groupBy(this.#untold, ({ round }) =>
      round.step === CLASSIC_STEP ? 'classic' : 'others',
    );
    this.#untold = [];
    for (const votes of batchesOf(others)) this.sendToAll({ type: 'voted', votes });
    for (const [ballot, votes] of Map.groupBy(classic, ({ round }) => round.ballot)) {
      const slots = votes.map(({ slot }) => slot);
      this.send(this.ballots.proposerOf(ballot), { type: 'accepted', ballot, slots });
    }
  }

  /** An entry that lost its slot to another one gets a new slot. */
  protected override slotChosen(slot: number, entry: Entry, kind: Kind | undefined): void {
    const vote = this.#firstVotes.get(slot);
    if (vote !== undefined) {
      this.#firstVotes.delete(slot);
      if (this.#voteFor.get(vote.entry.id) === vote) this.#voteFor.delete(vote.entry.id);
      if (!sameEntry(vote.entry, entry)) this.#lose(vote, kind);
    }
    this.#catchUp(entry);
  }

  protected override slotsCovered(last: number): void {
    for (const [slot, { entry }] of this.#firstVotes) {
      if (slot > last) continue;
      this.#firstVotes.delete(slot);
      this.#voteFor.delete(entry.id);
    }
  }

  /**
   * Votes again for an entry that lost its slot. Its message delays continue from this acceptor's earlier vote, not
   * from the entry that won.
   */
  #lose({ entry, delays }: Vote, kind: Kind | undefined): void {
    const pending = this.pending.get(entry.id);
    if (pending === undefined) return;
    sometimes(true, 'an entry loses its slot and gets another');
    // Coordinated recovery takes a proposal and the votes for it; uncoordinated recovery takes only votes.
    const recovery = this.options.uncoordinated ? 1 : 2;
    pending.delays = Math.max(pending.delays, kind === 'recovered' ? delays + recovery : delays);
    this.voteFast(pending);
  }

  /**
   * Copies other acceptors' votes for a chosen entry in later slots. Those acceptors are a slot ahead. The duplicate
   * entry is harmless, fills that slot, and brings all acceptors back in step.
   */
  #catchUp(entry: Entry): void {
    if (this.any === null || this.#hasVoted(entry, this.any)) return;
    for (const { slot, votes } of this.open.values()) {
      if (slot < this.#free) continue;
      for (const vote of votes.values()) if (vote.entry.id === entry.id) this.#voteAlike(vote);
    }
  }

  /** Copies the leading vote if this acceptor has not voted. With uncoordinated recovery, also handles a collision. */
  protected override slotContested(open: OpenSlot, round: Round): void {
    const [most] = tally(votesIn(open, round));
    this.#voteAlike(most.votes[0]);
    this.#recoverAlone(open, round);
  }

  /**
   * Uncoordinated recovery (section 3.2). The votes of the fast round that collided serve as promises for the
   * next round, which is fast too. Each acceptor picks a value by the coordinator's rule. If the acceptors
   * have seen different votes, they may collide again.
   */
  #recoverAlone(open: OpenSlot, round: Round): void {
    if (!this.options.uncoordinated || !round.fast || round.step !== FAST_STEP) return;
    const own = this.storage.voteAt(open.slot);
    if (own === undefined || compareRounds(own.round, round) !== 0 || round.ballot !== this.storage.promised)
      return;
    const votes = votesIn(open, round);
    if (!isCollision(votes, this.quorums)) return;
    this.collisions += 1;
    this.context.log.debug('collision', { slot: open.slot });
    const entry = this.safeValue(votes, votes.length);
    const delays = delaysOf(entry, votes) + 1;
    this.vote({ slot: open.slot, round: { ...round, step: round.step + 1 }, entry, delays });
  }
}
