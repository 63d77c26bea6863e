/**
 * The leader's side of log replication: heartbeats, AppendEntries in pipelined batches (sections 3.5 and
 * 10.2), the commitment rule (section 3.6.2), snapshots for followers that are too far behind (chapter 5),
 * and the rounds of messages that confirm its leadership (section 6.4).
 */
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { batchOf } from '../lib/replicated-log/flow.ts';
import { coalesceCalls, createBatchTimer } from '../lib/replicated-log/pipeline.ts';
import { Follower } from './follower.ts';
import type { Entry } from './log.ts';
import { NO_CONFLICT_TERM, type AppendReject, type AppendReply, type SnapshotReply } from './messages.ts';
import { Progress } from './progress.ts';
import { mostVoters } from './rules.ts';
import { SnapshotSender, type Chunk } from './snapshot-transfer.ts';

/**
 * A leader steps down when no majority has answered for this many of the longest election timeouts. That only decides
 * how soon its clients are rejected, so the value is generous: a short pause of the majority causes no election.
 */
const STEP_DOWN_TIMEOUTS = 3;
/** When `rarely` asks for short chunks, even a small snapshot is split into this many. */
const SPLIT_CHUNKS = 4;

export abstract class Leader extends Follower {
  /** The state of replication to each follower; empty unless this server leads. */
  protected progress: ReadonlyMap<NodeId, Progress> = new Map();
  /** Index of the no-op with which this server's leadership began. */
  protected noopIndex = 0;
  /**
   * Number of the last round of messages to all followers. It begins at 0 after a restart, so it identifies a round
   * only together with the term.
   */
  protected round = 0;
  /** Start times of the last round that a majority answered, and of all later rounds. */
  private roundStarts: { readonly round: number; readonly at: number }[] = [];
  /** Index of the last entry on the leader's own disk. */
  private durableIndex = 0;
  private readonly planReplication = coalesceCalls(() => {
    for (const [peer, progress] of this.progress) this.replicate(peer, progress);
  });
  /** Waits for more entries before it sends an incomplete batch (section 10.2.2). */
  private readonly gather = createBatchTimer(
    this.context.timers,
    this.options.gatherMs,
    this.planReplication,
  );

  protected abstract leaderTicked(): void;

  /** Called when a follower's progress or the commit index changes. */
  protected abstract leaderAdvanced(): void;

  protected override leadershipGained(): void {
    this.progress = new Map();
    this.durableIndex = 0;
    this.updateFollowers();
    this.noopIndex = this.append({ command: null });
    this.beginRound();
    this.armHeartbeat(this.term);
  }

  protected override leadershipLost(): void {
    this.progress = new Map();
  }

  /** Replicates to the members of the latest configuration only. */
  private updateFollowers(): void {
    const { id } = this.context;
    const newProgress = (): Progress =>
      new Progress(this.log.lastIndex + 1, this.context.clock.monotonic(), this.options);
    const others = this.electorate.replicas.filter((replica) => replica !== id);
    this.progress = new Map(others.map((peer) => [peer, this.progress.get(peer) ?? newProgress()]));
  }

  private armHeartbeat(term: number): void {
    this.context.timers.after(this.options.heartbeatMs, () => {
      if (this.role !== 'leader' || this.term !== term) return;
      this.tick();
      this.armHeartbeat(term);
    });
  }

  private tick(): void {
    if (!this.hearsQuorum()) {
      sometimes(true, 'a leader loses its majority');
      this.context.log.warn('quorum-lost', { term: this.term });
      this.becomeFollower(this.term, null);
      return;
    }
    const now = this.context.clock.monotonic();
    for (const [peer, progress] of this.progress) {
      progress.tick();
      const { installing } = progress;
      if (installing !== null && installing.activeAt <= now - this.options.heartbeatMs)
        this.sendChunk(peer, installing, installing.probe(now));
    }
    this.beginRound();
    this.leaderTicked();
  }

  private hearsQuorum(): boolean {
    const since = this.context.clock.monotonic() - STEP_DOWN_TIMEOUTS * this.options.electionTimeoutMs[1];
    const heard = [...this.progress].filter(([, { heardAt }]) => heardAt >= since).map(([peer]) => peer);
    return this.electorate.hasQuorum(new Set([this.context.id, ...heard]));
  }

  /**
   * Appends an entry of this term to the log and returns its index. A change of members takes effect at once.
   * The leader writes to disk while it replicates (section 10.2.1), so it counts itself towards a majority
   * only when its own write is durable.
   */
  protected append(content: Omit<Entry, 'term'>): number {
    const index = this.log.lastIndex + 1;
    const { term } = this;
    always(this.role === 'leader', 'only a leader creates entries');
    this.storage.saveEntries(index, [{ term, ...content }]);
    if (content.members !== undefined) this.updateFollowers();
    this.context.failPoint('leader-appended');
    this.storage.whenDurable(() => {
      if (this.role !== 'leader' || this.term !== term) return;
      this.context.failPoint('leader-synced');
      this.durableIndex = Math.max(this.durableIndex, index);
      this.advanceCommitIndex();
    });
    this.planReplication();
    return index;
  }

  private replicate(peer: NodeId, progress: Progress): void {
    while (progress.mayAppend(this.log.lastIndex, this.context.clock.monotonic())) {
      if (this.log.termAt(progress.next - 1) === undefined) this.beginInstalling(peer, progress);
      else if (this.prepareNeedlessSnapshot(progress)) this.beginInstalling(peer, progress, true);
      else this.sendNext(peer, progress);
    }
    if (progress.gathers(this.log.lastIndex)) this.gather();
  }

  /** Now and then in the simulator, readies a snapshot for a follower that entries could serve. True if it did. */
  private prepareNeedlessSnapshot(progress: Progress): boolean {
    if (progress.next > this.applied.index || !rarely('send a snapshot in place of entries')) return false;
    const isCurrent = this.storage.snapshot?.index === this.applied.index;
    return isCurrent || this.takeSnapshot(this.options.snapshotTrailing);
  }

  /**
   * Sends a message to every follower, with entries where the pipeline allows. It is the heartbeat, and it
   * starts a round of section 6.4.
   */
  protected beginRound(): void {
    this.round += 1;
    this.roundStarts.push({ round: this.round, at: this.context.clock.monotonic() });
    const confirmed = this.confirmedRound();
    if (this.roundStarts[0].round < confirmed)
      this.roundStarts = this.roundStarts.filter(({ round }) => round >= confirmed);
    for (const [peer, progress] of this.progress) this.sendNext(peer, progress);
    this.leaderAdvanced();
  }

  private sendNext(peer: NodeId, progress: Progress): void {
    const previousIndex = progress.next - 1;
    const previousTerm = this.log.termAt(previousIndex);
    if (progress.installing !== null || previousTerm === undefined) {
      // Every log matches an empty prefix, so this message is a plain heartbeat.
      this.sendAppend(peer, 0, 0, []);
      return;
    }
    const now = this.context.clock.monotonic();
    const hasEntries = progress.mayAppend(this.log.lastIndex, now);
    const count = hasEntries && rarely('send one entry alone') ? 1 : this.options.maxBatch;
    const { entries, bytes } = batchOf(hasEntries ? this.log.slice(progress.next, count) : []);
    if (hasEntries) progress.appended(entries.length, bytes, now);
    this.sendAppend(peer, previousIndex, previousTerm, entries);
  }

  private sendAppend(
    to: NodeId,
    previousIndex: number,
    previousTerm: number,
    entries: readonly Entry[],
  ): void {
    const { term, commitIndex, round } = this;
    const type = 'append-request';
    this.send(to, { type, term, previousIndex, previousTerm, entries, commitIndex, round });
  }

  protected onAppendReply(from: NodeId, reply: AppendReply): void {
    const progress = this.recordAnswer(from, reply.term, reply.round);
    if (progress === undefined) return;
    progress.matched(reply.matchIndex);
    const isNextInRange = progress.match < progress.next && progress.next <= this.log.lastIndex + 1;
    const isInstalling = progress.installing !== null;
    always(isInstalling || isNextInRange, 'the next entry for a follower is after its match, and in the log');
    this.advanceCommitIndex();
    this.replicate(from, progress);
  }

  /**
   * Moves `next` back (section 3.5). If this log has the conflicting term, `next` follows that term's last entry.
   * Otherwise it becomes the follower's first index of that term.
   */
  protected onAppendReject(from: NodeId, reject: AppendReject): void {
    const progress = this.recordAnswer(from, reject.term, reject.round);
    if (progress === undefined) return;
    const { conflictIndex, conflictTerm } = reject;
    const lastOfTerm = conflictTerm === NO_CONFLICT_TERM ? undefined : this.log.lastIndexOfTerm(conflictTerm);
    const hint = lastOfTerm === undefined ? conflictIndex : lastOfTerm + 1;
    if (progress.mismatched(reject.previousIndex, hint)) this.sendNext(from, progress);
    this.leaderAdvanced();
  }

  protected onSnapshotReply(from: NodeId, { term, snapshotIndex, offset }: SnapshotReply): void {
    const progress = this.recordAnswer(from, term, 0);
    if (progress?.installing?.snapshot.index !== snapshotIndex) return;
    for (const chunk of progress.installing.acknowledge(offset, this.context.clock.monotonic()))
      this.sendChunk(from, progress.installing, chunk);
  }

  /** Records an answer and returns the follower's progress. Undefined unless this server leads in the answer's term. */
  private recordAnswer(from: NodeId, term: number, round: number): Progress | undefined {
    if (this.role !== 'leader' || term !== this.term) return undefined;
    always(round <= this.round, 'an answer names a round that has begun', { from, round });
    const progress = this.progress.get(from);
    progress?.heard(this.context.clock.monotonic(), round);
    return progress;
  }

  private advanceCommitIndex(): void {
    const index = this.replicatedIndex();
    if (index > this.commitIndex && this.mayCommit(index)) {
      always(index >= this.noopIndex, 'a leader counts replicas only for entries of its own term');
      always(
        this.majority((progress) => progress.match >= index, this.storage.durable.lastIndex >= index),
        'a majority has an entry on disk before it is committed',
      );
      this.commitTo(index);
      // No client or follower knows of the commitment yet.
      this.context.failPoint('leader-committed');
    }
    this.leaderAdvanced();
  }

  /** For assertions: whether the followers that pass this test are a majority, with the leader if it counts. */
  protected majority(test: (progress: Progress) => boolean, countsLeader = true): boolean {
    return mostVoters(this.log.members, (voter) => {
      const progress = this.progress.get(voter);
      return progress === undefined ? voter === this.context.id && countsLeader : test(progress);
    });
  }

  /** The highest index that a majority has on disk. */
  protected replicatedIndex(): number {
    const { id } = this.context;
    return this.electorate.reachedByQuorum((voter) =>
      voter === id ? this.durableIndex : (this.progress.get(voter)?.match ?? 0),
    );
  }

  /**
   * Section 3.6.2: a leader commits only entries of its own term by counting replicas; that commits the
   * entries before them too. An older entry can be on a majority and still be overwritten (figure 3.7).
   */
  protected mayCommit(index: number): boolean {
    return this.log.termAt(index) === this.term;
  }

  /** Start time of a round that a majority answered, on the monotonic clock. -Infinity if unknown. */
  protected roundStarted(round: number): number {
    return this.roundStarts.find((start) => start.round === round)?.at ?? -Infinity;
  }

  /** The last round that a majority answered. When that round began, no later leader had been elected. */
  protected confirmedRound(): number {
    const { id } = this.context;
    return this.electorate.reachedByQuorum((voter) =>
      voter === id ? this.round : (this.progress.get(voter)?.round ?? 0),
    );
  }

  private beginInstalling(peer: NodeId, progress: Progress, isSplit = rarely('send short chunks')): void {
    const { snapshot } = this.storage;
    if (snapshot === null)
      throw new Error(`the log begins after ${this.log.baseIndex}, but there is no snapshot`);
    const chunks = isSplit ? SPLIT_CHUNKS : 1;
    const size = Math.min(this.options.snapshotChunk, Math.ceil(snapshot.state.length / chunks));
    progress.installing = new SnapshotSender(snapshot, size);
    this.context.log.info('snapshot-sent', { to: peer, index: snapshot.index });
    this.sendChunk(peer, progress.installing, progress.installing.probe(this.context.clock.monotonic()));
  }

  private sendChunk(to: NodeId, { snapshot }: SnapshotSender, chunk: Chunk): void {
    this.send(to, {
      type: 'snapshot-chunk',
      term: this.term,
      snapshotIndex: snapshot.index,
      snapshotTerm: snapshot.term,
      members: snapshot.members,
      ...chunk,
    });
  }
}
