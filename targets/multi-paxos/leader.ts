/**
 * The distinguished proposer: phase 2, in pipelined batches (PMS 3; the window is from PMMC 2). Commands that
 * arrive together are proposed together. A few batches can be unanswered at a time; later commands wait.
 *
 * Each message tells the acceptors up to which slot everything is chosen. It also carries the number of a round. When a
 * majority has answered a round in the leader's ballot, no later ballot had a majority when that round began.
 */
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { reachedByQuorum } from '../lib/replicated-log/configuration.ts';
import { REQUEST_DELAYS } from '../lib/replicated-log/decisions.ts';
import { batchesOf, batchOf, INFLIGHT_BYTES_MAX } from '../lib/replicated-log/flow.ts';
import { bytesOf } from '../lib/sizes.ts';
import { coalesceCalls, createBatchTimer, mayFollow } from '../lib/replicated-log/pipeline.ts';
import type { Waiting } from '../lib/replicated-log/requests.ts';
import type { Command } from '../lib/replicated-log/state-machine.ts';
import { Candidate } from './candidate.ts';
import type { AcceptReply } from './messages.ts';

/**
 * A leader steps down when no majority has answered for this many of the longest election timeouts. That only decides
 * how soon its clients are rejected and its acceptors may follow another node.
 */
const STEP_DOWN_TIMEOUTS = 3;
/** `rarely` ends a leader's ballot only after this time, so that the cluster still makes progress. */
const SETTLED_MS = 1000;

export interface Client extends Waiting {
  readonly arrivedAt: number;
}

/** Commands proposed together, in successive slots. */
interface Batch {
  readonly commands: readonly (Command | null)[];
  readonly bytes: number;
  /** Message delays between the clients' requests and this proposal. */
  readonly delays: number;
  /** The highest count of message delays among the acceptances received so far. */
  acceptanceDelays: number;
  readonly acceptedBy: Set<NodeId>;
  sentAt: number;
}

interface Peer {
  round: number;
  heardAt: number;
}

const HEARTBEAT = { commands: [], delays: 0 };

export abstract class Leader extends Candidate {
  protected waiting: { readonly command: Command; readonly client: Client }[] = [];
  /** Proposed batches not yet known to be chosen, by first slot and in the order of slots. */
  private batches = new Map<number, Batch>();
  private peers: ReadonlyMap<NodeId, Peer> = new Map();
  private lostAcceptors = new Set<NodeId>();
  private nextSlot = 1;
  private readonly planProposal = coalesceCalls(() => {
    while (this.role === 'leader' && this.mayPropose(this.context.clock.monotonic())) this.proposeWaiting();
    // If only the time holds a batch back, a timer proposes it later.
    if (this.role === 'leader' && this.mayPropose(Infinity)) this.gather();
  });
  private readonly gather = createBatchTimer(this.context.timers, this.options.gatherMs, this.planProposal);
  private proposedAt = 0;
  private ledSince = 0;
  /** The last slot that may have been chosen before this node led. */
  protected inherited = 0;
  /**
   * Number of the last round of messages to all acceptors. Never reset, so that an answer from an earlier
   * ballot cannot count for this one.
   */
  protected round = 0;

  protected abstract proposed(slot: number, client: Client): void;

  /**
   * Called when this leader learns that its command is chosen in this slot, and before it applies it.
   * `delays`: message delays since the client's request.
   */
  protected abstract slotChosen(slot: number, delays: number): void;

  /** Called when a slot is chosen or an acceptor answers. */
  protected abstract leaderAdvanced(): void;

  /** Called for a client whose command got no slot, and therefore has no effect. */
  protected abstract refusedWithoutSlot(client: Client): void;

  protected override leadershipGained(open: ReadonlyMap<number, Command | null>): void {
    const now = this.context.clock.monotonic();
    this.peers = new Map(this.context.peers.map((peer) => [peer, { round: 0, heardAt: now }]));
    this.ledSince = now;
    this.lostAcceptors = new Set();
    this.batches = new Map();
    this.nextSlot = this.applied + 1;
    for (const commands of batchesOf([...open.values()], this.options.maxBatch)) this.propose(commands, 0);
    this.inherited = this.nextSlot - 1;
    this.beginRound();
    this.armHeartbeat(this.ballot);
  }

  protected override leadershipLost(): void {
    this.batches = new Map();
    for (const { client } of this.waiting) this.refusedWithoutSlot(client);
    this.waiting = [];
  }

  protected submit(command: Command, client: Client): void {
    this.waiting.push({ command, client });
    this.planProposal();
  }

  private mayPropose(now: number): boolean {
    const { batches, inflightBytes: bytes, waiting, proposedAt: sentAt } = this;
    return mayFollow({ inflight: batches.size, bytes, waiting: waiting.length, sentAt }, this.options, now);
  }

  private get inflightBytes(): number {
    return [...this.batches.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  private proposeWaiting(): void {
    const { entries } = batchOf(this.waiting.slice(0, this.options.maxBatch).map(({ command }) => command));
    const taken = this.waiting.splice(0, entries.length);
    taken.forEach(({ client }, offset) => this.proposed(this.nextSlot + offset, client));
    this.propose(entries, REQUEST_DELAYS);
  }

  /**
   * Phase 2a. The leader writes to its own disk while it asks the others, and counts as an acceptor when the
   * write is durable.
   */
  private propose(commands: readonly (Command | null)[], delays: number): void {
    const { ballot, nextSlot: from } = this;
    const leadsPromisedBallot = this.role === 'leader' && ballot === this.promised;
    const isSlotUnused = from > this.applied && this.log.at(from)?.ballot !== ballot;
    always(leadsPromisedBallot, 'only the leader of the promised ballot proposes');
    always(isSlotUnused, 'a leader proposes once in each open slot');
    const isPipelined = this.batches.size > 0 && commands.length > 1;
    sometimes(isPipelined, 'a batch of several commands follows an open one');
    this.nextSlot += commands.length;
    this.proposedAt = this.context.clock.monotonic();
    const acceptedBy = new Set<NodeId>();
    const bytes = commands.reduce((sum, command) => sum + bytesOf(command), 0);
    // A new leader may inherit more than a link can hold. `resendBatches` sends the rest later.
    const hasRoom = this.inflightBytes < INFLIGHT_BYTES_MAX;
    const batch: Batch = {
      commands,
      bytes,
      delays,
      acceptanceDelays: delays,
      acceptedBy,
      sentAt: this.proposedAt,
    };
    this.batches.set(from, batch);
    const entries = commands.map((command) => ({ ballot, command }));
    this.storage.saveEntries(from, entries);
    this.context.failPoint('leader-proposed');
    this.storage.whenDurable(() => {
      this.context.failPoint('leader-synced');
      if (this.role === 'leader' && this.ballot === ballot)
        this.recordAcceptance(this.context.id, from, delays);
    });
    if (hasRoom) this.sendBatch(from, batch);
  }

  private sendBatch(from: number, batch: Batch): void {
    if (!this.repeats.allows(`accept ${from} in ${this.ballot}`, batch.commands)) return;
    for (const peer of this.context.peers)
      if (!batch.acceptedBy.has(peer) && !rarely('leave an acceptor out')) this.sendAccept(peer, from, batch);
  }

  private sendAccept(
    to: NodeId,
    from: number,
    { commands, delays }: Pick<Batch, 'commands' | 'delays'>,
  ): void {
    const { ballot, round, applied: chosen } = this;
    this.send(to, { type: 'accept', ballot, from, commands, chosen, round, delays: delays + 1 });
  }

  protected onAcceptReply(from: NodeId, { ballot, from: slot, count, round, delays }: AcceptReply): void {
    const peer = this.peers.get(from);
    if (this.role !== 'leader' || ballot !== this.ballot || peer === undefined) return;
    always(ballot === this.promised && round <= this.round, 'an answer belongs to a round of this ballot');
    const batchSize = this.batches.get(slot)?.commands.length ?? count;
    always(count === 0 || count === batchSize, 'an answer covers a whole batch');
    peer.round = Math.max(peer.round, round);
    peer.heardAt = this.context.clock.monotonic();
    if (count > 0) this.recordAcceptance(from, slot, delays);
    else this.leaderAdvanced();
  }

  /**
   * Records that an acceptor has the batch that begins at `from`. A batch is chosen when a majority has accepted it
   * (PMS 2.2), and is applied after all earlier slots.
   */
  private recordAcceptance(by: NodeId, from: number, delays: number): void {
    const batch = this.batches.get(from);
    if (batch !== undefined) {
      if (by === this.context.id) this.assertStored(this.ballot, from, batch.commands.length);
      batch.acceptedBy.add(by);
      batch.acceptanceDelays = Math.max(batch.acceptanceDelays, delays);
    }
    for (const [first, { commands, acceptedBy, acceptanceDelays }] of this.batches) {
      if (!this.configuration.hasQuorum(acceptedBy) || !this.mayApply(first)) continue;
      always(this.isMajority(acceptedBy.size), 'a chosen batch is accepted by a majority');
      always(first === this.applied + 1, 'batches are applied in the order of their slots');
      this.batches.delete(first);
      for (const command of commands) {
        this.slotChosen(this.applied + 1, acceptanceDelays);
        this.apply(command);
      }
      this.context.failPoint('leader-chose');
    }
    if (this.waiting.length > 0) this.planProposal();
    this.leaderAdvanced();
  }

  /** PMS 3: commands are executed in the order of slots, so a chosen command waits for all earlier slots. */
  protected mayApply(slot: number): boolean {
    return slot === this.applied + 1;
  }

  /** Sends a heartbeat to every acceptor. The answers tell whether this node still leads. */
  protected beginRound(): void {
    this.round += 1;
    for (const peer of this.context.peers) this.sendAccept(peer, this.nextSlot, HEARTBEAT);
    this.leaderAdvanced();
  }

  protected confirmedRound(): number {
    const { id } = this.context;
    return reachedByQuorum(this.configuration, (voter) =>
      voter === id ? this.round : (this.peers.get(voter)?.round ?? 0),
    );
  }

  /** For assertions: whether a majority has answered a round after this one. */
  protected isConfirmedAfter(round: number): boolean {
    return this.isMajority(1 + [...this.peers.values()].filter((peer) => peer.round > round).length);
  }

  private armHeartbeat(ballot: number): void {
    this.context.timers.after(this.options.heartbeatMs, () => {
      if (this.role !== 'leader' || this.ballot !== ballot) return;
      this.tick();
      this.armHeartbeat(ballot);
    });
  }

  private tick(): void {
    const now = this.context.clock.monotonic();
    const isSettled = now - this.ledSince > SETTLED_MS;
    if (!this.hearsQuorum(now) || (isSettled && rarely('step down'))) {
      this.context.log.warn('quorum-lost', { ballot: this.ballots.text(this.ballot) });
      this.follow(null);
      return;
    }
    if (this.lostAcceptors.size > 0 || (isSettled && rarely('begin a new ballot'))) {
      // Some acceptors promised a candidate that did not win. They accept from this node again in a higher ballot.
      this.campaign();
      return;
    }
    this.resendBatches(now);
    this.beginRound();
  }

  protected hearsQuorum(now: number): boolean {
    const since = now - STEP_DOWN_TIMEOUTS * this.options.electionTimeoutMs[1];
    const heard = [...this.peers].filter(([, { heardAt }]) => heardAt >= since).map(([peer]) => peer);
    return this.configuration.hasQuorum(new Set([this.context.id, ...heard]));
  }

  /** Repeats the first batches, as many as may be in flight. */
  private resendBatches(now: number): void {
    let bytes = 0;
    for (const [from, batch] of this.batches) {
      if (bytes >= INFLIGHT_BYTES_MAX) return;
      bytes += batch.bytes;
      if (now - batch.sentAt < this.options.heartbeatMs) continue;
      batch.sentAt = now;
      this.sendBatch(from, batch);
    }
  }

  /** Continues without the acceptors that promised a higher ballot. Steps down if the rest are not a majority. */
  protected override deposedBy(acceptor: NodeId): void {
    sometimes(this.batches.size > 0, 'a leader is outbid while it has open batches');
    this.lostAcceptors.add(acceptor);
    const others = this.configuration.voters.filter((voter) => !this.lostAcceptors.has(voter));
    if (!this.configuration.hasQuorum(new Set(others))) this.follow(null);
  }
}
