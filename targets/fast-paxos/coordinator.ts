/**
 * The coordinator (section 3.1 of "Fast Paxos"). A node becomes coordinator after an election timeout. It
 * runs phase 1 for all slots at once (section 2.4.2) and completes the slots in which it finds votes. While
 * enough acceptors for a fast quorum respond (section 3.4.1), it starts a fast round by sending "any". It
 * then watches the votes, and recovers slots in which no value can get a fast quorum.
 *
 * Coordinated recovery (section 3.2) takes two message delays. The votes of round i serve as promises for round i + 1,
 * which is classic, so phase 2 can begin at once. If there are too few votes for that, the coordinator suggests the
 * value to acceptors that have not voted. If that does not help either, it starts a new ballot with a new phase 1.
 *
 * proposer.ts sends the proposals, and round-choice.ts decides when a fast round begins and ends.
 */
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { transferMs } from '../lib/replicated-log/flow.ts';
import { PartialPromises } from '../lib/replicated-log/promises.ts';
import { delaysOf } from './acceptor.ts';
import { CATCH_UP_MS, votesIn, type OpenSlot } from './learner.ts';
import type { Heard, PromiseReply, Reject } from './messages.ts';
import { Proposer, type Candidacy } from './proposer.ts';
import { highestRound, isCollision, tally } from './quorums.ts';
import { RoundChoice } from './round-choice.ts';
import { FAST_STEP, FOUND_STEP, type Round } from './votes.ts';

/** A slot that is not chosen after this many times `recoveryMs` needs a new ballot. */
const STUCK_FACTOR = 5;
/** `rarely` ends a coordinator's ballot only after this time, so that the cluster still makes progress. */
const SETTLED_MS = 1000;

export abstract class Coordinator extends Proposer {
  readonly #choice = new RoundChoice(this.options, this.quorums);
  #ledSince = 0;
  #highestSeen: Ballot = NO_BALLOT;

  /** Becomes a candidate. A node that is one already keeps its ballot, and `tick` repeats its prepare messages. */
  protected campaign(): void {
    if (this.candidacy === null && !this.#shouldDefer()) this.#beginBallot();
  }

  /**
   * True if another node should coordinate. Nodes fetch what they miss from the coordinator, so one that is far behind
   * blocks them all. The node that is ahead may have died. So this node defers only for the time of two elections, plus
   * the time that another lagging coordinator takes to resign.
   */
  #shouldDefer(): boolean {
    const [, longestMs] = this.options.electionTimeoutMs;
    return this.isFarBehind && this.now() - this.lastBehindAt < 2 * longestMs + CATCH_UP_MS;
  }

  /** Phase 1a. The node's own promise is the durable record that the ballot is used, so it comes before any message. */
  #beginBallot(): void {
    const ballot = this.ballots.next(Math.max(this.#highestSeen, this.storage.promised), this.context.id);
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
    };
    this.#choice.newBallot();
    this.storage.whenDurable(() => this.sendToAll({ type: 'prepare', ballot }));
  }

  protected onReject({ ballot, promised }: Reject): void {
    this.#highestSeen = Math.max(this.#highestSeen, promised);
    if (this.candidacy?.ballot === ballot) this.#resign();
  }

  #resign(): void {
    this.ballotRaised();
    this.electionTimer.reset();
  }

  protected onPromise(from: NodeId, reply: PromiseReply): void {
    const { candidacy } = this;
    this.notePeerProgress(from, reply.applied);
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
    const isWhole = reply.ballot === candidacy.ballot && reply.until === undefined;
    always(isWhole, 'only whole promises of this ballot count');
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
    const last = votes.reduce((highest, { slot }) => Math.max(highest, slot), base);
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
      this.propose([{ slot, round, entry, delays: delaysOf(entry, reported) }]);
    }
    for (const { applied, votes: reported } of replies) {
      const isCovered = applied <= candidacy.base && reported.every(({ slot }) => slot < candidacy.next);
      always(isCovered, 'new entries get slots after all that were reported');
    }
    this.#heartbeat(candidacy);
    for (const { entry, delays } of this.pending.values()) this.assign(entry, delays);
  }

  /** Recovers as soon as a collision is certain. If recovery is uncoordinated, the acceptors try first. */
  protected override slotContested(open: OpenSlot, round: Round): void {
    super.slotContested(open, round);
    if (this.#isLeftToAcceptors(round) || !this.#mayRecover(round)) return;
    if (isCollision(votesIn(open, round), this.quorums)) this.#recover(open, round);
  }

  #isLeftToAcceptors({ step }: Round): boolean {
    return this.options.uncoordinated && step === FAST_STEP;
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
    if ((this.proposals.get(open.slot)?.vote.round.step ?? 0) >= step) return;
    const votes = votesIn(open, round);
    const entry = this.safeValue(votes, votes.length);
    sometimes(round.step === FAST_STEP, 'the coordinator recovers from a collision');
    this.collisions += 1;
    const counts = tally(votes).map((group) => group.votes.length);
    this.context.log.debug('collision', { slot: open.slot, votes: counts });
    const delays = delaysOf(entry, votes);
    this.propose([{ slot: open.slot, round: { ballot: round.ballot, step, fast: false }, entry, delays }]);
  }

  protected onHeard(from: NodeId, { applied }: Heard): void {
    this.#choice.heard(from, this.now());
    this.notePeerProgress(from, applied);
  }

  protected tick(): void {
    const { candidacy } = this;
    if (candidacy === null) return;
    if (!candidacy.leads) {
      const unheard = this.nodes.filter((node) => !candidacy.promises.has(node));
      for (const node of unheard) this.#prepare(node, candidacy);
      return;
    }
    const ledMs = this.now() - this.#ledSince;
    const isForced = ledMs > SETTLED_MS && rarely('begin a new ballot');
    // Only a new ballot can end a fast round.
    const needsNewBallot =
      isForced || this.#reviewRoundKind(candidacy) === 'end-fast-round' || this.#isStuck(candidacy);
    if (needsNewBallot) {
      this.#beginBallot();
      return;
    }
    // A new coordinator first gets time to catch up, because it may be the only node that reaches a majority.
    if (ledMs > CATCH_UP_MS && this.#shouldDefer()) {
      this.context.log.info('resigned', { applied: this.applied });
      this.#resign();
      return;
    }
    this.#heartbeat(candidacy);
    this.resend();
    for (const open of this.open.values()) if (this.#isOverdue(open, 1)) this.#handleOverdueSlot(open);
  }

  #heartbeat(candidacy: Candidacy): void {
    const { ballot, fastFrom } = candidacy;
    this.sendToAll({ type: 'heartbeat', ballot, fastFrom, applied: this.applied });
  }

  /** The fast round uses slots in which no classic round has proposed anything. */
  #beginFastRound(candidacy: Candidacy): void {
    const { next } = candidacy;
    candidacy.fastFrom = next;
    const isAfterProposals = this.proposals.keys().every((slot) => slot < next);
    always(isAfterProposals, 'a fast round begins after all proposals');
  }

  /** Begins a fast round when one is due, and says whether the current one must end. */
  #reviewRoundKind(candidacy: Candidacy): 'continue' | 'end-fast-round' {
    const progress = { collisions: this.collisions, applied: this.applied };
    if (candidacy.fastFrom !== null)
      return this.#choice.endsFastRound(this.now(), progress) ? 'end-fast-round' : 'continue';
    if (this.#choice.beginsFastRound(this.now(), progress)) this.#beginFastRound(candidacy);
    return 'continue';
  }

  /** Whether the slot has been open for `factor` times the recovery timeout, which is longer for a large entry. */
  #isOverdue({ since, votes }: OpenSlot, factor: number): boolean {
    const largeEntryMs = Math.max(0, ...[...votes.values()].map(({ entry }) => transferMs([entry])));
    return this.now() - since > factor * (this.options.recoveryMs + largeEntryMs);
  }

  /**
   * True if the next slot cannot be chosen or learned in this ballot. There are two cases: recovery of a slot in the
   * fast round fails, or the slot was chosen earlier and no node that knows its entry responds. Any other slot has a
   * proposal, and is chosen as soon as enough acceptors respond.
   */
  #isStuck({ base, fastFrom }: Candidacy): boolean {
    if (this.applied < base) return this.now() - this.lastBehindAt > STUCK_FACTOR * this.options.recoveryMs;
    const first = this.open.get(this.applied + 1);
    if (fastFrom === null || first === undefined) return false;
    return first.slot >= fastFrom && this.#isOverdue(first, STUCK_FACTOR);
  }

  /**
   * Handles an overdue slot of the fast round. With enough votes the coordinator recovers the slot; otherwise it asks
   * the other acceptors to vote for the leading value.
   */
  #handleOverdueSlot(open: OpenSlot): void {
    const votes = highestRound([...open.votes.values()]);
    const round = votes.at(0)?.round;
    if (round === undefined || !this.#mayRecover(round)) return;
    if (votes.length >= this.quorums.classic && !this.#isLeftToAcceptors(round)) {
      this.#recover(open, round);
      return;
    }
    if (round.step !== FAST_STEP) return;
    const [leading] = tally(votes);
    const [vote] = leading.votes;
    if (!this.repeats.allows(`suggest ${open.slot}`, [vote.entry])) return;
    for (const node of this.nodes) if (!open.votes.has(node)) this.send(node, { type: 'suggest', vote });
  }
}
