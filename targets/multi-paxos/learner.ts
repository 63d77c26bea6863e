/**
 * The learner: which slots are chosen, and how a node gets the ones that it lacks.
 *
 * Every message of a leader says up to which slot everything is chosen. If an acceptor accepted a command in
 * this leader's ballot, that command is the chosen one, because a ballot has one command per slot. A node
 * requests everything else that it lacks from a peer: from the peer's log, or, if the slots are compacted,
 * chunk by chunk from its snapshot (PML 5.5, PMMC 4.2).
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { batchOf } from '../lib/replicated-log/flow.ts';
import {
  IncomingSnapshot,
  nextChunk,
  type Snapshot,
  type SnapshotChunk,
} from '../lib/replicated-log/snapshots.ts';
import { Acceptor } from './acceptor.ts';
import type { Accept, Chosen, Learn } from './messages.ts';

export abstract class Learner extends Acceptor {
  private readonly incoming = new IncomingSnapshot();

  protected override acceptedFrom(leader: NodeId, { ballot, chosen, commands }: Accept): void {
    const before = this.applied;
    while (this.applied < chosen) {
      const next = this.log.at(this.applied + 1);
      if (next?.ballot !== ballot) break;
      always(next.ballot === this.promised, 'a follower applies only the proposals of its leader');
      this.apply(next.command);
    }
    always(this.applied <= Math.max(before, chosen), 'a follower applies only what its leader calls chosen');
    // Missing commands may still be on their way, so the node asks for them only after a heartbeat.
    if (this.applied < chosen && commands.length === 0) this.requestChosen(leader);
  }

  /** Requests the chosen slots, or the next chunk of the snapshot. Repeated with each heartbeat. */
  protected requestChosen(peer: NodeId): void {
    this.send(peer, { type: 'learn', from: this.applied + 1, ...this.incoming.partOf(peer) });
  }

  protected onLearn(from: NodeId, { from: slot, ...part }: Learn): void {
    if (slot > this.applied) return;
    const { snapshot } = this.storage;
    if (slot > this.log.base || snapshot === null) {
      const last = Math.min(this.applied, slot + this.options.maxBatch - 1);
      const { entries } = batchOf(this.log.run(slot, last));
      const areChosen = entries.length > 0 && slot + entries.length - 1 <= this.applied;
      always(areChosen, 'a peer is told only chosen commands');
      if (this.repeats.allows(`chosen ${slot} for ${from}`, entries))
        this.send(from, { type: 'chosen', from: slot, entries, chosen: this.applied });
      return;
    }
    this.send(from, nextChunk(snapshot, part, this.options.snapshotChunk));
  }

  /** Stores and applies chosen commands from a peer. A leader ignores them: it proposes its missing slots again. */
  protected onChosen(from: NodeId, { from: slot, entries, chosen }: Chosen): void {
    if (this.role === 'leader') return;
    const missing = entries.slice(Math.max(0, this.applied + 1 - slot));
    if (slot > this.applied + 1 || missing.length === 0) return;
    sometimes(missing.length < entries.length, 'fetched commands overlap the applied ones');
    this.storage.saveEntries(this.applied + 1, missing);
    for (const { command } of missing) this.apply(command);
    always(this.applied === slot + entries.length - 1, 'fetched commands keep their slots');
    if (this.applied < chosen) this.requestChosen(from);
  }

  protected onSnapshotChunk(from: NodeId, chunk: SnapshotChunk): void {
    if (this.role === 'leader' || chunk.index <= this.applied) return;
    const snapshot = this.incoming.add(from, chunk);
    // Asking again after a duplicate would request every later chunk twice.
    if (snapshot === 'misplaced') return;
    sometimes(snapshot !== 'unfinished' && chunk.offset > 0, 'a snapshot arrives in several chunks');
    if (snapshot === 'unfinished') this.requestChosen(from);
    else this.install(snapshot);
  }

  private install(snapshot: Snapshot): void {
    // Drops every slot that the snapshot covers, because this node may hold commands there that were not chosen.
    this.storage.saveSnapshot(snapshot, snapshot.index);
    always(this.log.base === snapshot.index, 'an installed snapshot replaces all slots that it covers');
    this.context.failPoint('snapshot-saved');
    this.restoreSnapshot();
    this.context.log.info('snapshot-installed', { index: snapshot.index });
  }
}
