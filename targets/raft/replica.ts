/**
 * The state of a Raft server (figure 3.1) and the rules for all roles: adopt a higher term, and apply
 * committed entries.
 *
 * A Raft node is built in layers, each a class that extends the one before: Replica (state, chapter 3),
 * Election, Follower and Leader (the two sides of log replication), Reads, RaftNode (clients), Reconfiguration
 * (membership), and StoreNode (the key-value store). Each layer handles its own messages. A service extends the last
 * layer that it needs. A broken variant overrides one method of any layer.
 *
 * Section numbers in this folder refer to Diego Ongaro's dissertation, "Consensus: Bridging Theory and
 * Practice" (2014).
 */
import { fnv1a } from '../../harness/base/fnv.ts';
import type { Json } from '../../harness/base/json.ts';
import { always, rarely } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../harness/node/program.ts';
import { AuditedMachine } from '../lib/replicated-log/audit.ts';
import { compactionDue } from '../lib/replicated-log/snapshots.ts';
import type { Command, Outcome, StateMachine } from '../lib/replicated-log/state-machine.ts';
import type { RaftLog } from './log.ts';
import { Electorate } from './members.ts';
import type { Message } from './messages.ts';
import { raftOptions, type RaftOptions } from './options.ts';
import { checkOutgoing } from './rules.ts';
import type { Snapshot, Storage } from './storage.ts';

/** A pre-candidate asks whether it could win an election (section 9.6). */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** `rarely` forces a compaction only after this many entries, or more if the state is large, to keep searches fast. */
const EARLY_SNAPSHOT = { entries: 8, charactersPerEntry: 1024 };

export abstract class Replica {
  protected readonly context: NodeContext;
  protected readonly options: RaftOptions;
  protected readonly storage: Storage;
  protected readonly log: RaftLog;
  protected readonly machine: AuditedMachine;

  /** currentTerm: the latest term this server has seen; durable. */
  protected term: number;
  /** votedFor: the candidate that got this server's vote in the current term; durable. */
  protected vote: NodeId | null;
  protected role: Role = 'follower';
  protected leader: NodeId | null = null;
  protected commitIndex = 0;
  /** lastApplied: the last entry applied to the state machine, and its term. */
  protected applied: { readonly index: number; readonly term: number } = { index: 0, term: 0 };
  #electorate: Electorate;
  /** A cache for `status`. */
  #checksummed: { readonly snapshot: Snapshot | null; readonly checksum: number } = {
    snapshot: null,
    checksum: 0,
  };

  constructor(context: NodeContext, storage: Storage) {
    this.context = context;
    this.options = raftOptions(context.options);
    this.storage = storage;
    this.log = storage.log;
    this.#electorate = new Electorate(this.log.members);
    this.machine = new AuditedMachine(this.createMachine(), context);
    ({ term: this.term, vote: this.vote } = storage.hardState);
    if (storage.snapshot !== null) this.restoreSnapshot();
  }

  /** The state machine that the log replicates. Called in the constructor, so it can use only `options`. */
  protected abstract createMachine(): StateMachine;

  protected get electorate(): Electorate {
    const { members } = this.log;
    if (this.#electorate.members !== members) this.#electorate = new Electorate(members);
    return this.#electorate;
  }

  /** Called when this server stops leading. Clients that wait for the leader must get an answer. */
  protected abstract leadershipLost(): void;

  protected abstract entryApplied(index: number, outcome: Outcome): void;

  /** Sends immediately. Use it only for messages that do not depend on an unfinished write. */
  protected send(to: NodeId, message: Message): void {
    checkOutgoing(this.context.id, to, message, this.storage);
    this.context.network.send(to, message);
  }

  /** Sends once all records so far are durable. A server must remember its term, vote and entries before it answers. */
  protected reply(to: NodeId, message: Message): void {
    this.storage.whenDurable(() => this.send(to, message));
  }

  protected enterTerm(term: number, vote: NodeId | null): void {
    this.term = term;
    this.vote = vote;
    this.leader = null;
    this.machine.report();
    this.persistHardState();
  }

  /** Section 3.8: "each server persists its current term and vote". `reply` waits for this write. */
  protected persistHardState(): void {
    this.storage.saveHardState({ term: this.term, vote: this.vote });
  }

  protected becomeFollower(term: number, leader: NodeId | null): void {
    const before = this.role;
    this.role = 'follower';
    if (term > this.term) this.enterTerm(term, null);
    this.leader = leader;
    if (before === 'follower') return;
    this.context.log.info('became-follower', { term, leader, before });
    if (before === 'leader') this.leadershipLost();
  }

  protected commitTo(index: number): void {
    this.commitIndex = Math.max(this.commitIndex, index);
    while (this.applied.index < this.commitIndex) {
      const next = this.applied.index + 1;
      const { term, command } = this.log.entryAt(next);
      always(term >= this.applied.term, 'the terms of applied entries never fall');
      const outcome = this.applyCommand(next, command);
      this.applied = { index: next, term };
      this.entryApplied(next, outcome);
    }
    this.takeSnapshotIfDue();
  }

  /** Retries of a command that is already applied have no effect (section 6.3). */
  protected applyCommand(index: number, command: Command | null): Outcome {
    return this.machine.apply(index, command);
  }

  private takeSnapshotIfDue(): void {
    const { index } = this.applied;
    const { log, machine, storage } = this;
    const entryAt = (at: number): Json => (at > log.baseIndex ? log.entryAt(at) : null);
    const base = compactionDue(
      { applied: index, unsaved: machine.unsaved, entryAt },
      storage.snapshot,
      this.options,
    );
    if (base !== undefined) {
      this.takeSnapshot(index - base);
      return;
    }
    const newEntries = index - (storage.snapshot?.index ?? 0);
    const stateLength = storage.snapshot?.state.length ?? 0;
    const mayBeEarly = newEntries >= EARLY_SNAPSHOT.entries + stateLength / EARLY_SNAPSHOT.charactersPerEntry;
    if (mayBeEarly && rarely('compact the whole log early')) this.takeSnapshot(0);
  }

  /** The state for a snapshot, or undefined if there can be none now. */
  protected saveMachine(): string | undefined {
    return this.machine.save();
  }

  /** Takes a snapshot, and keeps `trailing` applied entries in the log. Returns false if the state cannot be saved. */
  protected takeSnapshot(trailing: number): boolean {
    const { index, term } = this.applied;
    const state = this.saveMachine();
    if (state === undefined) return false;
    this.storage.saveSnapshot({ index, term, members: this.log.membersAt(index), state }, trailing);
    this.context.log.info('snapshot-taken', { index, term });
    // Restoring the snapshot at once reveals anything that it lacks, without waiting for a restart.
    if (this.role === 'leader' || !rarely('go on from the snapshot')) return true;
    this.restoreSnapshot();
    always(this.machine.save() === state, 'a restored state equals the saved one');
    return true;
  }

  /** Loads the latest snapshot. Everything in a snapshot is committed. */
  protected restoreSnapshot(): void {
    if (this.storage.snapshot === null) return;
    const { index, term, state } = this.storage.snapshot;
    always(index >= this.commitIndex, 'a snapshot undoes no committed entry');
    this.machine.restore(state);
    this.applied = { index, term };
    this.commitIndex = index;
  }

  /** Asserts what holds between any two events. */
  protected checkState(): void {
    const { log, storage, applied, term } = this;
    const isRecorded = storage.hardState.term === term && storage.hardState.vote === this.vote;
    always(isRecorded, 'term and vote are recorded');
    always(log.lastTerm <= term, 'no entry is from a later term than the current one');
    always(applied.index === this.commitIndex, 'exactly the committed entries are applied');
    always(log.termAt(applied.index) === applied.term, 'the last applied entry stays in the log');
    always(log.baseIndex <= (storage.snapshot?.index ?? 0), 'a snapshot covers all compacted entries');
    always(this.role !== 'leader' || log.lastTerm === term, "a leader's log ends in its own term");
  }

  status(): NodeStatus & { readonly [field: string]: Json } {
    const { snapshot, durable } = this.storage;
    if (this.#checksummed.snapshot !== snapshot)
      this.#checksummed = { snapshot, checksum: fnv1a(snapshot?.state ?? '') };
    const { voters, learners, outgoing } = this.log.members;
    return {
      role: this.role,
      epoch: this.term,
      vote: this.vote,
      leader: this.leader,
      commitIndex: this.commitIndex,
      applied: this.applied.index,
      lastIndex: this.log.lastIndex,
      lastTerm: this.log.lastTerm,
      durableIndex: durable.lastIndex,
      durableTerm: durable.lastTerm,
      snapshotIndex: snapshot?.index ?? 0,
      snapshotChecksum: this.#checksummed.checksum,
      voters,
      learners,
      outgoing,
      membersIndex: this.log.membersIndex,
    };
  }
}
