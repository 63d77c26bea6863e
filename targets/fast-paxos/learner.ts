/**
 * The learner (section 2.2.1 of "Fast Paxos"). A value is chosen in a slot when a quorum of acceptors has
 * voted for it in one round; fast rounds need a larger quorum than classic ones (section 3). Acceptors send
 * their votes to all learners, and every node is a learner. So a fast round takes two message delays: from
 * the client to the acceptors, and from them to the learners.
 *
 * A learner that is behind fetches entries from other nodes, or a snapshot if the entries are compacted.
 *
 * A node is built in layers, each a class that extends the one before: Learner, Acceptor, Proposer,
 * Coordinator, FastPaxosNode (clients). A broken variant overrides one method of any layer.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { Ballots } from '../lib/replicated-log/ballots.ts';
import { AuditedMachine } from '../lib/replicated-log/audit.ts';
import { batchOf, Repeats } from '../lib/replicated-log/flow.ts';
import { bytesOf } from '../lib/sizes.ts';
import { RecentAnswers } from '../lib/replicated-log/recent-answers.ts';
import { SessionStore } from '../lib/replicated-log/sessions.ts';
import {
  compactionDue,
  IncomingSnapshot,
  nextChunk,
  type Snapshot,
  type SnapshotChunk,
} from '../lib/replicated-log/snapshots.ts';
import type { Outcome } from '../lib/replicated-log/state-machine.ts';
import { NO_OP, type Entry } from './entry.ts';
import type { Decided, Fetch, Message, Voted } from './messages.ts';
import { fastPaxosOptions, type FastPaxosOptions } from './options.ts';
import { choosableValue, quorumsOf, type Quorums } from './quorums.ts';
import type { Storage } from './storage.ts';
import { compareRounds, FAST_STEP, kindOf, sameEntry, type Kind, type Round, type Vote } from './votes.ts';

/**
 * A node gives new entries only slots that are at most this far beyond its applied ones. So a slot that is not chosen
 * cannot make later ones pile up.
 */
export const WINDOW_SLOTS = 1024;
/** A node is far behind if it needs longer than this to reach a slot that another node has applied. */
export const CATCH_UP_MS = 1000;
/** A node gives up a partly received snapshot if no chunk arrives for this many times `resendMs`. */
const SILENT_RESENDS = 4;

export interface OpenSlot {
  readonly slot: number;
  readonly since: number;
  /** The vote of each acceptor in the highest round in which it is known to have voted. */
  readonly votes: Map<NodeId, Vote>;
}

export interface Decision {
  readonly kind: Kind;
  readonly delays: number;
}

/** The learner, together with the state and the methods that all roles share. */
export abstract class Learner {
  protected readonly context: NodeContext;
  protected readonly options: FastPaxosOptions;
  protected readonly storage: Storage;
  protected readonly nodes: readonly NodeId[];
  protected readonly quorums: Quorums;
  protected readonly ballots: Ballots;
  protected readonly machine: AuditedMachine;
  /** All slots up to this one are chosen and applied. */
  protected applied = 0;
  protected readonly open = new Map<number, OpenSlot>();
  protected readonly recent: RecentAnswers<string, { readonly outcome: Outcome }>;
  protected readonly repeats: Repeats;
  protected readonly learned: Record<Kind, number> = { fast: 0, classic: 0, recovered: 0 };
  /** When this node last learned that another node had applied more, on the monotonic clock. */
  protected lastBehindAt = -Infinity;
  /** The decisions of chosen slots that wait for an earlier slot before they are applied. */
  readonly #decisions = new Map<number, Decision>();
  /** The ids of the entries in those slots, each with its slot. */
  readonly #queued = new Map<string, number>();
  /** A slot that another node has applied, and when this node heard of it. The time to reach it measures the lag. */
  #goal = { slot: 0, since: 0 };
  readonly #incoming = new IncomingSnapshot();
  #lastChunk: { readonly from: NodeId; readonly at: number } | null = null;
  #fetchedAt = -Infinity;
  /** The size of the queries since the last snapshot. They fill the log as commands do. */
  #queriedBytes = 0;

  constructor(context: NodeContext, storage: Storage) {
    this.context = context;
    this.options = fastPaxosOptions(context.options);
    this.storage = storage;
    this.nodes = [context.id, ...context.peers];
    this.quorums = this.quorumsFor(this.nodes.length);
    this.ballots = new Ballots(this.nodes);
    const store = new SessionStore(this.options.maxSessions, this.options.maxStoreBytes);
    this.machine = new AuditedMachine(store, context);
    this.recent = new RecentAnswers(this.options.maxOutcomes);
    this.repeats = new Repeats(context.clock);
    this.#restoreSnapshot();
  }

  protected abstract dispatch(from: NodeId, message: Message): void;

  /** Called when this node learns the chosen entry of a slot. `kind` is undefined if another node told it. */
  protected abstract slotChosen(slot: number, entry: Entry, kind: Kind | undefined): void;

  /** Called after a snapshot replaced all slots up to `last`. */
  protected abstract slotsCovered(last: number): void;

  /** Called after an entry is applied. `decision` is undefined if this node did not learn the entry from votes. */
  protected abstract entryApplied(entry: Entry, outcome: Outcome, decision: Decision | undefined): void;

  /** Called for a new vote in a fast round that does not complete a quorum. */
  protected abstract slotContested(open: OpenSlot, round: Round): void;

  protected quorumsFor(acceptors: number): Quorums {
    return quorumsOf(acceptors);
  }

  /** The entry to propose in a slot, given the votes reported by `heard` acceptors. */
  protected valueToRecover(votes: readonly Vote[], heard: number): Entry {
    return choosableValue(votes, heard, this.quorums) ?? NO_OP;
  }

  /** Like `valueToRecover`, and asserts that the reported votes allow no other entry to be chosen (rule O4). */
  protected safeValue(votes: readonly Vote[], heard: number): Entry {
    const entry = this.valueToRecover(votes, heard);
    always(this.#isQuorum(heard, false), 'recovery hears a majority');
    const latest = votes.filter((vote) => votes.every(({ round }) => compareRounds(round, vote.round) <= 0));
    for (const { slot, round, entry: other } of latest) {
      if (sameEntry(other, entry)) continue;
      const knownVotes = latest.filter((vote) => sameEntry(vote.entry, other)).length;
      const unheard = this.nodes.length - heard;
      const isRuledOut = round.fast && !this.#isQuorum(knownVotes + unheard, true);
      always(isRuledOut, 'recovery keeps an entry that may be chosen', { slot });
    }
    const isFromLatest = latest.some((vote) => sameEntry(vote.entry, entry));
    always(votes.length === 0 || isFromLatest, 'recovery takes an entry of the latest round');
    return entry;
  }

  /** The quorum requirement of section 3.1, for assertions, which must not rely on the sizes that they check. */
  #isQuorum(size: number, fast: boolean): boolean {
    const acceptors = this.nodes.length;
    const majority = Math.floor(acceptors / 2) + 1;
    return fast ? 2 * size + majority > 2 * acceptors : 2 * size > acceptors;
  }

  /** Sends immediately. A message to this node itself arrives in a later microtask. */
  protected send(to: NodeId, message: Message): void {
    if (message.type === 'prepare' || message.type === 'promise')
      always(message.ballot <= this.storage.durablePromise, 'a ballot is promised on disk before it is used');
    if (message.type === 'voted' || message.type === 'promise') this.assertDurable(message.votes);
    if (to === this.context.id) queueMicrotask(() => this.dispatch(to, message));
    else this.context.network.send(to, message);
  }

  protected assertDurable(votes: readonly Vote[]): void {
    const areDurable = votes.every((vote) => this.storage.isDurable(vote));
    always(areDurable, 'a vote is on disk before a node hears of it');
  }

  protected sendToAll(message: Message): void {
    for (const node of this.nodes) this.send(node, message);
  }

  protected now(): number {
    return this.context.clock.monotonic();
  }

  protected openAt(slot: number): OpenSlot {
    return this.open.getOrInsertComputed(slot, () => ({ slot, since: this.now(), votes: new Map() }));
  }

  protected isChosen(slot: number): boolean {
    return slot <= this.applied || this.storage.chosenAt(slot) !== undefined;
  }

  /** True if the entry is chosen and waits for an earlier slot. Another slot would not get it applied sooner. */
  protected isQueued({ id }: Entry): boolean {
    return this.#queued.has(id);
  }

  /** True if this node has failed to reach `#goal` for longer than `CATCH_UP_MS`, while other nodes stayed ahead. */
  protected get isFarBehind(): boolean {
    return this.applied < this.#goal.slot && this.lastBehindAt - this.#goal.since > CATCH_UP_MS;
  }

  protected onVoted(from: NodeId, { votes }: Voted): void {
    for (const vote of votes) if (!this.isChosen(vote.slot)) this.count(from, vote);
  }

  protected count(from: NodeId, vote: Vote): void {
    const open = this.openAt(vote.slot);
    const before = open.votes.get(from);
    if (before !== undefined && compareRounds(before.round, vote.round) > 0) return;
    for (const [voter, { round, entry }] of open.votes) {
      if (compareRounds(round, vote.round) !== 0 || sameEntry(entry, vote.entry)) continue;
      always(round.fast && voter !== from, 'only different acceptors in a fast round vote differently', {
        slot: vote.slot,
      });
    }
    open.votes.set(from, vote);
    const needed = vote.round.fast ? this.quorums.fast : this.quorums.classic;
    // This vote can complete a quorum only for its own entry.
    const matching = votesIn(open, vote.round).filter(({ entry }) => sameEntry(entry, vote.entry));
    if (matching.length < needed) {
      if (vote.round.fast) this.slotContested(open, vote.round);
      return;
    }
    const recounted = matching.filter(
      ({ round, entry }) => compareRounds(round, vote.round) === 0 && entry.id === vote.entry.id,
    );
    always(this.#isQuorum(recounted.length, vote.round.fast), 'a chosen entry has a quorum in one round');
    const isUncoordinatedRecovery = vote.round.fast && vote.round.step > FAST_STEP;
    sometimes(isUncoordinatedRecovery, 'acceptors recover from a collision by themselves');
    const kind = kindOf(vote.round);
    this.learned[kind] += 1;
    this.choose(vote.slot, vote.entry, { kind, delays: Math.max(...matching.map(({ delays }) => delays)) });
  }

  protected choose(slot: number, entry: Entry, decision?: Decision): void {
    if (slot <= this.storage.base) return;
    const known = this.storage.chosenAt(slot);
    if (known !== undefined) {
      const details = { slot, known: known.id, other: entry.id };
      always(sameEntry(known, entry), 'a slot has one chosen entry', details);
      return;
    }
    this.storage.choose(slot, entry);
    this.open.delete(slot);
    this.#queued.set(entry.id, slot);
    if (decision !== undefined) this.#decisions.set(slot, decision);
    this.slotChosen(slot, entry, decision?.kind);
    this.applyChosen();
  }

  protected applyChosen(): void {
    for (let entry = this.#nextChosen(); entry !== undefined; entry = this.#nextChosen()) {
      this.applied += 1;
      this.storage.release(this.applied);
      this.open.delete(this.applied);
      this.#queued.delete(entry.id);
      const outcome = this.#apply(this.applied, entry);
      sometimes(this.recent.has(entry.id), 'an entry is chosen in two slots');
      if (entry.id !== NO_OP.id && !this.recent.has(entry.id)) this.recent.set(entry.id, { outcome });
      this.entryApplied(entry, outcome, this.#decisions.get(this.applied));
      this.#decisions.delete(this.applied);
      this.#takeSnapshotIfDue();
    }
  }

  #nextChosen(): Entry | undefined {
    return this.storage.chosenAt(this.applied + 1);
  }

  #apply(index: number, { command, query }: Entry): Outcome {
    const outcome = this.machine.apply(index, command);
    if (query === null) return outcome;
    this.#queriedBytes += bytesOf(query);
    return this.machine.read(query);
  }

  /** Fetches missing entries if the other node has applied more, unless an earlier fetch may still be answered. */
  protected notePeerProgress(from: NodeId, applied: number): void {
    if (applied <= this.applied) return;
    // If no node has been ahead for a while, the node that set the goal may be gone.
    const isStale = this.now() - this.lastBehindAt > CATCH_UP_MS;
    if (isStale || this.applied >= this.#goal.slot) this.#goal = { slot: applied, since: this.now() };
    this.lastBehindAt = this.now();
    if (this.now() - this.#fetchedAt >= this.options.resendMs) this.#fetch(this.#snapshotSender() ?? from);
  }

  /** The node whose snapshot is arriving. A fetch from another node would discard the chunks so far. */
  #snapshotSender(): NodeId | undefined {
    const last = this.#lastChunk;
    const isRecent = last !== null && this.now() - last.at < SILENT_RESENDS * this.options.resendMs;
    return isRecent ? last.from : undefined;
  }

  #fetch(from: NodeId): void {
    this.#fetchedAt = this.now();
    this.send(from, { type: 'fetch', from: this.applied + 1, ...this.#incoming.partOf(from) });
  }

  protected onFetch(to: NodeId, { from, ...part }: Fetch): void {
    const { snapshot, base } = this.storage;
    if (from <= base && snapshot !== null) {
      this.send(to, nextChunk(snapshot, part, this.options.snapshotChunk));
      return;
    }
    const last = Math.min(this.applied, from + this.options.maxBatch - 1);
    const entries: Entry[] = [];
    for (let slot = from; slot <= last; slot++) entries.push(this.storage.appliedAt(slot));
    this.send(to, { type: 'decided', from, entries: batchOf(entries).entries });
  }

  protected onDecided({ from, entries }: Decided): void {
    entries.forEach((entry, index) => this.choose(from + index, entry));
    // The other node may have more entries, so the next fetch may follow at once.
    if (entries.length > 1) this.#fetchedAt = -Infinity;
  }

  #takeSnapshotIfDue(): void {
    const { applied: index } = this;
    const unsaved = this.machine.unsaved + this.#queriedBytes;
    const entryAt = (slot: number): Entry | undefined => this.storage.chosenAt(slot);
    const base = compactionDue({ applied: index, unsaved, entryAt }, this.storage.snapshot, this.options);
    if (base === undefined) return;
    this.#queriedBytes = 0;
    this.storage.saveSnapshot({ index, state: this.machine.save() }, base);
    this.context.failPoint('snapshot-saved');
    this.context.log.info('snapshot-taken', { index });
  }

  protected onSnapshotChunk(from: NodeId, chunk: SnapshotChunk): void {
    const isFromOtherSender = from !== (this.#snapshotSender() ?? from);
    if (chunk.index <= this.applied || isFromOtherSender) return;
    const received = this.#incoming.add(from, chunk);
    if (received === 'misplaced') return;
    sometimes(received !== 'unfinished' && chunk.offset > 0, 'a snapshot arrives in several chunks');
    this.#lastChunk = received === 'unfinished' ? { from, at: this.now() } : null;
    if (received === 'unfinished') this.#fetch(from);
    else this.#install(received);
  }

  /** Compacts all slots that the snapshot covers, because this node's log may have gaps there. */
  #install(snapshot: Snapshot): void {
    const { index } = snapshot;
    this.storage.saveSnapshot(snapshot, index);
    this.context.failPoint('snapshot-saved');
    this.#restoreSnapshot();
    for (const known of [this.open, this.#decisions])
      for (const slot of known.keys()) if (slot <= index) known.delete(slot);
    for (const [id, slot] of this.#queued) if (slot <= index) this.#queued.delete(id);
    this.context.log.info('snapshot-installed', { index });
    this.slotsCovered(index);
    this.#fetchedAt = -Infinity;
    this.applyChosen();
  }

  #restoreSnapshot(): void {
    if (this.storage.snapshot === null) return;
    this.machine.restore(this.storage.snapshot.state);
    always(this.storage.snapshot.index > this.applied, 'a snapshot takes no applied entry back');
    this.applied = this.storage.snapshot.index;
  }
}

export function votesIn({ votes }: OpenSlot, round: Round): Vote[] {
  return [...votes.values()].filter((vote) => compareRounds(vote.round, round) === 0);
}
