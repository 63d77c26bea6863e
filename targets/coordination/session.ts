/**
 * A client's session with the coordination service. Commands are numbered, and a command without a response is repeated
 * under the same number, so it takes effect once.
 *
 * The client relies on the session for one timeout, counted from when it sent the last request that got a response. The
 * server counts from a later moment, so the client always gives up first (like LOST in Curator). The session and its
 * ephemeral nodes may then still exist for a while. They are certainly gone only if the service reports the expiry.
 */
import type { ClientContext } from '../../harness/client/client.ts';
import { canonical, type Json, type JsonObject } from '../../harness/base/json.ts';
import { leaseEnd, TTL_MS, type Asked } from '../lib/guarded-resource/lock-service.ts';
import { lockServersOf } from '../lib/guarded-resource/roles.ts';
import { LeaderSearch } from '../lib/replicated-log/leader-search.ts';

export const EXPIRED = 'session-expired';
const NO_SESSION = { kind: 'refused', error: 'no-session' } as const;

/** A command whose outcome is unknown. */
interface Pending {
  readonly text: string;
  readonly sequence: number;
}

/** The current session of one client, which can open another one when it is over. */
export class Session {
  readonly #context: ClientContext;
  readonly #leader: LeaderSearch;
  readonly #ttlMs: number;
  #id: number | null = null;
  #sequence = 0;
  #pending: Pending | null = null;
  /** When the last answered request was sent, on the client's clock. */
  #confirmedAt = -Infinity;

  constructor(context: ClientContext, ttlMs = TTL_MS) {
    this.#context = context;
    this.#ttlMs = ttlMs;
    this.#leader = new LeaderSearch(context, lockServersOf(context.nodes));
  }

  get id(): number | null {
    return this.#id;
  }

  /** The time until which the client can rely on the session, on its own clock. */
  get validUntil(): number {
    return leaseEnd(this.#confirmedAt, this.#ttlMs);
  }

  get isOver(): boolean {
    return this.#id === null || this.#context.now() >= this.validUntil;
  }

  /** Opens a session, unless the client has one, even a timed-out one. A retry can create an extra, unused session. */
  async open(deadline: number): Promise<Asked<number>> {
    if (this.#id !== null) return { kind: 'done', value: this.#id };
    const attempts = await this.#leader.request('open-session', { ttlMs: this.#ttlMs }, deadline);
    if (attempts.kind === 'none') return { kind: 'refused', error: `no session: ${attempts.error}` };
    this.#id = Number(attempts.body.value);
    this.#confirmedAt = attempts.sentAt;
    this.#sequence = 0;
    this.#pending = null;
    return { kind: 'done', value: this.#id };
  }

  /** Gives up the session without a message to the service, which expires it later. */
  abandon(): void {
    this.#id = null;
  }

  async command(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    const text = canonical({ f, ...body });
    if (this.#pending?.text !== text) this.#pending = { text, sequence: ++this.#sequence };
    const asked = await this.ask(f, { ...body, sequence: this.#pending.sequence }, deadline);
    if (asked.kind !== 'unknown') this.#pending = null;
    return asked;
  }

  /** Sends a request in the session. An error is `refused` if it had no effect, and otherwise `unknown`. */
  async ask(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    const session = this.#id;
    if (session === null) return NO_SESSION;
    const attempts = await this.#leader.request(f, { ...body, session }, deadline);
    const errorKind = attempts.uncertain ? 'unknown' : 'refused';
    if (attempts.kind === 'none') return { kind: errorKind, error: attempts.error };
    const { ok, value = null, error } = attempts.body;
    if (error === EXPIRED) {
      this.#id = null;
      return { kind: errorKind, error: EXPIRED };
    }
    this.#confirmedAt = Math.max(this.#confirmedAt, attempts.sentAt);
    if (ok === true) return { kind: 'done', value };
    const reason = typeof error === 'string' ? error : 'the answer says neither ok nor error';
    return { kind: 'refused', error: reason };
  }

  /** Sends a query without a session, which does not count as a heartbeat. */
  async look(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    const attempts = await this.#leader.request(f, body, deadline);
    if (attempts.kind === 'none') return { kind: 'refused', error: attempts.error };
    return { kind: 'done', value: attempts.body.value ?? null };
  }
}
