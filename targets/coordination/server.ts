/**
 * A Raft node that replicates the tree (tree.ts). The leader also tracks the heartbeats of sessions, and keeps watches.
 *
 * Every request that names a session is a heartbeat. Its response guarantees that the session was alive when the
 * request arrived, and lasts at least one timeout from then. A deposed leader cannot guarantee that, and may not know
 * that it is deposed. So a node responds only when the command is committed, or when a majority has answered a round of
 * messages that began after the request arrived (Raft, section 6.4). Any successor is then elected later, and gives
 * each session its full timeout from that moment.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type RequestHandler } from '../../harness/node/program.ts';
import { numberOf } from '../lib/requests.ts';
import { RaftNode } from '../raft/raft.ts';
import type { Outcome, StateMachine } from '../lib/replicated-log/state-machine.ts';
import {
  parseDuration,
  parsePath,
  parseSession,
  parseUpdate,
  parseWatch,
  type SessionQuery,
  type Update,
  type WatchQuery,
} from './requests.ts';
import { SessionClock } from './session-clock.ts';
import { Tree } from './tree.ts';
import { Watches } from './watches.ts';

export type Watched = SessionQuery & WatchQuery;

const EXPIRED = 'session-expired';

export class CoordinationServer extends RaftNode {
  private readonly sessions = this.createSessionClock();
  private readonly watches = new Watches(this.context.timers, (query) => this.machine.read(query));
  /** Only assertions use this: when this leader was elected, and when each session's last confirmed request arrived. */
  private confirmed = { electedAt: 0, arrivals: new Map<number, number>() };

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
        this.update(parseUpdate(f, body));
    return {
      'open-session': (body) => this.openSession(parseDuration(body, 'ttlMs')),
      'close-session': (body) => this.endSession('close-session', numberOf(body, 'session')),
      touch: (body) => this.touch(numberOf(body, 'session')),
      create: update('create'),
      set: update('set'),
      delete: update('delete'),
      get: (body) => this.ask({ f: 'get', session: parseSession(body), path: parsePath(body) }),
      children: (body) => this.ask({ f: 'children', session: parseSession(body), path: parsePath(body) }),
      watch: (body) => this.watch(parseWatch(body), parseDuration(body, 'waitMs')),
    };
  }

  /** The creation of a session counts as its first heartbeat. */
  private async openSession(ttlMs: number): Promise<Outcome> {
    const outcome = await this.propose({ f: 'open-session', ttlMs });
    if (outcome.ok) this.sessions.heard(Number(outcome.value), this.now());
    return outcome;
  }

  private async endSession(f: 'close-session' | 'expire-session', session: number): Promise<Outcome> {
    const command = { f, session };
    const outcome = await (f === 'expire-session' ? this.proposeOwn(command) : this.propose(command));
    this.sessions.ended(session);
    this.confirmed.arrivals.delete(session);
    return outcome;
  }

  private update(update: Update): Promise<Outcome> {
    return this.inSession(update.session, () => this.propose(update));
  }

  private ask(query: SessionQuery): Promise<Outcome> {
    return this.inSession(query.session, () => this.read(query));
  }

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

  /** The query that a watch waits on. It keeps the client's `since`, so that no change after the read is missed. */
  protected awaited(query: Watched): Watched {
    return query;
  }

  /** Records the heartbeat. While the session's end is in the log but uncommitted, the request must be refused. */
  private async inSession(session: number | null, ask: () => Promise<Outcome>): Promise<Outcome> {
    if (session === null) return ask();
    this.requireLeadership();
    sometimes(this.sessions.isEnding(session), 'a heartbeat meets the end of its session');
    if (this.sessions.isEnding(session)) throw new Refusal('session-is-ending');
    const arrived = this.now();
    this.sessions.heard(session, arrived);
    const outcome = await ask();
    if (!outcome.ok && outcome.error === EXPIRED) this.sessions.ended(session);
    else this.confirmed.arrivals.set(session, arrived);
    return outcome;
  }

  protected override leadershipGained(): void {
    this.sessions.reset();
    this.confirmed = { electedAt: this.now(), arrivals: new Map() };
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
    const live = this.liveSessions();
    const { electedAt, arrivals } = this.confirmed;
    for (const session of this.sessions.overdue(live, this.now())) {
      const silentMs = this.now() - (arrivals.get(session) ?? electedAt);
      always(
        live.some(([id, ttlMs]) => id === session && silentMs >= ttlMs),
        'a session expires a full timeout after the election, and after its last confirmed request',
        { session, silentMs },
      );
      sometimes(!arrivals.has(session), 'a leader expires a session that it has never confirmed');
      void this.expire(session);
    }
  }

  private liveSessions(): readonly (readonly [id: number, ttlMs: number])[] {
    const outcome = this.machine.read({ f: 'sessions' });
    return outcome.ok ? (outcome.value as [number, number][]) : [];
  }

  private async expire(session: number): Promise<void> {
    try {
      await this.endSession('expire-session', session);
      this.context.log.info('session-expired', { session });
    } catch {
      // A busy leader refuses the entry, and must try again later. After a loss of leadership, either the entry is
      // still committed, or the next leader restarts the timeout.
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
