/**
 * Linearizable reads without a log entry (section 6.4): by ReadIndex, or optionally under a lease (section
 * 6.4.1). A lease costs no messages, but relies on clocks that run at about the same rate.
 */
import { always } from '../../harness/node/assertions.ts';
import { Refusal } from '../../harness/node/program.ts';
import { ReadQueue } from '../lib/replicated-log/read-queue.ts';
import type { Outcome, Query } from '../lib/replicated-log/state-machine.ts';
import { Leader } from './leader.ts';

/** The lease lasts this share of the shortest election timeout. The rest allows for clocks with different rates. */
const LEASE_SHARE = 0.9;

export abstract class Reads extends Leader {
  private readonly reads = new ReadQueue();

  protected requireLeadership(): void {
    if (this.role !== 'leader') throw this.notLeader();
  }

  protected notLeader(): Refusal {
    return new Refusal('not-leader', this.leader === null ? {} : { leader: this.leader });
  }

  /**
   * Reads a state that holds every command committed before the read arrived. A later round of messages
   * proves that this server still led then.
   */
  protected read(query: Query): Promise<Outcome> {
    this.requireLeadership();
    if (this.holdsLease()) {
      this.assertCurrentLeader();
      return Promise.resolve(this.machine.read(query));
    }
    const roundBefore = this.round;
    return new Promise((answer, reject) => {
      const resolve = (outcome: Outcome): void => {
        this.assertCurrentLeader();
        const isConfirmed = this.majority(({ round }) => round > roundBefore);
        always(isConfirmed, 'a majority confirms the leader after a read arrives');
        answer(outcome);
      };
      this.reads.add({ query, index: this.readIndex(), round: this.round + 1, resolve, reject });
      this.leaderAdvanced();
    });
  }

  private assertCurrentLeader(): void {
    const isCurrent = this.role === 'leader' && this.applied.term === this.term;
    always(isCurrent, 'a read is answered by a leader that has applied an entry of its term');
  }

  /**
   * The index that must be applied before a read: at least that of this leader's no-op. Until the no-op is committed,
   * the commit index can lag behind that of an earlier leader (section 6.4, step 1).
   */
  protected readIndex(): number {
    return Math.max(this.commitIndex, this.noopIndex);
  }

  /**
   * True if no other server can have been elected: a majority heard from this leader so recently that those servers
   * still ignore vote requests (election.ts). They do answer a successor that the leader asked to take over, so a
   * leadership transfer ends all leases of the term.
   */
  protected holdsLease(): boolean {
    if (!this.options.leaseReads || this.gaveUpLease || this.applied.index < this.readIndex()) return false;
    const confirmed = this.roundStarted(this.confirmedRound());
    const ends = confirmed + LEASE_SHARE * this.options.electionTimeoutMs[0];
    return this.context.clock.monotonic() < ends;
  }

  /** True if another server may win an election in spite of the lease. */
  protected abstract get gaveUpLease(): boolean;

  /**
   * Answers the reads that are ready. One round serves all reads that arrived before it; later ones share the
   * next round.
   */
  protected override leaderAdvanced(): void {
    if (this.reads.isEmpty) return;
    const confirmed = this.confirmedRound();
    this.reads.answer(this.machine, confirmed, this.applied.index);
    if (confirmed === this.round && this.reads.needsRoundAfter(confirmed)) this.beginRound();
  }

  protected override leadershipLost(): void {
    super.leadershipLost();
    this.reads.rejectAll(this.notLeader());
  }

  override status(): ReturnType<Leader['status']> {
    const status = Object.assign(super.status(), { noopIndex: this.noopIndex });
    if (!this.options.leaseReads) return status;
    return Object.assign(status, {
      holdsLease: this.role === 'leader' && this.holdsLease(),
      keepsLease: this.hearsLeader(),
    });
  }
}
