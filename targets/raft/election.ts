/**
 * Leader election (section 3.4) with the pre-vote phase (section 9.6), and the successor's part in a
 * leadership transfer (section 3.10).
 *
 * When its election timeout passes, a server first asks whether a majority would vote for it, without changing its
 * term. So a server that returns from a partition does not depose a working leader. For the same reason servers ignore
 * vote requests while they hear from a leader, unless the leader itself asked for the election (a transfer).
 */
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { ElectionTimer } from '../lib/replicated-log/election-timer.ts';
import type { TimeoutNow, VoteReply, VoteRequest } from './messages.ts';
import { Replica } from './replica.ts';
import { mostVoters } from './rules.ts';

export abstract class Election extends Replica {
  /** Fires when no leader was heard from for an election timeout (section 3.4 and chapter 9). */
  private readonly electionTimer = new ElectionTimer(this.context, this.options.electionTimeoutMs);
  private heardFromLeader = -Infinity;
  /** With `leaseReads`, this server may have confirmed a lease before its restart, and that lease may still hold. */
  private mayOweLease = false;
  private granted = new Set<NodeId>();

  protected abstract leadershipGained(): void;

  protected startElectionTimer(): void {
    this.mayOweLease = this.options.leaseReads;
    if (this.mayOweLease) this.heardFromLeader = this.context.clock.monotonic();
    this.electionTimer.start(() => this.electionTimedOut());
  }

  private electionTimedOut(): void {
    this.electionTimer.reset();
    // Learners and removed servers do not become candidates (section 4.2).
    const mayRun = this.electorate.voters.includes(this.context.id) || this.isBeingRemoved();
    if (this.role === 'leader' || !mayRun) return;
    this.campaign(rarely('skip the pre-vote') ? 'candidate' : 'pre-candidate');
  }

  /**
   * Section 4.2.2: until its removal is committed, a server may have the only log that can win an election. Its own
   * vote does not count.
   */
  private isBeingRemoved(): boolean {
    const { membersIndex } = this.log;
    if (membersIndex <= this.commitIndex) return false;
    const { voters, outgoing } = this.log.membersAt(membersIndex - 1);
    return [...voters, ...outgoing].includes(this.context.id);
  }

  /** Called for every valid message from the leader of this term. */
  protected followLeader(leader: NodeId): void {
    always(this.leader === null || this.leader === leader, 'a term has one leader', { leader });
    if (this.role !== 'follower' || this.leader !== leader) this.becomeFollower(this.term, leader);
    this.heardFromLeader = this.context.clock.monotonic();
    this.electionTimer.reset();
  }

  /**
   * Asks for votes or pre-votes. The server's own vote must be durable before it counts and before the requests leave.
   */
  private campaign(role: 'pre-candidate' | 'candidate', transfer = false): void {
    this.role = role;
    this.granted = new Set();
    if (role === 'candidate') this.enterTerm(this.term + 1, this.context.id);
    else this.leader = null;
    const term = this.term;
    this.context.log.info(role === 'candidate' ? 'became-candidate' : 'became-pre-candidate', { term });
    this.storage.whenDurable(() => {
      if (this.role !== role || this.term !== term) return;
      this.requestVotes(role === 'pre-candidate', transfer);
      this.countVote(this.context.id);
    });
  }

  private requestVotes(preVote: boolean, transfer: boolean): void {
    const { lastIndex, lastTerm } = this.log;
    const term = preVote ? this.term + 1 : this.term;
    for (const peer of this.electorate.voters) {
      if (peer === this.context.id) continue;
      this.send(peer, { type: 'vote-request', term, preVote, transfer, lastIndex, lastTerm });
    }
  }

  /**
   * RequestVote: one vote per term, and only for a log that is up to date. Any candidate can get it, also one
   * that this server does not know as a member: this log may lack the entry that added the candidate, or even
   * this server (section 4.1).
   */
  protected onVoteRequest(from: NodeId, request: VoteRequest): void {
    if (request.preVote) {
      this.onPreVoteRequest(from, request);
      return;
    }
    const isVoteFree = this.vote === null || this.vote === from;
    const granted = request.term === this.term && isVoteFree && this.isUpToDate(request);
    if (granted && this.vote === null) {
      this.vote = from;
      this.persistHardState();
      this.context.failPoint('vote-recorded');
      this.context.log.info('voted', { term: this.term, for: from });
    }
    const candidateLead = request.lastTerm - this.log.lastTerm || request.lastIndex - this.log.lastIndex;
    always(!granted || candidateLead >= 0, 'no vote goes to a log that is behind');
    always(!granted || request.term === this.storage.hardState.term, 'a vote is for the current term');
    sometimes(request.term === this.term && !isVoteFree, 'two candidates ask for one vote');
    if (granted) this.electionTimer.reset();
    this.reply(from, { type: 'vote-reply', term: this.term, preVote: false, granted });
  }

  /**
   * Section 4.2.3: a server that hears from a leader ignores vote requests, and does not adopt their term.
   * Otherwise a removed server that does not know of its removal could depose the leader again and again.
   * Read leases depend on this rule too (section 6.4.1).
   */
  protected isDisruptive({ preVote, transfer }: VoteRequest): boolean {
    return !preVote && !transfer && this.hearsLeader();
  }

  /** A pre-vote is not a promise, so it is not recorded. */
  private onPreVoteRequest(from: NodeId, request: VoteRequest): void {
    const granted = request.term > this.term && !this.hearsLeader() && this.isUpToDate(request);
    const term = granted ? request.term : this.term;
    this.reply(from, { type: 'vote-reply', term, preVote: true, granted });
  }

  protected hearsLeader(): boolean {
    if (this.role === 'leader') return true;
    const silence = this.context.clock.monotonic() - this.heardFromLeader;
    return (this.leader !== null || this.mayOweLease) && silence < this.options.electionTimeoutMs[0];
  }

  /**
   * Section 3.6.1, the election restriction: the candidate's last entry has a later term than this server's, or the
   * same term and at least the same index. This rule keeps all committed entries in every later leader.
   */
  protected isUpToDate({ lastTerm, lastIndex }: VoteRequest): boolean {
    return (
      lastTerm > this.log.lastTerm || (lastTerm === this.log.lastTerm && lastIndex >= this.log.lastIndex)
    );
  }

  protected onVoteReply(from: NodeId, reply: VoteReply): void {
    if (!reply.granted) return;
    const isForThisCampaign = reply.preVote
      ? this.role === 'pre-candidate' && reply.term === this.term + 1
      : this.role === 'candidate' && reply.term === this.term;
    if (isForThisCampaign) this.countVote(from);
  }

  private countVote(voter: NodeId): void {
    this.granted.add(voter);
    if (!this.electorate.hasQuorum(this.granted)) return;
    if (this.role === 'pre-candidate') this.campaign('candidate');
    else this.becomeLeader();
  }

  private becomeLeader(): void {
    const hasMajority = mostVoters(this.log.members, (voter) => this.granted.has(voter));
    always(hasMajority, 'a majority elects a leader');
    const hasUncommitted = this.log.lastIndex > this.commitIndex;
    sometimes(hasUncommitted, 'a new leader has entries that it does not know as committed');
    this.role = 'leader';
    this.leader = this.context.id;
    this.context.log.info('became-leader', { term: this.term });
    this.context.failPoint('became-leader');
    this.leadershipGained();
  }

  /** Section 3.10: the leader chose this server as its successor, so it skips the pre-vote. */
  protected onTimeoutNow(message: TimeoutNow): void {
    if (message.term !== this.term || this.role === 'leader') return;
    this.electionTimer.reset();
    this.campaign('candidate', true);
  }
}
