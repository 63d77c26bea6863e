/**
 * The complete Fast Paxos node: requests from clients, and the dispatch of incoming messages.
 *
 * To benefit from fast rounds, a client sends its request to all nodes at once, since each is an acceptor. It marks the
 * request with an `id` and takes the first answer. A client can also talk to a single node (with curl, for example).
 * That node forwards the request to the others, which costs one message delay. Each answer contains the number of
 * message delays from the client to the node that learned the slot. The node logs these numbers too.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { rarely } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId, type NodeStatus, type RequestHandler } from '../../harness/node/program.ts';
import { DecisionLog, REQUEST_DELAYS } from '../lib/replicated-log/decisions.ts';
import { Backlog } from '../lib/backlog.ts';
import { fingerprintOf } from '../lib/replicated-log/sessions.ts';
import { storeHandlers, type LogService, type Waiting } from '../lib/replicated-log/requests.ts';
import type { Command, Outcome, Query } from '../lib/replicated-log/state-machine.ts';
import { withinLimits } from '../lib/sizes.ts';
import { Witness } from '../lib/witness.ts';
import type { Pending } from './acceptor.ts';
import { Coordinator } from './coordinator.ts';
import type { Entry } from './entry.ts';
import type { Decision } from './learner.ts';
import { FAST_ROUND, isMessage, type Message, type Propose } from './messages.ts';

const RANDOM_ID_BOUND = 2 ** 48;
/** `rarely` delays a request by up to this time. Delayed requests overtake each other, and so collide. */
const LATE_MS_MAX = 60;

/** A request of this node's client, or an entry that another node forwarded. */
interface Request extends Pending {
  /** The three times are on the monotonic clock. */
  readonly arrivedAt: number;
  readonly deadline: number;
  sentAt: number;
  readonly waiting: Waiting[];
}

export class FastPaxosNode extends Coordinator {
  protected override readonly pending = new Map<string, Request>();
  readonly #backlog = new Backlog();
  readonly #witness = new Witness();
  readonly #decisionLog = new DecisionLog(this.context);

  start(): void {
    const { storage, context } = this;
    this.applyChosen();
    const promised = this.ballots.text(storage.promised);
    context.log.info('recovered', { promised, applied: this.applied, tornBytes: storage.tornBytes });
    context.network.receive((from, message) => {
      if (isMessage(message)) this.dispatch(from, message);
      else context.log.warn('message-dropped', { from });
    });
    context.clients.serve(withinLimits(this.#handlers()));
    this.electionTimer.start(() => this.campaign());
    this.#scheduleTick();
  }

  #scheduleTick(): void {
    this.context.timers.after(this.options.heartbeatMs, () => {
      this.tick();
      this.#retryRequests();
      this.#decisionLog.tick();
      this.#scheduleTick();
    });
  }

  protected override dispatch(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'prepare':
        this.onPrepare(from, message);
        break;
      case 'promise':
        this.#witness.note(from, 'promised', message.ballot);
        this.onPromise(from, message);
        break;
      case 'reject':
        this.onReject(message);
        break;
      case 'heartbeat':
        this.onHeartbeat(from, message);
        break;
      case 'heard':
        this.onHeard(from, message);
        break;
      case 'accept':
        this.onAccept(from, message);
        break;
      case 'voted':
        for (const { slot, round } of message.votes) this.#noteVote(from, round.ballot, slot);
        this.onVoted(from, message);
        break;
      case 'accepted':
        for (const slot of message.slots) this.#noteVote(from, message.ballot, slot);
        this.onAccepted(from, message);
        break;
      case 'chosen':
        this.onChosen(message);
        break;
      case 'propose':
        this.#onPropose(message);
        break;
      case 'suggest':
        this.onSuggest(message);
        break;
      case 'fetch':
        this.onFetch(from, message);
        break;
      case 'decided':
        this.onDecided(message);
        break;
      case 'snapshot-chunk':
        this.onSnapshotChunk(from, message);
        break;
    }
  }

  #noteVote(acceptor: NodeId, ballot: number, slot: number): void {
    this.#witness.note(acceptor, 'promised', ballot);
    this.#witness.note(acceptor, 'lastSlot', slot);
  }

  /**
   * The operations of the store. A request with an `id` was sent to all nodes. One marked `classic` was sent
   * to the coordinator alone; in a fast round it is refused, because it would reach one acceptor before the
   * others and collide with requests that all acceptors get at once.
   */
  #handlers(): Readonly<Record<string, RequestHandler>> {
    const serviceFor = ({ id, classic }: JsonObject): LogService => {
      if (classic === true && this.fastPermit !== null) throw new Refusal(FAST_ROUND);
      return {
        propose: (command) => this.#submit(command, null, id),
        read: (query) => this.#submit(null, query, id),
      };
    };
    // The service depends on the request's body, so the handlers are built again for each request.
    const names = Object.keys(storeHandlers(serviceFor({})));
    return Object.fromEntries(
      names.map((name) => [name, (body: JsonObject) => storeHandlers(serviceFor(body))[name](body)]),
    );
  }

  #submit(command: Command | null, query: Query | null, id: Json | undefined): Promise<Outcome> {
    if (command !== null && command.f !== 'open-session' && command.once === null) {
      throw new Refusal(
        'Fast Paxos needs a session to detect duplicate commands: open a session, and send ' +
          '{session, sequence} with each command',
      );
    }
    const isSentToAll = typeof id === 'string' && id !== '';
    // The fingerprint keeps another request with the same id from getting this one's answer.
    const name = isSentToAll
      ? `${id}#${fingerprintOf(command ?? query)}`
      : `${this.context.id}/${this.context.random.int(RANDOM_ID_BOUND)}`;
    const done = this.recent.get(name);
    if (done !== undefined) return Promise.resolve(done.outcome);
    const entry = { id: name, command, query };
    return this.#backlog.admit(
      entry,
      () =>
        new Promise((resolve, reject) => {
          const request = this.#requestFor(entry, REQUEST_DELAYS);
          request.waiting.push({ resolve, reject });
          if (rarely('handle a request late')) this.#routeLate(request, isSentToAll);
          else this.#route(request, isSentToAll);
        }),
    );
  }

  #requestFor(entry: Entry, delays: number): Request {
    return this.pending.getOrInsertComputed(entry.id, () => {
      const now = this.now();
      return {
        entry,
        delays,
        arrivedAt: now,
        deadline: now + this.options.patienceMs,
        sentAt: now,
        waiting: [],
      };
    });
  }

  /** Votes for or proposes the request. Unless `isLocalOnly`, also forwards it to the acceptors or the coordinator. */
  #route(request: Request, isLocalOnly: boolean): void {
    const { entry, delays } = request;
    request.sentAt = this.now();
    const proposal: Message = { type: 'propose', entry, delays: delays + 1 };
    if (this.assigns) this.assign(entry, delays);
    else if (this.fastPermit !== null) {
      this.voteFast(request);
      if (!isLocalOnly) for (const peer of this.context.peers) this.send(peer, proposal);
    } else if (!isLocalOnly && this.coordinator !== null && this.coordinator !== this.context.id) {
      this.send(this.coordinator, proposal);
    }
  }

  #routeLate(request: Request, isLocalOnly: boolean): void {
    this.context.timers.after(this.context.random.between(0, LATE_MS_MAX), () => {
      if (this.pending.has(request.entry.id)) this.#route(request, isLocalOnly);
    });
  }

  #onPropose({ entry, delays }: Propose): void {
    if (!this.recent.has(entry.id)) this.#route(this.#requestFor(entry, delays), true);
  }

  /**
   * Gives up on requests past their deadline, and repeats the others. A chosen entry that waits to be applied is not
   * repeated: nodes that are ahead may have forgotten it, and would give it one new slot after another.
   */
  #retryRequests(): void {
    const now = this.now();
    for (const [id, request] of this.pending) {
      if (request.deadline <= now) {
        this.pending.delete(id);
        this.withdraw(request.entry);
        for (const { reject } of request.waiting) reject(new Error('not applied in time; it may be later'));
      } else if (now - request.sentAt > this.options.resendMs && !this.isQueued(request.entry)) {
        const hasClient = request.waiting.length > 0;
        const forwards = hasClient && this.repeats.allows('propose', [request.entry]);
        this.#route(request, !forwards);
      }
    }
  }

  protected override entryApplied(entry: Entry, outcome: Outcome, decision: Decision | undefined): void {
    const request = this.pending.get(entry.id);
    if (request === undefined) return;
    this.pending.delete(entry.id);
    if (request.waiting.length === 0) return;
    const delays = decision?.delays ?? null;
    // In a classic round, tells the client to send its next request to the coordinator.
    const hint =
      this.fastPermit === null && this.coordinator !== null ? { coordinator: this.coordinator } : {};
    for (const { resolve } of request.waiting) resolve(Object.assign({ delays, ...hint }, outcome));
    if (decision !== undefined)
      this.#decisionLog.add(decision.kind, decision.delays, this.now() - request.arrivedAt);
  }

  #role(): string {
    if (this.candidacy === null) return 'follower';
    return this.candidacy.leads ? 'leader' : 'candidate';
  }

  status(): NodeStatus & { readonly [field: string]: Json } {
    return {
      role: this.#role(),
      epoch: this.candidacy?.ballot ?? this.storage.promised,
      leader: this.coordinator,
      fast: this.fastPermit !== null,
      applied: this.applied,
      snapshotIndex: this.storage.snapshot?.index ?? 0,
      learned: { ...this.learned },
      collisions: this.collisions,
      promised: this.storage.promised,
      lastSlot: this.storage.votes.reduce((last, { slot }) => Math.max(last, slot), this.applied),
      ...this.#witness.status(),
    };
  }
}
