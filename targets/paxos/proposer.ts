/**
 * The proposer (Paxos Made Simple, section 2.2). A node runs at most one ballot per instance, for all its
 * clients together:
 *
 * 1. It picks a ballot higher than all it has used or heard of, and asks all acceptors for a promise.
 * 2. When a majority has promised, it asks the acceptors to accept the value of the highest-numbered reported
 *    proposal (P2c). If none was reported, it proposes a value of its own clients. If there is none either,
 *    the clients only read, and the answer is that nothing was chosen: no acceptor of this majority had
 *    accepted anything when the first of them answered.
 *
 * A proposer repeats its messages until they are answered. Two proposers could reject each other's ballots for ever
 * (section 2.4). Instead of electing a distinguished proposer, a rejected proposer waits for a random time whose limit
 * doubles. A proposer can give up at any time (end of section 2.2), and does when no client waits any more.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId } from '../../harness/node/program.ts';
import { Ballots, NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { Repeats } from '../lib/replicated-log/flow.ts';
import { Acceptor } from './acceptor.ts';
import type { Accepted, Message, PromiseReply, Proposal, Reject } from './messages.ts';
import { paxosOptions } from './options.ts';

/** `rarely` drops messages only if this many resends fit into `patienceMs`. Most ballots then still succeed. */
const RESENDS_MIN = 4;

interface Request {
  /** The value to propose; undefined for a read. */
  readonly value: Json | undefined;
  readonly deadline: number;
  /** True if the value was sent to acceptors, so that it may be chosen. */
  offered: boolean;
  readonly resolve: (decision: Json) => void;
  readonly reject: (error: Error) => void;
}

interface InstanceWork {
  readonly instance: string;
  requests: Request[];
  /** The current ballot; undefined while there is none. */
  attempt: Attempt | undefined;
  highestSeen: Ballot;
  timesOutbid: number;
}

interface Attempt {
  readonly work: InstanceWork;
  readonly ballot: Ballot;
  /** The requests that existed when the ballot began. Only they can be told that nothing is chosen. */
  readonly requests: readonly Request[];
  /** Phase 1: the proposal that each acceptor reported with its promise, in the order of arrival. */
  readonly promises: Map<NodeId, Proposal | null>;
  readonly acceptedBy: Set<NodeId>;
  /** Undefined in phase 1. */
  value: Json | undefined;
  readonly rejectedBy: Set<NodeId>;
}

export abstract class Proposer extends Acceptor {
  protected readonly options = paxosOptions(this.context.options);
  protected readonly ballots = new Ballots(this.configuration.voters);
  readonly #inProgress = new Map<string, InstanceWork>();
  readonly #repeats = new Repeats(this.context.clock);

  /** Called when a majority has accepted this proposal, so that it is chosen. */
  protected abstract learn(instance: string, proposal: Proposal): void;

  /** Proposes a value, or only reads. Resolves with the chosen value; null if a read finds nothing chosen. */
  protected request(instance: string, value?: Json): Promise<Json> {
    const deadline = this.context.clock.monotonic() + this.options.patienceMs;
    return new Promise((resolve, reject) => {
      const work = this.#inProgress.getOrInsertComputed(instance, () => ({
        instance,
        requests: [],
        attempt: undefined,
        highestSeen: NO_BALLOT,
        timesOutbid: 0,
      }));
      work.requests.push({ value, deadline, offered: false, resolve, reject });
      if (work.requests.length === 1) this.#beginBallot(work);
    });
  }

  protected answer(instance: string, decision: Json): void {
    const work = this.#inProgress.get(instance);
    if (work === undefined) return;
    for (const { resolve } of work.requests) resolve(decision);
    work.requests = [];
    this.#end(work);
  }

  #end(work: InstanceWork): void {
    work.attempt = undefined;
    if (this.#inProgress.get(work.instance) === work) this.#inProgress.delete(work.instance);
  }

  /** Rejects the requests whose time is up. Returns true if a client still waits for this instance. */
  #expireRequests(work: InstanceWork): boolean {
    const now = this.context.clock.monotonic();
    for (const { deadline, offered, reject } of work.requests) {
      if (deadline > now) continue;
      sometimes(offered, 'a proposer gives up on a value that it has offered');
      if (offered) reject(new Error('the value was offered to acceptors, but no majority answered in time'));
      else reject(new Refusal('no majority answered in time'));
    }
    work.requests = work.requests.filter(({ deadline }) => deadline > now);
    if (work.requests.length === 0) this.#end(work);
    return work.requests.length > 0;
  }

  /**
   * Phase 1a. The node's own promise is the durable record that the ballot is used (section 2.5), so it comes
   * before any message.
   */
  #beginBallot(work: InstanceWork): void {
    if (!this.#expireRequests(work)) return;
    const { instance } = work;
    const highestSeen = Math.max(work.highestSeen, this.storage.at(instance).promised);
    const attempt: Attempt = {
      work,
      ballot: this.ballots.next(highestSeen, this.context.id),
      requests: [...work.requests],
      promises: new Map(),
      acceptedBy: new Set(),
      value: undefined,
      rejectedBy: new Set(),
    };
    always(attempt.ballot > this.storage.at(instance).promised, 'a new ballot is above every promise');
    always(this.ballots.proposerOf(attempt.ballot) === this.context.id, 'a node uses only its own ballots');
    sometimes(work.timesOutbid > 1, 'a proposer is outbid twice');
    work.attempt = attempt;
    this.promise(instance, attempt.ballot);
    this.storage.whenDurable(() => this.#sendUntilAnswered(attempt));
  }

  #sendUntilAnswered(attempt: Attempt): void {
    if (attempt.work.attempt !== attempt || !this.#expireRequests(attempt.work)) return;
    if (this.#repeats.allows('accept', [attempt.value ?? null])) this.#send(attempt);
    this.context.timers.after(this.options.resendMs, () => this.#sendUntilAnswered(attempt));
  }

  #send({ work: { instance }, ballot, value, promises, acceptedBy }: Attempt): void {
    const prepares = value === undefined;
    const message: Message = prepares
      ? { type: 'prepare', instance, ballot }
      : { type: 'accept', instance, ballot, value };
    const answered = prepares ? promises : acceptedBy;
    const mayLeaveOut = RESENDS_MIN * this.options.resendMs <= this.options.patienceMs;
    for (const node of this.configuration.voters)
      if (!answered.has(node) && !(mayLeaveOut && rarely('leave an acceptor out'))) this.send(node, message);
  }

  #attemptOf(instance: string, ballot: Ballot): Attempt | undefined {
    const attempt = this.#inProgress.get(instance)?.attempt;
    return attempt !== undefined && attempt.ballot === ballot ? attempt : undefined;
  }

  protected onPromise(from: NodeId, { instance, ballot, accepted }: PromiseReply): void {
    const attempt = this.#attemptOf(instance, ballot);
    if (attempt === undefined || attempt.value !== undefined) return;
    always(ballot === attempt.ballot, 'only answers to this ballot count');
    attempt.promises.set(from, accepted);
    if (attempt.promises.size < this.configuration.majority) return;
    const clientValue = attempt.work.requests.find(({ value }) => value !== undefined)?.value;
    const reported = [...attempt.promises.values()].filter((proposal) => proposal !== null);
    const value = this.valueToPropose(reported, clientValue);
    this.#assertAdopted(attempt, value);
    if (value === undefined) this.#readNothing(attempt);
    else this.#propose(attempt, value);
  }

  #assertAdopted({ ballot, promises, work }: Attempt, value: Json | undefined): void {
    always(this.#isMajority(promises.size), 'phase 1 ends with the promises of a majority');
    const reported = [...promises.values()].filter((proposal) => proposal !== null);
    const highest = Math.max(NO_BALLOT, ...reported.map((proposal) => proposal.ballot));
    always(highest < ballot, 'no ballot is used twice', { instance: work.instance, ballot });
    for (const proposal of reported) {
      const isAdopted = value !== undefined && equal(proposal.value, value);
      const isAdoptedOrOlder = isAdopted || proposal.ballot < highest;
      always(isAdoptedOrOlder, 'a proposer adopts the value of the highest reported ballot');
      sometimes(!isAdopted, 'promises report different values');
    }
  }

  /** For assertions, which must not rely on the quorums that they check. */
  #isMajority(count: number): boolean {
    return 2 * count > this.context.peers.length + 1;
  }

  /** P2c: the value of the highest-numbered reported proposal; the client's own value only if none was reported. */
  protected valueToPropose(reported: readonly Proposal[], clientValue: Json | undefined): Json | undefined {
    if (reported.length === 0) return clientValue;
    const [highest] = reported.toSorted((a, b) => b.ballot - a.ballot);
    return highest.value;
  }

  /**
   * Answers the reads of this ballot with null, because a majority has accepted nothing. Requests that arrived later
   * need a new ballot.
   */
  #readNothing({ work, requests }: Attempt): void {
    sometimes(work.requests.length > requests.length, 'a read arrives during a ballot that finds nothing');
    for (const { resolve } of requests) resolve(null);
    work.requests = work.requests.filter((request) => !requests.includes(request));
    this.#beginBallot(work);
  }

  /** Phase 2a. */
  #propose(attempt: Attempt, value: Json): void {
    for (const request of attempt.work.requests) {
      if (request.value !== undefined && equal(request.value, value)) request.offered = true;
    }
    always(attempt.value === undefined, 'a ballot proposes once');
    attempt.value = value;
    this.#send(attempt);
  }

  protected onAccepted(from: NodeId, { instance, ballot }: Accepted): void {
    const attempt = this.#attemptOf(instance, ballot);
    if (attempt?.value === undefined) return;
    always(ballot === attempt.ballot, 'only answers to this ballot count');
    attempt.acceptedBy.add(from);
    if (attempt.acceptedBy.size < this.configuration.majority) return;
    const { value } = attempt;
    always(this.#isMajority(attempt.acceptedBy.size), 'a chosen value is accepted by a majority');
    for (const peer of this.context.peers)
      if (!rarely('leave a learner out')) this.send(peer, { type: 'chosen', instance, ballot, value });
    this.learn(instance, { ballot, value });
  }

  /**
   * Handles an acceptor that has promised a higher ballot. The current ballot continues while a majority can still
   * accept it, because the other proposer may be dead. A higher ballot begins after `stallMs`, or after a random pause
   * once no majority is left. The limit of that pause grows each time, so that one of the proposers succeeds.
   */
  protected onReject(from: NodeId, { instance, ballot, promised }: Reject): void {
    const attempt = this.#attemptOf(instance, ballot);
    if (attempt === undefined || attempt.rejectedBy.has(from)) return;
    const { work, rejectedBy } = attempt;
    const { stallMs, backOffMs } = this.options;
    work.highestSeen = Math.max(work.highestSeen, promised);
    rejectedBy.add(from);
    if (rejectedBy.size === 1) this.#scheduleNextBallot(attempt, stallMs);
    const { voters, majority } = this.configuration;
    const isJustOutbid = voters.length - rejectedBy.size === majority - 1;
    if (!isJustOutbid) return;
    work.timesOutbid += 1;
    const [baseMs, limitMs] = backOffMs;
    this.#scheduleNextBallot(
      attempt,
      this.context.random.between(0, Math.min(limitMs, baseMs * 2 ** work.timesOutbid)),
    );
  }

  #scheduleNextBallot(attempt: Attempt, afterMs: number): void {
    const { work } = attempt;
    this.context.timers.after(afterMs, () => {
      if (work.attempt === attempt) this.#beginBallot(work);
    });
  }
}
