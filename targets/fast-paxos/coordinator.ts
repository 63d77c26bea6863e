/**
 * The coordinator (section 3.1 of "Fast Paxos"). A node becomes coordinator after an election timeout. It
 * runs phase 1 for all slots at once (section 2.4.2) and completes the slots in which it finds votes. While
 * enough acceptors for a fast quorum respond (section 3.4.1), it starts a fast round by sending "any". It
 * then watches the votes, and recovers slots in which no value can get a fast quorum.
 *
 * Coordinated recovery (section 3.2) takes two message delays. The votes of round i serve as promises for
 * round i + 1, which is classic, so phase 2 can begin at once. If there are too few votes for that, the
 * coordinator suggests the value to acceptors that have not voted. If that does not help either, it starts a
 * new ballot with a new phase 1.
 */
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { batchOf, transferMs } from '../lib/replicated-log/flow.ts';
import { bytesOf } from '../lib/sizes.ts';
import { mayFollow } from '../lib/replicated-log/pipeline.ts';
import { PartialPromises } from '../lib/replicated-log/promises.ts';
import { Acceptor, delaysOf } from './acceptor.ts';
import type { Entry } from './entry.ts';
import { votesIn, type OpenSlot } from './learner.ts';
import type { Accepted, Heard, PromiseReply, Reject } from './messages.ts';
import { highestRound, isCollision, tally } from './quorums.ts';
import {
  CLASSIC_STEP,
  compareRounds,
  FAST_STEP,
  FOUND_STEP,
  sameEntry,
  type Kind,
  type Round,
  type Vote,
} from './votes.ts';

/** A slot that is not chosen after this many times `recoveryMs` needs a new ballot. */
const STUCK_FACTOR = 5;
/** An acceptor that has not answered for this many heartbeats does not count towards a fast quorum. */
const SILENT_HEARTBEATS = 4;
/** A coordinator takes the rare path to a new ballot only after this time, so that it still makes progress. */
const SETTLED_MS = 1000;
/** Message delays from a proposal to the votes for it. */
const PHASE_DELAYS = 2;
/** Maximum number of proposals repeated in one message. */
const RESENT_MAX = 128;

/** The state of a node that is the coordinator or wants to be. */
interface Candidacy {
  readonly ballot: Ballot;
  /** Phase 1: the report of each acceptor. */
  readonly promises: Map<NodeId, PromiseReply>;
  readonly partial: PartialPromises<Vote>;
  /** True once phase 1 is complete. */
  leads: boolean;
  /**
   * The highest slot that this node or a promising acceptor had applied. Acceptors report no votes in applied slots, so
   * this ballot proposes only in later ones.
   */
  base: number;
  /** The next slot for a command in a classic round. */
  next: number;
  /** The first slot of the fast round, once that has begun. Classic rounds use only earlier slots. */
  fastFrom: number | null;
  /** Since when a fast quorum has responded without a break, on the monotonic clock. */
  quorumSince: number | null;
}

/** A client's entry without a slot. */
type Unassigned = Pick<Vote, 'entry' | 'delays'>;

/** A proposal that is not chosen yet. */
interface Proposal {
  readonly vote: Vote;
  sentAt: number;
}

export abstract class Coordinator extends Acceptor {
  protected candidacy: Candidacy | null = null;
  /** The latest phase 2a message of each slot. */
  readonly #proposals = new Map<number, Proposal>();
  /** Entries that wait for a slot in a classic round, by id. */
  readonly #unassigned = new Map<string, Unassigned>();
  /** Slots chosen in the classic round that the other nodes have not been told about. */
  #unannounced: number[] = [];
  #assignmentPlanned = false;
  /** True while an incomplete batch waits for more entries. */
  #gathering = false;
  /** When slots were last assigned, on the monotonic clock. */
  #assignedAt = 0;
  /** When each acceptor last answered, on the monotonic clock. */
  readonly #heardAt = new Map<NodeId, number>();
  /** Collisions and applied slots at the start of the current measurement. */
  #counted = { collisions: 0, applied: 0 };
  /** No fast round before this time on the monotonic clock, because the last one had too many collisions. */
  #restUntil = -Infinity;
  /** When this node began to lead, on the monotonic clock. */
  #ledSince = 0;
  #highest: Ballot = NO_BALLOT;

  /** True while this node coordinates a classic round, in which it assigns slots to commands. */
  protected get assigns(): boolean {
    return this.candidacy?.leads === true && this.candidacy.fastFrom === null;
  }

  /** Becomes a candidate. If an earlier attempt got neither enough answers nor a rejection, it reuses that ballot. */
  protected stand(): void {
    if (this.candidacy === null) this.#beginBallot();
  }

  /**
   * Phase 1a. The node's own promise is the durable record that the ballot is used, so it comes before any
   * message.
   */
  #beginBallot(): void {
    const ballot = this.ballots.next(Math.max(this.#highest, this.storage.promised), this.context.id);
    always(ballot > this.storage.promised, 'a new ballot is above every promise');
    always(this.ballots.proposerOf(ballot) === this.context.id, 'a node stands only in its own ballots');
    this.promise(ballot);
    this.candidacy = {
      ballot,
      promises: new Map(),
      partial: new PartialPromises(),
      leads: false,
      base: 0,
      next: 0,
      fastFrom: null,
      quorumSince: null,
    };
    this.storage.whenDurable(() => this.sendToAll({ type: 'prepare', ballot }));
  }

  protected override ballotRaised(): void {
    super.ballotRaised();
    if (this.candidacy?.leads === true)
      this.context.log.info('deposed', { term: this.ballots.text(this.candidacy.ballot) });
    this.candidacy = null;
    this.#proposals.clear();
    this.#unassigned.clear();
  }

  protected onReject({ ballot, promised }: Reject): void {
    this.#highest = Math.max(this.#highest, promised);
    if (this.candidacy?.ballot !== ballot) return;
    this.ballotRaised();
    this.electionTimer.reset();
  }

  protected onPromise(from: NodeId, reply: PromiseReply): void {
    const { candidacy } = this;
    this.heardOf(from, reply.applied);
    if (candidacy?.ballot !== reply.ballot || candidacy.leads) return;
    const votes = candidacy.partial.add(from, reply, reply.votes);
    if (votes === 'misplaced') return;
    if (votes === 'unfinished') {
      // This piece omits the applied slots, even if the acceptor restarts and has applied fewer by the next piece.
      candidacy.base = Math.max(candidacy.base, reply.applied);
      this.#prepare(from, candidacy);
      return;
    }
    sometimes(reply.after !== undefined, 'a promise arrives in pieces');
    always(
      reply.ballot === candidacy.ballot && reply.until === undefined,
      'only whole promises of this ballot count',
    );
    candidacy.promises.set(from, { ...reply, votes });
    if (candidacy.promises.size >= this.quorums.classic) this.#lead(candidacy);
  }

  #prepare(acceptor: NodeId, { ballot, partial }: Candidacy): void {
    this.storage.whenDurable(() =>
      this.send(acceptor, { type: 'prepare', ballot, ...partial.wanted(acceptor) }),
    );
  }

  /**
   * Phase 1 is complete: proposes the value that may have been chosen in every slot with a vote, and no-ops
   * in the gaps.
   */
  #lead(candidacy: Candidacy): void {
    const replies = [...candidacy.promises.values()];
    const base = Math.max(candidacy.base, this.applied, ...replies.map(({ applied }) => applied));
    const votes = replies.flatMap((reply) => reply.votes.filter(({ slot }) => slot > base));
    const last = Math.max(base, ...votes.map(({ slot }) => slot));
    const bySlot = Map.groupBy(votes, ({ slot }) => slot);
    always(2 * replies.length > this.nodes.length, 'a coordinator has the promises of a majority');
    sometimes(base > this.applied, 'a new coordinator lacks chosen slots');
    sometimes(bySlot.size < last - base, 'a new coordinator fills a gap');
    this.#ledSince = this.now();
    candidacy.leads = true;
    candidacy.base = base;
    candidacy.next = last + 1;
    this.coordinator = this.context.id;
    this.context.log.info('became-leader', { term: this.ballots.text(candidacy.ballot), base, last });
    const round = { ballot: candidacy.ballot, step: FOUND_STEP, fast: false };
    for (let slot = base + 1; slot <= last; slot++) {
      const reported = bySlot.get(slot) ?? [];
      const entry = this.safeValue(reported, replies.length);
      // The promise carries the vote in place of the message to the learners, so it adds no message delay.
      this.#propose([{ slot, round, entry, delays: delaysOf(entry, reported) }]);
    }
    for (const { applied, votes: reported } of replies) {
      const isCovered = applied <= candidacy.base && reported.every(({ slot }) => slot < candidacy.next);
      always(isCovered, 'new entries get slots after all that were reported');
    }
    this.#heartbeat(candidacy);
    for (const { entry, delays } of this.pending.values()) this.assign(entry, delays);
  }

  /**
   * Phase 2a of a classic round for a client's command. Commands that arrive together, or while others are
   * unanswered, share a message.
   */
  protected assign(entry: Entry, delays: number): void {
    if (!this.assigns || this.#isProposed(entry)) return;
    this.#unassigned.set(entry.id, { entry, delays });
    this.#planAssignment();
  }

  #planAssignment(): void {
    if (this.#assignmentPlanned || this.#unassigned.size === 0) return;
    this.#assignmentPlanned = true;
    queueMicrotask(() => {
      this.#assignmentPlanned = false;
      // In a fast round, acceptors vote for all waiting entries themselves.
      if (!this.assigns) this.#unassigned.clear();
      while (this.#mayAssign(this.now())) this.#assignSome();
      if (this.#mayAssign(Infinity)) this.#gather();
    });
  }

  #mayAssign(now: number): boolean {
    // Spares the sum below, which measures every open proposal.
    if (this.#unassigned.size === 0) return false;
    const inflight = this.#proposals.size === 0 ? 0 : 1;
    let bytes = 0;
    for (const { vote } of this.#proposals.values()) bytes += bytesOf(vote.entry);
    const pipeline = { inflight, bytes, waiting: this.#unassigned.size, sentAt: this.#assignedAt };
    return mayFollow(pipeline, { ...this.options, maxInflight: Infinity }, now);
  }

  #gather(): void {
    if (this.#gathering) return;
    this.#gathering = true;
    this.context.timers.after(this.options.gatherMs, () => {
      this.#gathering = false;
      this.#planAssignment();
    });
  }

  #assignSome(): void {
    const { candidacy } = this;
    if (candidacy === null) return;
    this.#assignedAt = this.now();
    const round = { ballot: candidacy.ballot, step: CLASSIC_STEP, fast: false };
    const some = batchOf([...this.#unassigned.values()].slice(0, this.options.maxBatch)).entries;
    for (const { entry } of some) this.#unassigned.delete(entry.id);
    this.#propose(some.map((own, offset) => ({ ...own, slot: candidacy.next + offset, round })));
    candidacy.next += some.length;
  }

  #isProposed({ id }: Entry): boolean {
    return [...this.#proposals.values()].some(({ vote }) => vote.entry.id === id);
  }

  /**
   * Phase 2a, repeated until the slot is chosen. A proposal for a slot that this node knows to be chosen is sent only
   * once: repeats would crowd out proposals that still need votes, and a node that misses it fetches the entry.
   */
  #propose(proposals: readonly Vote[]): void {
    for (const vote of proposals) this.#assertProposable(vote);
    for (const vote of proposals)
      if (!this.isChosen(vote.slot)) this.#proposals.set(vote.slot, { vote, sentAt: this.now() });
    this.sendToAll({ type: 'accept', proposals });
  }

  #assertProposable({ slot, round, entry }: Vote): void {
    const { candidacy } = this;
    const leads = candidacy?.leads === true && candidacy.ballot === round.ballot;
    always(
      leads && round.ballot === this.storage.promised,
      'only the coordinator of the promised ballot proposes',
    );
    const isFastSlot = slot >= (candidacy?.fastFrom ?? Infinity);
    const isRight = slot > (candidacy?.base ?? 0) && isFastSlot === round.step > FAST_STEP && !round.fast;
    always(isRight, 'classic and fast rounds keep to their own slots', { slot, round });
    const before = this.#proposals.get(slot)?.vote;
    const isNew = before === undefined || compareRounds(round, before.round) > 0;
    always(isNew || sameEntry(before.entry, entry), 'a round has one proposal for a slot', { slot, round });
  }

  /**
   * Phase 2b of a classic round. The message has slots only, because this node knows what it proposed in
   * them.
   */
  protected onAccepted(from: NodeId, { ballot, slots }: Accepted): void {
    if (this.candidacy?.ballot !== ballot) return;
    for (const slot of slots) {
      const vote = this.#proposals.get(slot)?.vote;
      if (vote?.round.step === CLASSIC_STEP)
        this.count(from, { ...vote, delays: vote.delays + PHASE_DELAYS });
    }
  }

  protected override slotChosen(slot: number, entry: Entry, kind: Kind | undefined): void {
    const vote = this.#proposals.get(slot)?.vote;
    // A later ballot, which this node does not know yet, may have chosen another entry.
    if (vote?.round.step === CLASSIC_STEP && sameEntry(vote.entry, entry))
      this.#announce(slot, vote.round.ballot);
    this.#proposals.delete(slot);
    super.slotChosen(slot, entry, kind);
    this.#planAssignment();
  }

  /**
   * Votes of a classic round reach only the coordinator, so it tells the other nodes what is chosen: once per iteration
   * of the event loop, for all slots together.
   */
  #announce(slot: number, ballot: Ballot): void {
    const isOwn = this.#proposals.get(slot)?.vote.entry.id === this.storage.chosenAt(slot)?.id;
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
    for (const slot of this.#proposals.keys()) if (slot <= last) this.#proposals.delete(slot);
  }

  /** Recovers as soon as a collision is certain. If recovery is uncoordinated, the acceptors try first. */
  protected override slotContested(open: OpenSlot, round: Round): void {
    super.slotContested(open, round);
    const isTheirs = this.options.uncoordinated && round.step === FAST_STEP;
    if (!isTheirs && this.#mayRecover(round) && isCollision(votesIn(open, round), this.quorums))
      this.#recover(open, round);
  }

  /**
   * Recovery without phase 1 is safe only within this node's own ballot, because no other round lies between
   * two rounds of a ballot.
   */
  #mayRecover({ ballot, fast }: Round): boolean {
    return fast && this.candidacy?.leads === true && this.candidacy.ballot === ballot;
  }

  /**
   * Coordinated recovery from the votes received so far. It runs once per round, because a second run with more votes
   * could propose another value.
   */
  #recover(open: OpenSlot, round: Round): void {
    const step = round.step + 1;
    if ((this.#proposals.get(open.slot)?.vote.round.step ?? 0) >= step) return;
    const votes = votesIn(open, round);
    const entry = this.safeValue(votes, votes.length);
    sometimes(round.step === FAST_STEP, 'the coordinator recovers from a collision');
    this.collisions += 1;
    this.context.log.debug('collision', {
      slot: open.slot,
      votes: tally(votes).map((own) => own.votes.length),
    });
    const delays = delaysOf(entry, votes);
    this.#propose([{ slot: open.slot, round: { ballot: round.ballot, step, fast: false }, entry, delays }]);
  }

  protected onHeard(from: NodeId, { applied }: Heard): void {
    this.#heardAt.set(from, this.now());
    this.heardOf(from, applied);
  }

  /** Called at each heartbeat interval. */
  protected tick(): void {
    const { candidacy } = this;
    if (candidacy === null) return;
    if (!candidacy.leads) {
      const unheard = this.nodes.filter((node) => !candidacy.promises.has(node));
      for (const node of unheard) this.#prepare(node, candidacy);
      return;
    }
    const givesUp = this.now() - this.#ledSince > SETTLED_MS && rarely('begin a new ballot');
    if (givesUp || this.#mustLeaveFastRound(candidacy) || this.#isStuck(candidacy)) {
      this.#beginBallot();
      return;
    }
    this.#heartbeat(candidacy);
    this.#resend();
    for (const open of this.open.values()) if (this.#isOverdue(open, 1)) this.#help(open);
  }

  #heartbeat(candidacy: Candidacy): void {
    const { ballot, fastFrom } = candidacy;
    this.sendToAll({ type: 'heartbeat', ballot, fastFrom, applied: this.applied });
  }

  /**
   * Checks which acceptors respond, and starts the fast round when a fast quorum has responded for long
   * enough. The fast round uses slots in which no classic round has proposed anything. Returns true if the
   * current fast round must end.
   */
  #mustLeaveFastRound(candidacy: Candidacy): boolean {
    const since = this.now() - SILENT_HEARTBEATS * this.options.heartbeatMs;
    const heard = this.nodes.filter((node) => (this.#heardAt.get(node) ?? -Infinity) >= since);
    if (heard.length < this.quorums.fast) {
      candidacy.quorumSince = null;
      return candidacy.fastFrom !== null;
    }
    candidacy.quorumSince ??= this.now();
    if (candidacy.fastFrom !== null) return this.#collidesTooOften();
    const isSteady = this.now() - candidacy.quorumSince >= this.options.fastAfterMs;
    if (this.options.fastRounds && isSteady && this.now() >= this.#restUntil) {
      candidacy.fastFrom = candidacy.next;
      always(
        [...this.#proposals.keys()].every((slot) => slot < Number(candidacy.fastFrom)),
        'a fast round begins after all proposals',
      );
      this.#countAnew();
    }
    return false;
  }

  /**
   * If requests often overtake each other, entries that lose one slot collide again in the next one. Classic
   * rounds are then faster (section 3.4.3). Fast rounds get another chance after `restMs`.
   */
  #collidesTooOften(): boolean {
    const slots = this.applied - this.#counted.applied;
    if (slots < this.options.countedSlots) return false;
    const tooOften = this.collisions - this.#counted.collisions > this.options.collisionsMax * slots;
    sometimes(tooOften, 'too many collisions end a fast round');
    if (tooOften) this.#restUntil = this.now() + this.options.restMs;
    this.#countAnew();
    return tooOften;
  }

  #countAnew(): void {
    this.#counted = { collisions: this.collisions, applied: this.applied };
  }

  /** Votes for a large entry take longer. */
  #isOverdue({ since, votes }: OpenSlot, factor: number): boolean {
    const slowMs = Math.max(0, ...[...votes.values()].map(({ entry }) => transferMs([entry])));
    return this.now() - since > factor * (this.options.recoveryMs + slowMs);
  }

  /**
   * True if the next slot cannot be chosen or learned in this ballot. There are two cases: recovery of a slot in the
   * fast round fails, or the slot was chosen earlier and no node that knows its entry responds. Any other slot has a
   * proposal, and is chosen as soon as enough acceptors respond.
   */
  #isStuck({ base, fastFrom }: Candidacy): boolean {
    if (this.applied < base) return this.now() - this.heardMoreAt > STUCK_FACTOR * this.options.recoveryMs;
    const first = this.open.get(this.applied + 1);
    if (fastFrom === null || first === undefined) return false;
    return first.slot >= fastFrom && this.#isOverdue(first, STUCK_FACTOR);
  }

  #resend(): void {
    const due = [...this.#proposals.values()].filter(
      ({ sentAt }) => this.now() - sentAt > this.options.resendMs,
    );
    const proposals = batchOf(due.slice(0, RESENT_MAX).map(({ vote }) => vote)).entries;
    if (proposals.length === 0 || !this.repeats.allows('accept', proposals)) return;
    for (const proposal of due.slice(0, proposals.length)) proposal.sentAt = this.now();
    this.sendToAll({ type: 'accept', proposals });
  }

  /**
   * Handles an overdue slot of the fast round. With enough votes the coordinator recovers the slot; otherwise it asks
   * the other acceptors to vote for the leading value.
   */
  #help(open: OpenSlot): void {
    const votes = highestRound([...open.votes.values()]);
    const round = votes.at(0)?.round;
    if (round === undefined || !this.#mayRecover(round)) return;
    if (votes.length >= this.quorums.classic && !(this.options.uncoordinated && round.step === FAST_STEP)) {
      this.#recover(open, round);
      return;
    }
    if (round.step !== FAST_STEP) return;
    const [most] = tally(votes);
    const [vote] = most.votes;
    if (!this.repeats.allows(`suggest ${open.slot}`, [vote.entry])) return;
    for (const node of this.nodes) if (!open.votes.has(node)) this.send(node, { type: 'suggest', vote });
  }
}
