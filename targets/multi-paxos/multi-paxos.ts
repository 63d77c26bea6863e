/** The complete Multi-Paxos node: requests from clients, and the dispatch of incoming messages. */
import type { Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId, type NodeStatus } from '../../harness/node/program.ts';
import { DecisionLog } from '../lib/replicated-log/decisions.ts';
import { Backlog } from '../lib/backlog.ts';
import { requireRoom } from '../lib/replicated-log/pipeline.ts';
import { ReadQueue } from '../lib/replicated-log/read-queue.ts';
import { storeHandlers } from '../lib/replicated-log/requests.ts';
import type { Command, Outcome, Query } from '../lib/replicated-log/state-machine.ts';
import { withinLimits } from '../lib/sizes.ts';
import { Leader, type Client } from './leader.ts';
import { ReadLease } from './lease.ts';
import { isMessage, type Message } from './messages.ts';

export class PaxosNode extends Leader {
  private readonly proposals = new Map<number, Client>();
  private readonly backlog = new Backlog();
  private readonly decisions = new DecisionLog(this.context);
  private readonly reads = new ReadQueue();
  protected readonly lease = new ReadLease(this.options.electionTimeoutMs[0]);

  start(): void {
    const { promised, log, applied, storage } = this;
    const { tornBytes } = storage;
    this.context.log.info('recovered', { promised, lastIndex: log.last, snapshotIndex: applied, tornBytes });
    this.context.network.receive((from, message) => this.receive(from, message));
    const handlers = storeHandlers({
      propose: (command) => this.proposeCommand(command),
      read: (query) => this.read(query),
    });
    this.context.clients.serve(withinLimits(handlers));
    this.startElectionTimer();
  }

  private receive(from: NodeId, message: Json): void {
    if (!isMessage(message) || !this.configuration.voters.includes(from)) {
      this.context.log.warn('message-dropped', { from });
      return;
    }
    this.dispatch(from, message);
  }

  private dispatch(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'prepare':
        this.onPrepare(from, message);
        break;
      case 'promise':
        this.witness.note(from, 'epoch', message.ballot);
        this.onPromise(from, message);
        break;
      case 'accept':
        this.onAccept(from, message);
        break;
      case 'accept-reply':
        this.witness.note(from, 'epoch', message.ballot);
        if (message.count > 0) this.witness.note(from, 'lastIndex', message.from + message.count - 1);
        this.onAcceptReply(from, message);
        break;
      case 'nack':
        this.onNack(from, message);
        break;
      case 'learn':
        this.onLearn(from, message);
        break;
      case 'chosen':
        this.onChosen(from, message);
        break;
      case 'snapshot-chunk':
        this.onSnapshotChunk(from, message);
        break;
    }
  }

  private proposeCommand(command: Command): Promise<Outcome> {
    this.requireLeadership();
    requireRoom(this.proposals.size + this.waiting.length, this.options);
    const arrivedAt = this.context.clock.monotonic();
    return this.backlog.admit(
      command,
      () => new Promise((resolve, reject) => this.submit(command, { resolve, reject, arrivedAt })),
    );
  }

  /**
   * A linearizable read that needs no slot. A majority answers a round of heartbeats, which proves that this node led
   * when the read arrived. The read also waits until all slots chosen before it are applied, including those that this
   * leader took over from earlier leaders.
   */
  protected read(query: Query): Promise<Outcome> {
    this.requireLeadership();
    if (this.options.readLeases && this.holdsLease() && this.applied >= this.inherited) {
      sometimes(true, 'a lease answers a read');
      this.assertReadable(this.applied);
      return Promise.resolve(this.machine.read(query));
    }
    return new Promise((resolve, reject) => {
      const index = Math.max(this.applied, this.inherited);
      const { applied, round } = this;
      sometimes(index > applied, 'a read waits for the slots of an earlier leader');
      const answer = (outcome: Outcome): void => {
        always(this.isConfirmedAfter(round), 'a majority confirms the leader after a read has arrived');
        this.assertReadable(applied);
        resolve(outcome);
      };
      this.reads.add({ query, index, round: this.round + 1, resolve: answer, reject });
      this.leaderAdvanced();
    });
  }

  private assertReadable(appliedAtArrival: number): void {
    const isCurrent = this.applied >= Math.max(appliedAtArrival, this.inherited);
    always(this.role === 'leader' && isCurrent, 'a leader reads only after all earlier commands are applied');
  }

  /** PML 5.2: no other node can lead while this one holds a lease. The clock must be read for each read. */
  protected holdsLease(): boolean {
    return this.lease.holds(this.context.clock.monotonic());
  }

  private requireLeadership(): void {
    if (this.role !== 'leader') throw this.notLeader();
  }

  private notLeader(): Refusal {
    return new Refusal('not-leader', this.leader === null ? {} : { leader: this.leader });
  }

  protected override beginRound(): void {
    this.lease.roundBegan(this.round + 1, this.context.clock.monotonic());
    super.beginRound();
    this.decisions.tick();
  }

  protected override leaderAdvanced(): void {
    const confirmed = this.confirmedRound();
    this.lease.roundConfirmed(confirmed);
    if (this.reads.isEmpty) return;
    this.reads.answer(this.machine, confirmed, this.applied);
    if (confirmed === this.round && this.reads.needsRoundAfter(confirmed)) this.beginRound();
  }

  protected override proposed(slot: number, client: Client): void {
    always(!this.proposals.has(slot), 'a slot has one client');
    this.proposals.set(slot, client);
  }

  protected override slotChosen(slot: number, delays: number): void {
    const client = this.proposals.get(slot);
    if (client !== undefined)
      this.decisions.add('classic', delays, this.context.clock.monotonic() - client.arrivedAt);
  }

  protected override refusedWithoutSlot({ reject }: Client): void {
    reject(this.notLeader());
  }

  protected override slotApplied(slot: number, outcome: Outcome): void {
    always(this.role === 'leader' || this.proposals.size === 0, 'only a leader answers commands');
    this.proposals.get(slot)?.resolve(outcome);
    this.proposals.delete(slot);
  }

  protected override leadershipLost(): void {
    super.leadershipLost();
    this.lease.end();
    this.decisions.flush();
    for (const { reject } of this.proposals.values()) {
      reject(new Error('leadership was lost before the command was chosen; it may or may not be'));
    }
    this.proposals.clear();
    this.reads.rejectAll(this.notLeader());
  }

  override status(): NodeStatus & { readonly [field: string]: Json } {
    return { ...super.status(), leased: this.options.readLeases && this.holdsLease() };
  }
}
