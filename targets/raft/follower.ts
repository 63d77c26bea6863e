/**
 * The follower's side of log replication: AppendEntries (section 3.5) and InstallSnapshot (chapter 5). A
 * follower answers only when the entries it acknowledges are on disk.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { Election } from './election.ts';
import type { Entry } from './log.ts';
import { NO_CONFLICT_TERM, type AppendReject, type AppendRequest, type SnapshotChunk } from './messages.ts';
import { SnapshotReceiver } from './snapshot-transfer.ts';
import type { Snapshot } from './storage.ts';

export abstract class Follower extends Election {
  private incoming: SnapshotReceiver | null = null;
  /** The most that this server has acknowledged in its latest term. Only an assertion reads it. */
  private acknowledged = { term: 0, index: 0 };

  /**
   * AppendEntries: accepts the entries if the log has the entry before them, otherwise tells the leader where
   * the logs differ.
   */
  protected onAppendRequest(from: NodeId, request: AppendRequest): void {
    const { term, round, previousIndex, previousTerm, entries } = request;
    if (term < this.term) {
      this.rejectOldTerm(from);
      return;
    }
    this.followLeader(from);
    const localTerm = this.log.termAt(previousIndex);
    if (previousIndex > this.log.lastIndex) {
      this.reply(from, this.rejection(request, this.log.lastIndex + 1, NO_CONFLICT_TERM));
      return;
    }
    // A compacted entry has no known term. It is committed, so it equals the leader's.
    if (localTerm !== undefined && localTerm !== previousTerm) {
      this.reply(from, this.rejection(request, this.log.firstIndexOfTermAt(previousIndex), localTerm));
      return;
    }
    const matchIndex = previousIndex + entries.length;
    this.acceptEntries(previousIndex + 1, entries);
    const lastTerm = entries.at(-1)?.term ?? previousTerm;
    const endsAlike = matchIndex < this.log.baseIndex || this.log.termAt(matchIndex) === lastTerm;
    always(endsAlike, "an acknowledged log ends like the leader's");
    const committed = this.commitIndex;
    this.commitTo(Math.min(request.commitIndex, matchIndex));
    this.acknowledge(from, matchIndex, round);
    const isShared = this.commitIndex <= Math.max(committed, this.acknowledged.index);
    always(isShared, 'a follower commits only what it shares with the leader');
  }

  private acknowledge(to: NodeId, matchIndex: number, round: number): void {
    const { term, acknowledged } = this;
    if (term > acknowledged.term || matchIndex > acknowledged.index)
      this.acknowledged = { term, index: matchIndex };
    this.reply(to, { type: 'append-reply', term, matchIndex, round });
  }

  protected override checkState(): void {
    super.checkState();
    const { term, index } = this.acknowledged;
    const keepsAcknowledged = term < this.term || index <= this.log.lastIndex;
    always(keepsAcknowledged, 'only a later leader removes acknowledged entries');
  }

  /**
   * Rejects a message of an earlier term without echoing its fields. The sender may lead the current term by now, and
   * would mistake the echo for the answer to a current message. After a restart, it even reuses its round numbers.
   */
  private rejectOldTerm(to: NodeId): void {
    this.reply(to, this.rejection({ previousIndex: 0, round: 0 }, this.log.lastIndex + 1, NO_CONFLICT_TERM));
  }

  private rejection(
    { previousIndex, round }: Pick<AppendRequest, 'previousIndex' | 'round'>,
    conflictIndex: number,
    conflictTerm: number,
  ): AppendReject {
    return { type: 'append-reject', term: this.term, previousIndex, conflictIndex, conflictTerm, round };
  }

  /**
   * Writes from the first entry that differs. A delayed message must not truncate entries that a later
   * message brought (figure 3.1, AppendEntries, steps 3 and 4).
   */
  private acceptEntries(from: number, entries: readonly Entry[]): void {
    const differs = (entry: Entry, offset: number): boolean =>
      from + offset > this.log.baseIndex && this.log.termAt(from + offset) !== entry.term;
    const first = entries.findIndex(differs);
    if (first === -1) return;
    const start = from + first;
    if (start <= this.commitIndex) {
      // Impossible in Raft. If it happens, this log line is the first visible sign of a safety violation.
      this.context.log.error('committed-entry-overwritten', { index: start, commitIndex: this.commitIndex });
    }
    always(start > this.commitIndex, 'no committed entry is overwritten');
    this.storage.saveEntries(start, entries.slice(first));
    this.context.failPoint('follower-appended');
  }

  /** InstallSnapshot: collects the chunks, and installs the snapshot when it is complete. */
  protected onSnapshotChunk(from: NodeId, chunk: SnapshotChunk): void {
    if (chunk.term < this.term) {
      this.rejectOldTerm(from);
      return;
    }
    this.followLeader(from);
    const { snapshotIndex, snapshotTerm, members } = chunk;
    if (snapshotIndex <= this.commitIndex) {
      // This answer tells the leader that the snapshot is not needed.
      this.acknowledge(from, this.commitIndex, 0);
      return;
    }
    const id = `${from}/${chunk.term}/${snapshotIndex}`;
    if (this.incoming?.id !== id) this.incoming = new SnapshotReceiver(id);
    if (this.incoming.add(chunk)) {
      sometimes(chunk.text.length < this.incoming.text.length, 'a snapshot arrives in pieces');
      this.install({ index: snapshotIndex, term: snapshotTerm, members, state: this.incoming.text });
      this.acknowledge(from, snapshotIndex, 0);
      return;
    }
    const offset = this.incoming.text.length;
    this.reply(from, { type: 'snapshot-reply', term: this.term, snapshotIndex, offset });
  }

  private install(snapshot: Snapshot): void {
    sometimes(true, 'a follower installs a snapshot');
    this.incoming = null;
    this.storage.saveSnapshot(snapshot, this.options.snapshotTrailing);
    this.context.failPoint('snapshot-saved');
    this.restoreSnapshot();
    this.context.log.info('snapshot-installed', { index: snapshot.index, term: snapshot.term });
  }
}
