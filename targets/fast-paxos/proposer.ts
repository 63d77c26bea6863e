/**
 * Phase 2a of the coordinator's classic rounds. The proposer gives slots to commands, repeats each proposal until its
 * slot is chosen, and tells the other nodes what is chosen. coordinator.ts decides when this node may propose, and what
 * it proposes after phase 1 or a collision.
 */
import { always } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { batchOf } from '../lib/replicated-log/flow.ts';
import { coalesceCalls, createBatchTimer, mayFollow } from '../lib/replicated-log/pipeline.ts';
import type { PartialPromises } from '../lib/replicated-log/promises.ts';
import { bytesOf } from '../lib/sizes.ts';
import { Acceptor, PHASE_DELAYS } from './acceptor.ts';
import type { Entry } from './entry.ts';
import { WINDOW_SLOTS } from './learner.ts';
import type { Accepted, PromiseReply } from './messages.ts';
import { CLASSIC_STEP, compareRounds, FAST_STEP, sameEntry, type Kind, type Vote } from './votes.ts';

const RESENT_MAX = 128;

export interface Candidacy {
  readonly ballot: Ballot;
  readonly promises: Map<NodeId, PromiseReply>;
  readonly partial: PartialPromises<Vote>;
  leads: boolean;
  /**
   * The highest slot that this node or a promising acceptor had applied. Acceptors report no votes in applied slots, so
   * this ballot proposes only in later ones.
   */
  base: number;
  next: number;
  /** The first slot of the fast round, once that has begun. Classic rounds use only earlier slots. */
  fastFrom: number | null;
}

type Unassigned = Pick<Vote, 'entry' | 'delays'>;

interface Proposal {
  readonly vote: Vote;
  sentAt: number;
}

export abstract class Proposer extends Acceptor {
  protected candidacy: Candidacy | null = null;
  /** The latest phase 2a message of each slot. */
  protected readonly proposals = new Map<number, Proposal>();
  readonly #unassigned = new Map<string, Unassigned>();
  #unannounced: number[] = [];
  readonly #assignSoon = coalesceCalls(() => {
    // In a fast round, acceptors vote for all waiting entries themselves.
    if (!this.assigns) this.#unassigned.clear();
    while (this.#mayAssign(this.now())) this.#assignBatch();
    // If only the time holds a batch back, a timer assigns it later.
    if (this.#mayAssign(Infinity)) this.#gather();
  });
  readonly #gather = createBatchTimer(this.context.timers, this.options.gatherMs, () =>
    this.#planAssignment(),
  );
  #assignedAt = 0;

  protected get assigns(): boolean {
    return this.candidacy?.leads === true && this.candidacy.fastFrom === null;
  }

  protected override ballotRaised(): void {
    super.ballotRaised();
    if (this.candidacy?.leads === true)
      this.context.log.info('deposed', { term: this.ballots.text(this.candidacy.ballot) });
    this.candidacy = null;
    this.proposals.clear();
    this.#unassigned.clear();
  }

  /**
   * Phase 2a of a classic round for a client's command. Commands that arrive together, or while others are
   * unanswered, share a message.
   */
  protected assign(entry: Entry, delays: number): void {
    if (!this.assigns || this.isQueued(entry) || this.#isProposed(entry)) return;
    this.#unassigned.set(entry.id, { entry, delays });
    this.#planAssignment();
  }

  /** Gives the entry no slot, unless it has one already. */
  protected withdraw({ id }: Entry): void {
    this.#unassigned.delete(id);
  }

  #planAssignment(): void {
    if (this.#unassigned.size > 0) this.#assignSoon();
  }

  #mayAssign(now: number): boolean {
    // This check avoids the sum below, which measures every open proposal.
    if (this.#unassigned.size === 0 || this.#freeSlots() <= 0) return false;
    const inflight = this.proposals.size === 0 ? 0 : 1;
    let bytes = 0;
    for (const { vote } of this.proposals.values()) bytes += bytesOf(vote.entry);
    const pipeline = { inflight, bytes, waiting: this.#unassigned.size, sentAt: this.#assignedAt };
    return mayFollow(pipeline, { ...this.options, maxInflight: Infinity }, now);
  }

  #freeSlots(): number {
    return this.candidacy === null ? 0 : this.applied + WINDOW_SLOTS + 1 - this.candidacy.next;
  }

  #assignBatch(): void {
    const { candidacy } = this;
    if (candidacy === null) return;
    this.#assignedAt = this.now();
    const round = { ballot: candidacy.ballot, step: CLASSIC_STEP, fast: false };
    const count = Math.min(this.options.maxBatch, this.#freeSlots());
    const batch = batchOf([...this.#unassigned.values()].slice(0, count)).entries;
    for (const { entry } of batch) this.#unassigned.delete(entry.id);
    this.propose(
      batch.map((unassigned, offset) => ({ ...unassigned, slot: candidacy.next + offset, round })),
    );
    candidacy.next += batch.length;
  }

  #isProposed({ id }: Entry): boolean {
    return [...this.proposals.values()].some(({ vote }) => vote.entry.id === id);
  }

  /**
   * Phase 2a, repeated until the slot is chosen. A proposal for a slot that this node knows to be chosen is sent only
   * once: repeats would crowd out proposals that still need votes, and a node that misses it fetches the entry.
   */
  protected propose(proposals: readonly Vote[]): void {
    for (const vote of proposals) this.#assertProposable(vote);
    for (const vote of proposals)
      if (!this.isChosen(vote.slot)) this.proposals.set(vote.slot, { vote, sentAt: this.now() });
    this.sendToAll({ type: 'accept', proposals });
  }

  #assertProposable({ slot, round, entry }: Vote): void {
    const { candidacy } = this;
    const leads = candidacy?.leads === true && candidacy.ballot === round.ballot;
    const isPromised = leads && round.ballot === this.storage.promised;
    always(isPromised, 'only the coordinator of the promised ballot proposes');
    const isFastSlot = slot >= (candidacy?.fastFrom ?? Infinity);
    const isRecoveryStep = round.step > FAST_STEP;
    const isAllowed = slot > (candidacy?.base ?? 0) && isFastSlot === isRecoveryStep && !round.fast;
    always(isAllowed, 'classic and fast rounds keep to their own slots', { slot, round });
    const before = this.proposals.get(slot)?.vote;
    const isNew = before === undefined || compareRounds(round, before.round) > 0;
    always(isNew || sameEntry(before.entry, entry), 'a round has one proposal for a slot', { slot, round });
  }

  /** Phase 2b of a classic round. The message has slots only, because this node knows what it proposed in them. */
  protected onAccepted(from: NodeId, { ballot, slots }: Accepted): void {
    if (this.candidacy?.ballot !== ballot) return;
    for (const slot of slots) {
      const vote = this.proposals.get(slot)?.vote;
      if (vote?.round.step === CLASSIC_STEP)
        this.count(from, { ...vote, delays: vote.delays + PHASE_DELAYS });
    }
  }

  protected override slotChosen(slot: number, entry: Entry, kind: Kind | undefined): void {
    const vote = this.proposals.get(slot)?.vote;
    // A later ballot, which this node does not know yet, may have chosen another entry.
    if (vote?.round.step === CLASSIC_STEP && sameEntry(vote.entry, entry))
      this.#announce(slot, vote.round.ballot);
    this.proposals.delete(slot);
    super.slotChosen(slot, entry, kind);
    this.#planAssignment();
  }

  /**
   * Votes of a classic round reach only the coordinator, so it tells the other nodes what is chosen: once per iteration
   * of the event loop, for all slots together.
   */
  #announce(slot: number, ballot: Ballot): void {
    const isOwn = this.proposals.get(slot)?.vote.entry.id === this.storage.chosenAt(slot)?.id;
    always(isOwn, 'a coordinator announces only its own proposals', { slot });
    this.#unannounced.push(slot);
    if (this.#unannounced.length > 1) return;
    queueMicrotask(() => {
      const slots = this.#unannounced;
      this.#unannounced = [];
      for (const peer of this.context.peers) this.send(peer, { type: 'chosen', ballot, slots });
    });
  }

  protected override slotsCovered(last: number): void {
    super.slotsCovered(last);
    for (const slot of this.proposals.keys()) if (slot <= last) this.proposals.delete(slot);
  }

  protected resend(): void {
    const due = [...this.proposals.values()].filter(
      ({ sentAt }) => this.now() - sentAt > this.options.resendMs,
    );
    const proposals = batchOf(due.slice(0, RESENT_MAX).map(({ vote }) => vote)).entries;
    if (proposals.length === 0 || !this.repeats.allows('accept', proposals)) return;
    for (const proposal of due.slice(0, proposals.length)) proposal.sentAt = this.now();
    this.sendToAll({ type: 'accept', proposals });
  }
}
