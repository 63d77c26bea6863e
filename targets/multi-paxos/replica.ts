/**
 * The state of a Multi-Paxos node and the rules for all roles: keep promises, and apply chosen commands in
 * the order of their slots.
 *
 * Each node plays all roles of Paxos. It is built in layers, each a class that extends the one before:
 * Replica (state), Acceptor (promises and accepted commands), Learner (chosen commands, and catching up),
 * Candidate (phase 1, for all slots at once), Leader (phase 2), PaxosNode (clients). Each layer handles its
 * own messages. A broken variant overrides one method of any layer.
 *
 * References in this folder: Lamport, "The Part-Time Parliament" (1998, PTP) and "Paxos Made Simple" (2001,
 * PMS); van Renesse and Altinbuken, "Paxos Made Moderately Complex" (2015, PMMC); Chandra, Griesemer and
 * Redstone, "Paxos Made Live" (2007, PML).
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../harness/node/program.ts';
import { AuditedMachine } from '../lib/replicated-log/audit.ts';
import { Ballots, type Ballot } from '../lib/replicated-log/ballots.ts';
import { Configuration } from '../lib/replicated-log/configuration.ts';
import { Repeats } from '../lib/replicated-log/flow.ts';
import { SessionStore } from '../lib/replicated-log/sessions.ts';
import { compactionDue } from '../lib/replicated-log/snapshots.ts';
import type { Command, Outcome } from '../lib/replicated-log/state-machine.ts';
import { Witness } from '../lib/witness.ts';
import type { SlotLog } from './log.ts';
import type { Message } from './messages.ts';
import { paxosOptions, type PaxosOptions } from './options.ts';
import type { Storage } from './storage.ts';

export type Role = 'follower' | 'candidate' | 'leader';

export abstract class Replica {
  protected readonly context: NodeContext;
  protected readonly options: PaxosOptions;
  protected readonly storage: Storage;
  protected readonly log: SlotLog;
  protected readonly ballots: Ballots;
  protected readonly configuration: Configuration;
  protected readonly machine: AuditedMachine;
  protected readonly repeats: Repeats;
  protected readonly witness = new Witness();

  /** This node accepts nothing in lower ballots; durable. */
  protected promised: Ballot;
  protected role: Role = 'follower';
  protected leader: NodeId | null = null;
  /** All slots up to this one are known to be chosen, and are applied. */
  protected applied = 0;

  constructor(context: NodeContext, storage: Storage) {
    const ids = [context.id, ...context.peers];
    this.context = context;
    this.options = paxosOptions(context.options);
    this.storage = storage;
    this.log = storage.log;
    this.ballots = new Ballots(ids);
    this.configuration = new Configuration(ids);
    const store = new SessionStore(this.options.maxSessions, this.options.maxStoreBytes);
    this.machine = new AuditedMachine(store, context);
    this.repeats = new Repeats(context.clock);
    this.promised = storage.promised;
    this.restoreSnapshot();
  }

  /** Called when this node stops leading. Clients that wait for the leader must get an answer. */
  protected abstract leadershipLost(): void;

  protected abstract slotApplied(slot: number, outcome: Outcome): void;

  /** Sends immediately. Use it only for messages that do not depend on an unfinished write. */
  protected send(to: NodeId, message: Message): void {
    if (message.type === 'promise' || message.type === 'accept' || message.type === 'accept-reply')
      always(message.ballot <= this.storage.durablePromise, 'a ballot is promised on disk before it is used');
    if (message.type === 'accept-reply') this.assertStored(message.ballot, message.from, message.count);
    this.context.network.send(to, message);
  }

  /** An acceptance counts only if the command, or one of a later ballot, is on disk or known to be chosen. */
  protected assertStored(ballot: Ballot, from: number, count: number): void {
    for (let slot = Math.max(from, this.applied + 1); slot < from + count; slot++) {
      const stored = this.log.at(slot);
      const isSuperseded = stored !== undefined && stored.ballot > ballot;
      const isStored = isSuperseded || (stored?.ballot === ballot && this.storage.isDurable(stored));
      always(isStored, 'a command is on disk before it counts as accepted', { slot, ballot });
    }
  }

  /** For assertions, which must not rely on the quorums that they check. */
  protected isMajority(count: number): boolean {
    return 2 * count > this.context.peers.length + 1;
  }

  protected broadcast(message: Message): void {
    for (const peer of this.context.peers) this.send(peer, message);
  }

  /** Sends once everything recorded so far is durable. An acceptor must remember what it says. */
  protected reply(to: NodeId, message: Message): void {
    this.storage.whenDurable(() => this.send(to, message));
  }

  /** From now on, accepts nothing in lower ballots (PMS 2.2, P1a). */
  protected promise(ballot: Ballot): void {
    always(ballot > this.promised, 'promises only rise');
    this.promised = ballot;
    this.machine.report();
    this.persistPromise();
    this.context.failPoint('promise-recorded');
  }

  /** PMS 2.5: an acceptor must remember its promise after a restart. `reply` waits for this write. */
  protected persistPromise(): void {
    this.storage.savePromise(this.promised);
  }

  protected follow(leader: NodeId | null): void {
    const before = this.role;
    this.role = 'follower';
    this.leader = leader;
    if (before === 'follower') return;
    this.context.log.info('became-follower', { leader, before, promised: this.promised });
    if (before === 'leader') this.leadershipLost();
  }

  /** Applies the command of the next slot. Slots are applied in order and without gaps (PMS 3). */
  protected apply(command: Command | null): void {
    this.applied += 1;
    const stored = this.log.at(this.applied);
    const matchesSlot = stored !== undefined && equal(stored.command, command);
    always(matchesSlot, 'the applied command is the one in its slot');
    this.slotApplied(this.applied, this.machine.apply(this.applied, command));
    this.takeSnapshotIfDue();
  }

  /** Compacts a long log (PML 5.5, PMMC 4.2). Each node does so by itself, from its applied state. */
  private takeSnapshotIfDue(): void {
    const { applied } = this;
    const { unsaved } = this.machine;
    const entryAt = (slot: number): Json | undefined => this.log.at(slot);
    const base = compactionDue({ applied, unsaved, entryAt }, this.storage.snapshot, this.options);
    if (base === undefined) return;
    this.storage.saveSnapshot({ index: applied, state: this.machine.save() }, base);
    this.context.failPoint('snapshot-saved');
    this.context.log.info('snapshot-taken', { index: applied });
  }

  protected restoreSnapshot(): void {
    if (this.storage.snapshot === null) return;
    this.machine.restore(this.storage.snapshot.state);
    always(this.storage.snapshot.index > this.applied, 'a snapshot takes no applied command back');
    this.applied = this.storage.snapshot.index;
  }

  status(): NodeStatus & { readonly [field: string]: Json } {
    return {
      role: this.role,
      epoch: this.promised,
      ballot: this.ballots.text(this.promised),
      leader: this.leader,
      commitIndex: this.applied,
      applied: this.applied,
      lastIndex: this.log.last,
      snapshotIndex: this.storage.snapshot?.index ?? 0,
      ...this.witness.status(),
    };
  }
}
