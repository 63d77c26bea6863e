/**
 * A Raft node with fixed members: requests from clients (chapter 6), leadership transfer on request (section 3.10),
 * and the dispatch of incoming messages.
 */
import type { Json } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeId, type RequestHandler } from '../../harness/node/program.ts';
import { Backlog } from '../lib/backlog.ts';
import { requireRoom } from '../lib/replicated-log/pipeline.ts';
import type { Waiting } from '../lib/replicated-log/requests.ts';
import type { Command, Outcome } from '../lib/replicated-log/state-machine.ts';
import { malformed } from '../lib/requests.ts';
import { withinLimits } from '../lib/sizes.ts';
import { isMessage, type Message } from './messages.ts';
import { Reads } from './reads.ts';
import type { Storage } from './storage.ts';

interface Transfer {
  readonly to: NodeId;
  asked: boolean;
  readonly resolve: (answer: Json) => void;
  readonly stopWaiting: () => void;
}

/**
 * `rarely` forces a leadership transfer only for this long after a server's start. Services restart their clients'
 * timeouts with each new leader, so no session would ever expire in a search if leaders kept changing.
 */
const RARE_TRANSFERS_MS = 4000;
/** A follower is fit to take over if it has answered one of the last rounds. */
const SUCCESSOR_LAG_ROUNDS = 2;

export abstract class RaftNode extends Reads {
  private readonly proposals = new Map<number, Waiting>();
  private readonly backlog = new Backlog();
  private transfer: Transfer | null = null;
  private lastTransferTerm = 0;
  /** When this server started, and when it was last elected or tried to hand over, on the monotonic clock. */
  private readonly startedAt = this.context.clock.monotonic();
  private tenureBegan = 0;

  start(): void {
    const { term, log, storage, applied } = this;
    this.context.log.info('recovered', {
      term,
      lastIndex: log.lastIndex,
      snapshotIndex: applied.index,
      tornBytes: storage.tornBytes,
    });
    this.checkState();
    this.context.network.receive((from, message) => this.receive(from, message));
    this.context.clients.serve(withinLimits(this.clientHandlers()));
    this.startElectionTimer();
  }

  protected abstract clientHandlers(): Readonly<Record<string, RequestHandler>>;

  private receive(from: NodeId, message: Json): void {
    if (!isMessage(message) || !this.context.peers.includes(from)) {
      this.context.log.warn('message-dropped', { from });
      return;
    }
    if (message.type === 'vote-request' && this.isDisruptive(message)) return;
    if (message.term > this.term && !isHypothetical(message)) this.becomeFollower(message.term, null);
    const { term, vote, commitIndex } = this;
    const { lastIndex } = this.log;
    this.dispatch(from, message);
    const isUnchanged =
      this.term === term &&
      this.vote === vote &&
      this.commitIndex === commitIndex &&
      this.log.lastIndex === lastIndex;
    always(message.term >= term || isUnchanged, 'a message of an earlier term changes nothing');
    always(this.commitIndex >= commitIndex, 'the commit index never falls');
    this.checkState();
  }

  private dispatch(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'vote-request':
        this.onVoteRequest(from, message);
        break;
      case 'vote-reply':
        this.onVoteReply(from, message);
        break;
      case 'append-request':
        this.onAppendRequest(from, message);
        break;
      case 'append-reply':
        this.onAppendReply(from, message);
        break;
      case 'append-reject':
        this.onAppendReject(from, message);
        break;
      case 'snapshot-chunk':
        this.onSnapshotChunk(from, message);
        break;
      case 'snapshot-reply':
        this.onSnapshotReply(from, message);
        break;
      case 'timeout-now':
        this.onTimeoutNow(message);
        break;
    }
  }

  /**
   * Puts a client's command in the log. Resolves when it is committed and applied (section 6.3). Throws a Refusal at
   * once, also on a leader, if it is busy or hands over.
   */
  protected propose(command: Command): Promise<Outcome> {
    this.requireLeadership();
    requireRoom(this.proposals.size, this.options);
    return this.proposeOwn(command);
  }

  /**
   * Like `propose`, for a command that the service needs for its own progress. Only the limit on bytes applies, because
   * clients could otherwise starve the service. The caller must limit its own retries while the command waits.
   */
  protected proposeOwn(command: Command): Promise<Outcome> {
    this.requireLeadership();
    if (this.transfer !== null)
      throw new Refusal('leadership is being handed over', { leader: this.transfer.to });
    return this.backlog.admit(command, () => {
      const index = this.append({ command });
      return new Promise((resolve, reject) => this.proposals.set(index, { resolve, reject }));
    });
  }

  protected override entryApplied(index: number, outcome: Outcome): void {
    const isOwnEntry = this.role === 'leader' && this.applied.term === this.term;
    always(!this.proposals.has(index) || isOwnEntry, 'a client gets the outcome of its own command');
    this.proposals.get(index)?.resolve(outcome);
    this.proposals.delete(index);
  }

  protected override leaderAdvanced(): void {
    super.leaderAdvanced();
    this.askSuccessor();
  }

  protected override leadershipGained(): void {
    this.tenureBegan = this.context.clock.monotonic();
    super.leadershipGained();
  }

  /** Hands over to any other voter when the tenure is over. */
  protected override leaderTicked(): void {
    const { id, clock, random } = this.context;
    const { tenureMs } = this.options;
    const now = clock.monotonic();
    const isTenureOver = tenureMs > 0 && now - this.tenureBegan >= tenureMs;
    const isYoung = now - this.startedAt < RARE_TRANSFERS_MS;
    const shouldTransfer = isTenureOver || (isYoung && rarely('hand over leadership'));
    if (!shouldTransfer) return;
    const others = this.log.members.voters.filter((voter) => voter !== id);
    const recentRound = this.round - SUCCESSOR_LAG_ROUNDS;
    const answering = others.filter((voter) => (this.progress.get(voter)?.round ?? 0) >= recentRound);
    if (this.transfer !== null || answering.length === 0) return;
    this.tenureBegan = now;
    // If the successor does not take over, this server goes on leading.
    this.transferLeadership(random.pick(answering)).catch(() => undefined);
  }

  protected override leadershipLost(): void {
    super.leadershipLost();
    sometimes(this.proposals.size > 0, 'a leader is deposed while commands wait');
    for (const { reject } of this.proposals.values()) {
      reject(new Error('leadership was lost before the command was committed; it may or may not be'));
    }
    this.proposals.clear();
  }

  /**
   * Leadership transfer (section 3.10): refuses new commands, brings the successor's log up to date, and
   * tells it to start an election at once. Resolves when this server hears from the successor as the leader. Gives up
   * after the longest election timeout.
   */
  protected transferLeadership(to: Json | undefined): Promise<Json> {
    this.requireLeadership();
    const others = this.log.members.voters.filter((voter) => voter !== this.context.id);
    const successor = others.find((peer) => peer === to);
    if (successor === undefined)
      throw malformed('to', `must be one of the other voters: ${others.join(', ')}`);
    if (this.transfer !== null) throw new Refusal(`leadership is on its way to ${this.transfer.to}`);
    return new Promise((resolve, reject) => {
      const stopWaiting = this.context.timers.after(this.options.electionTimeoutMs[1], () => {
        this.transfer = null;
        reject(new Error(`${successor} did not take over in time`));
      });
      this.transfer = { to: successor, asked: false, resolve, stopWaiting };
      this.askSuccessor();
    });
  }

  protected override followLeader(leader: NodeId): void {
    super.followLeader(leader);
    if (this.transfer?.to !== leader) return;
    sometimes(true, 'leadership is handed over');
    this.transfer.stopWaiting();
    this.transfer.resolve({ ok: true, value: leader, term: this.term });
    this.transfer = null;
  }

  private askSuccessor(): void {
    if (this.transfer === null || this.transfer.asked) return;
    const { to } = this.transfer;
    if (this.progress.get(to)?.match !== this.log.lastIndex) return;
    this.transfer.asked = true;
    this.lastTransferTerm = this.term;
    this.context.log.info('transfer', { to, term: this.term });
    this.send(to, { type: 'timeout-now', term: this.term });
  }

  protected override get gaveUpLease(): boolean {
    return this.lastTransferTerm === this.term;
  }
}

/**
 * A pre-vote names the term of an election that may never happen, so no server adopts that term (section
 * 9.6).
 */
function isHypothetical(message: Message): boolean {
  return (
    (message.type === 'vote-request' && message.preVote) ||
    (message.type === 'vote-reply' && message.preVote && message.granted)
  );
}

export type RaftNodeClass = new (context: NodeContext, storage: Storage) => RaftNode;
