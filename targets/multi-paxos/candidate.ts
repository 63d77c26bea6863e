/**
 * Election of the distinguished proposer: phase 1, once for all slots not known to be chosen (PMS 3, "a newly chosen
 * leader executes phase 1 for infinitely many instances").
 *
 * A candidate promises its own ballot last, when its promise completes a majority. So a candidate that reaches no other
 * node keeps accepting proposals from the current leader. A candidate leads only once its own promise is durable, and
 * always picks a ballot above that promise. So no ballot ever has two proposals for a slot.
 */
import { equal } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { ElectionTimer } from '../lib/replicated-log/election-timer.ts';
import { PartialPromises } from '../lib/replicated-log/promises.ts';
import type { Command } from '../lib/replicated-log/state-machine.ts';
import { Learner } from './learner.ts';
import type { Nack, PromiseReply, Report } from './messages.ts';

/** The accepted commands that each acceptor reported, in the order of arrival; this node's own come last. */
export type Reports = ReadonlyMap<NodeId, readonly Report[]>;

export abstract class Candidate extends Learner {
  protected ballot: Ballot = NO_BALLOT;
  private highestSeen: Ballot = NO_BALLOT;
  private reports = new Map<NodeId, readonly Report[]>();
  private partial = new PartialPromises<Report>();
  private readonly timer = new ElectionTimer(this.context, this.options.electionTimeoutMs);

  /**
   * Called when this node wins its ballot. It must propose the given commands in the given slots, which have
   * no gaps; null is a no-op.
   */
  protected abstract leadershipGained(open: ReadonlyMap<number, Command | null>): void;

  /** Called when an acceptor has promised a higher ballot than the one in which this node leads. */
  protected abstract deposedBy(acceptor: NodeId): void;

  protected startElectionTimer(): void {
    this.timer.start(() => {
      if (this.role !== 'leader') this.campaign();
    });
  }

  protected override postponeElection(): void {
    this.timer.reset();
  }

  /** Phase 1a: asks for promises in a ballot higher than any that this node knows. */
  protected campaign(): void {
    this.follow(null);
    this.role = 'candidate';
    this.ballot = this.ballots.next(Math.max(this.promised, this.highestSeen), this.context.id);
    always(this.ballot > this.promised, 'a new ballot is above every promise');
    always(this.ballots.proposerOf(this.ballot) === this.context.id, 'a node stands only in its own ballots');
    this.highestSeen = this.ballot;
    this.reports = new Map();
    this.partial = new PartialPromises();
    this.timer.reset();
    this.context.log.info('became-candidate', { ballot: this.ballots.text(this.ballot) });
    this.broadcast({ type: 'prepare', ballot: this.ballot, from: this.applied + 1 });
    this.promiseMyselfIfDue();
  }

  protected onPromise(from: NodeId, { ballot, from: slot, base, accepted, ...piece }: PromiseReply): void {
    if (this.role !== 'candidate' || ballot !== this.ballot) return;
    // After a crash this node can reuse a ballot while knowing fewer slots. A late promise would omit those slots.
    if (slot > this.applied + 1) return;
    if (base > this.applied) {
      sometimes(true, 'a candidate lacks compacted slots');
      // This acceptor has compacted slots that the candidate lacks. The candidate must learn them before it
      // can lead.
      this.follow(null);
      this.requestChosen(from);
      return;
    }
    const reports = this.partial.add(from, piece, accepted);
    if (reports === 'misplaced') return;
    if (reports === 'unfinished') {
      this.timer.reset();
      this.send(from, { type: 'prepare', ballot, from: this.applied + 1, ...this.partial.wanted(from) });
      return;
    }
    sometimes(piece.after !== undefined, 'a promise arrives in pieces');
    always(ballot === this.ballot && piece.until === undefined, 'only whole promises of this ballot count');
    always(Math.max(slot - 1, base) <= this.applied, 'a promise covers every open slot');
    this.reports.set(from, reports);
    this.promiseMyselfIfDue();
  }

  private promiseMyselfIfDue(): void {
    const { ballot } = this;
    const { id } = this.context;
    const completesMajority = this.configuration.hasQuorum(new Set([id, ...this.reports.keys()]));
    if (this.promised >= ballot || !completesMajority) return;
    this.promise(ballot);
    this.storage.whenDurable(() => {
      if (this.role !== 'candidate' || this.promised !== ballot || this.ballot !== ballot) return;
      this.reports.set(id, this.acceptedFromSlot(this.applied + 1));
      this.lead();
    });
  }

  private lead(): void {
    always(this.isMajority(this.reports.size), 'a leader has the promises of a majority');
    always(this.ballot === this.promised, 'a node leads only in the ballot that it has promised');
    this.role = 'leader';
    this.leader = this.context.id;
    this.context.log.info('became-leader', { term: this.ballot, ballot: this.ballots.text(this.ballot) });
    this.context.failPoint('became-leader');
    const open = this.openSlots(this.reports);
    this.assertAdopted(open);
    this.leadershipGained(open);
  }

  private assertAdopted(open: ReadonlyMap<number, Command | null>): void {
    const reports = [...this.reports.values(), this.acceptedFromSlot(this.applied + 1)].flat();
    // The map keeps the last report of each slot, which has the highest ballot.
    reports.sort(([, ballotA], [, ballotB]) => ballotA - ballotB);
    const highest = new Map(reports.map(([slot, , command]) => [slot, command]));
    for (const [slot, command] of highest) {
      const isAdopted = slot <= this.applied || (open.has(slot) && equal(open.get(slot) ?? null, command));
      always(isAdopted, 'a new leader proposes the command of the highest reported ballot', { slot });
    }
    const slots = [...open.keys()];
    const isContiguous = slots.every((slot, offset) => slot === this.applied + 1 + offset);
    const fillsGap = slots.some((slot) => !highest.has(slot));
    always(isContiguous, 'a new leader leaves no gap');
    sometimes(fillsGap, 'a new leader fills a gap');
  }

  /**
   * P2c (PMS 2.2) for every slot: the command accepted in the highest ballot. A slot without a reported
   * command gets a no-op if a later slot has one (PMS 3).
   */
  protected openSlots(reports: Reports): ReadonlyMap<number, Command | null> {
    const bySlot = Map.groupBy([...reports.values()].flat(), ([slot]) => slot);
    const last = Math.max(this.applied, ...bySlot.keys());
    const open = new Map<number, Command | null>();
    for (let slot = this.applied + 1; slot <= last; slot++) {
      open.set(slot, this.highestCommand(bySlot.get(slot) ?? []));
    }
    return open;
  }

  private highestCommand(reports: readonly Report[]): Command | null {
    if (reports.length === 0) return null;
    const [, , command] = reports.reduce((highest, report) => (report[1] > highest[1] ? report : highest));
    return command;
  }

  protected onNack(from: NodeId, { ballot, promised }: Nack): void {
    this.highestSeen = Math.max(this.highestSeen, promised);
    if (this.role === 'leader' && ballot === this.ballot && promised > ballot) this.deposedBy(from);
  }
}
