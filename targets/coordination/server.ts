/**
 * A node of the coordination service: a Raft node (targets/raft) that replicates the tree (tree.ts). The
 * leader has two more tasks: it tracks the heartbeats of sessions (session-clock.ts) and keeps watches
 * (watches.ts).
 *
 * Every request that names a session is a heartbeat. Every answer is a promise: the session was alive when
 * the request arrived, and lasts at least one timeout from then on. Only the leader can promise that, and a
 * deposed leader may not know that it is deposed. So a node answers only after a proof that it still led when
 * the request arrived: either the command is committed, or a majority answers a round of messages that began
 * later (Raft, section 6.4). Any successor then takes office later, and gives each session its full timeout
 * from that moment.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type RequestHandler } from '../../harness/node/program.ts';
import { numberOf } from '../lib/requests.ts';
import { RaftNode } from '../raft/raft.ts';
import type { Outcome, StateMachine } from '../lib/replicated-log/state-machine.ts';
import {
  durationOf,
  pathOf,
  sessionOf,
  updateOf,
  watchOf,
  type SessionQuery,
  type Update,
  type WatchQuery,
} from './requests.ts';
import { SessionClock } from './session-clock.ts';
import { Tree } from './tree.ts';
import { Watches } from './watches.ts';

export type Watched = SessionQuery & WatchQuery;

const EXPIRED = 'session-expired';

/** A server of the ensemble. Broken variants extend it. */
export class CoordinationServer extends RaftNode {
  private readonly sessions = this.createSessionClock();
  private readonly watches = new Watches(this.context.timers, (query) => this.machine.read(query));
  /** For assertions: when this leader was elected, and when each session's last confirmed request arrived. */
  private promises = { electedAt: 0, arrivals: new Map<number, number>() };

  protected override createMachine(): StateMachine {
    return new Tree(this.options.maxStoreBytes);
  }

  protected createSessionClock(): SessionClock {
    return new SessionClock();
  }

  protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
    const update =
      (f: Update['f']): RequestHandler =>
      (body) =>
        this.update(updateOf(f, body));
    return {
      'open-session': (body) => this.openSession(durationOf(body, 'ttlMs')),
      'close-session': (body) => this.endSession('close-session', numberOf(body, 'session')),
      touch: (body) => this.touch(numberOf(body, 'session')),
      create: update('create'),
      set: update('set'),
      delete: update('delete'),
      get: (body) => this.ask({ f: 'get', session: sessionOf(body), path: pathOf(body) }),
      children: (body) => this.ask({ f: 'children', session: sessionOf(body), path: pathOf(body) }),
      watch: (body) => this.watch(watchOf(body), durationOf(body, 'waitMs')),
    };
  }

  /** The creation of a session counts as its first heartbeat. */
  private async openSession(ttlMs: number): Promise<Outcome> {
    const outcome = await this.propose({ f: 'open-session', ttlMs });
    if (outcome.ok) this.sessions.heard(Number(outcome.value), this.now());
    return outcome;
  }

  private async endSession(f: 'close-session' | 'expire-session', session: number): Promise<Outcome> {
    const outcome = await (f === 'expire-session'
      ? this.proposeOwn({ f, session })
      : this.propose({ f, session }));
    this.sessions.ended(session);
    this.promises.arrivals.delete(session);
    return outcome;
  }

  private update(update: Update): Promise<Outcome> {
    return this.inSession(update.session, () => this.propose(update));
  }

  private ask(query: SessionQuery): Promise<Outcome> {
    return this.inSession(query.session, () => this.read(query));
  }

  /** A heartbeat without another request. */
  private touch(session: number): Promise<Outcome> {
    return this.inSession(session, () => this.confirm(session));
  }

  /** Returns whether the session was alive when its heartbeat arrived. */
  protected confirm(session: number): Promise<Outcome> {
    return this.read({ f: 'session', session });
  }

  /** Waits up to `waitMs` for a change. A query first proves that this node leads and that the session is alive. */
  private async watch(query: Watched, waitMs: number): Promise<Outcome> {
    const awaited = this.awaited(query);
    const found = await this.ask(awaited);
    if (!found.ok || found.value !== null) return found;
    this.requireLeadership();
    return this.watches.set(awaited, waitMs);
  }

  /**
   * Returns the query that a watch waits on. A watch must report the first change after the client's read, even if that
   * change came before the watch was set.
   */
  protected awaited(query: Watched): Watched {
    return query;
  }

  /**
   * Records the heartbeat. If the end of the session is in the log but not committed, the session is neither
   * certainly alive nor certainly over, so the request is refused.
   */
  private async inSession(session: number | null, ask: () => Promise<Outcome>): Promise<Outcome> {
    if (session === null) return ask();
    this.requireLeadership();
    sometimes(this.sessions.isEnding(session), 'a heartbeat meets the end of its session');
    if (this.sessions.isEnding(session)) throw new Refusal('session-is-ending');
    const arrived = this.now();
    this.sessions.heard(session, arrived);
    const outcome = await ask();
    if (!outcome.ok && outcome.error === EXPIRED) this.sessions.ended(session);
    else this.promises.arrivals.set(session, arrived);
    return outcome;
  }

  protected override leadershipGained(): void {
    this.sessions.reset();
    this.promises = { electedAt: this.now(), arrivals: new Map() };
    super.leadershipGained();
  }

  protected override entryApplied(index: number, outcome: Outcome): void {
    super.entryApplied(index, outcome);
    if (this.role !== 'leader') return;
    if (index === this.noopIndex) this.sessions.takeOffice(this.now());
    this.watches.fire();
  }

  protected override leaderTicked(): void {
    super.leaderTicked();
    const living = this.livingSessions();
    const { electedAt, arrivals } = this.promises;
    for (const session of this.sessions.overdue(living, this.now())) {
      const silentMs = this.now() - (arrivals.get(session) ?? electedAt);
      always(
        living.some(([id, ttlMs]) => id === session && silentMs >= ttlMs),
        'a session expires a full timeout after the election, and after its last confirmed request',
        { session, silentMs },
      );
      sometimes(!arrivals.has(session), 'a leader expires a session that it has never confirmed');
      void this.expire(session);
    }
  }

  private livingSessions(): readonly (readonly [id: number, ttlMs: number])[] {
    const outcome = this.machine.read({ f: 'sessions' });
    return outcome.ok ? (outcome.value as [number, number][]) : [];
  }

  private async expire(session: number): Promise<void> {
    try {
      await this.endSession('expire-session', session);
      this.context.log.info('session-expired', { session });
    } catch {
      // A leader that is busy or hands over refuses the entry, and may go on leading. It must then try again. After a
      // loss of leadership, either the entry is committed later, or the next leader restarts the timeout.
      this.sessions.ended(session);
    }
  }

  protected override leadershipLost(): void {
    super.leadershipLost();
    this.watches.rejectAll(this.notLeader());
  }

  private now(): number {
    return this.context.clock.monotonic();
  }
}
