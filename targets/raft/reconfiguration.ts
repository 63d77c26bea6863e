/**
 * Membership changes (chapter 4), carried out by the leader: one server at a time, or any number by joint consensus. A
 * new voter is a learner until it has caught up (section 4.2.1). A leader that is no longer a voter steps down when
 * that change is committed (section 4.2.2). A new leader completes a joint consensus that its predecessor started.
 */
import { always, rarely } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId } from '../../harness/node/program.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Waiting } from '../lib/replicated-log/requests.ts';
import type { Outcome } from '../lib/replicated-log/state-machine.ts';
import { applyChange, parseChange, promoteLearner, leaveJointConsensus, type Members } from './members.ts';
import { RaftNode } from './raft.ts';
import { checkChange } from './rules.ts';

/** A server that has not caught up after this many of the longest election timeouts stays a learner. */
const CATCH_UP_TIMEOUTS = 20;

interface Change extends Waiting {
  /** The learner that will become a voter. */
  readonly promote: NodeId | null;
  readonly deadline: number;
  /** The current round of catching up: the index to reach, and when the round began. */
  round: { readonly target: number; readonly since: number };
}

export abstract class Reconfiguration extends RaftNode {
  private change: Change | null = null;

  protected changeMembers(body: Json): Promise<Outcome> {
    this.requireLeadership();
    const { id, peers, clock } = this.context;
    const change = parseChange(body, [id, ...peers].toSorted());
    if (this.change !== null || !this.mayChangeMembers())
      throw new Refusal('a change of membership is under way, or this leader has not yet committed anything');
    const next = applyChange(this.log.members, change);
    const addsVoter = 'add' in change && !change.learner && !this.isVoter(change.add);
    const promote = addsVoter ? change.add : null;
    if (next === undefined && promote === null) return Promise.resolve(this.membersOutcome());
    if (next !== undefined) this.beginChange(next);
    const since = clock.monotonic();
    return new Promise((resolve, reject) => {
      const deadline = since + CATCH_UP_TIMEOUTS * this.options.electionTimeoutMs[1];
      const round = { target: this.log.lastIndex, since };
      this.change = { promote, deadline, round, resolve, reject };
      this.leaderAdvanced();
    });
  }

  /**
   * One change at a time, and none before the leader has committed an entry of its own term. Without the
   * second condition, two successive leaders could each change the same old configuration, and the results
   * could have majorities without a common server (D. Ongaro, "bug in single-server membership changes",
   * raft-dev, July 2015; section 4.1 lacks this condition).
   */
  protected mayChangeMembers(): boolean {
    return this.log.membersIndex <= this.commitIndex && this.noopIndex <= this.commitIndex;
  }

  /** Joint consensus is correct for any change, so the simulator sometimes uses it for a single server too. */
  private beginChange(next: Members): void {
    const isJoint = rarely('change one server by joint consensus');
    const joint = isJoint ? applyChange(this.log.members, { voters: next.voters }) : undefined;
    this.appendMembers(joint ?? next);
  }

  private appendMembers(members: Members): void {
    always(
      this.applied.term === this.term && this.applied.index >= this.log.membersIndex,
      'a change of members follows the commitment of the last one, and of an entry of this term',
    );
    checkChange(this.log.members, members);
    this.append({ command: null, members });
  }

  private isVoter(node: NodeId): boolean {
    return this.log.members.voters.includes(node);
  }

  private membersOutcome(): Outcome {
    return { ok: true, value: this.log.members };
  }

  protected override leaderAdvanced(): void {
    this.advanceChange();
    super.leaderAdvanced();
  }

  /** Takes the next step of a change once the last one is committed. */
  private advanceChange(): void {
    if (this.role !== 'leader' || !this.mayChangeMembers()) return;
    const { members } = this.log;
    if (members.outgoing.length > 0) {
      this.appendMembers(leaveJointConsensus(members));
      return;
    }
    const promote = this.change?.promote ?? null;
    if (promote !== null && !this.isVoter(promote)) {
      if (this.hasCaughtUp(promote)) this.beginChange(promoteLearner(members, promote));
      return;
    }
    this.change?.resolve(this.membersOutcome());
    this.change = null;
    if (!this.isVoter(this.context.id)) {
      this.context.log.info('left', { term: this.term });
      this.becomeFollower(this.term, null);
    }
  }

  /**
   * Section 4.2.1: the learner catches up in rounds. Each round replicates the entries that the log had when the round
   * began. The learner is ready when a round takes less than an election timeout.
   */
  private hasCaughtUp(learner: NodeId): boolean {
    const { change } = this;
    if (change === null || (this.progress.get(learner)?.match ?? 0) < change.round.target) return false;
    const now = this.context.clock.monotonic();
    const wasQuick = now - change.round.since < this.options.electionTimeoutMs[0];
    change.round = { target: this.log.lastIndex, since: now };
    return wasQuick;
  }

  protected override leaderTicked(): void {
    this.leaderAdvanced();
    if (this.change !== null && this.context.clock.monotonic() >= this.change.deadline) {
      this.change.reject(new Error('the change of membership did not come to its end in time; it may yet'));
      this.change = null;
    }
    super.leaderTicked();
  }

  protected override leadershipLost(): void {
    this.change?.reject(
      new Error('leadership was lost before the change was committed; it may or may not be'),
    );
    this.change = null;
    super.leadershipLost();
  }
}
