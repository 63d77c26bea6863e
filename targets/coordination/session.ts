/**
 * A client's session with the coordination service. All its requests go through here.
 *
 * Commands are numbered. A command without an answer is repeated under the same number, also when the caller
 * asks for the same again, so it takes effect once. Every answer confirms that the session was alive when the
 * request arrived. So the client relies on the session for one timeout, counted from when it *sent* the last
 * answered request. The server counts from a later moment, so the client always gives up first.
 *
 * A session can end for its client in two ways. The service may say that it expired; then its ephemeral nodes
 * are gone. Or the client gets no answer until that timeout has passed, and gives the session up, like LOST
 * in Curator. Then the session and its nodes may still exist for a while.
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
  #confirmed = -Infinity;

  constructor(context: ClientContext, ttlMs = TTL_MS) {
    this.#context = context;
    this.#ttlMs = ttlMs;
    this.#leader = new LeaderSearch(context, lockServersOf(context.nodes));
  }

  /** Null if there is no session. */
  get id(): number | null {
    return this.#id;
  }

  /** The time until which the client can rely on the session, on its own clock. */
  get validUntil(): number {
    return leaseEnd(this.#confirmed, this.#ttlMs);
  }

  /** True if there is no session that the client can rely on. */
  get isOver(): boolean {
    return this.#id === null || this.#context.now() >= this.validUntil;
  }

  /**
   * Opens a session, unless the client already has one; even a timed-out one is kept. A retry can create an extra
   * session that no client uses.
   */
  async open(deadline: number): Promise<Asked<number>> {
    if (this.#id !== null) return { kind: 'done', value: this.#id };
    const attempts = await this.#leader.request('open-session', { ttlMs: this.#ttlMs }, deadline);
    if (attempts.kind === 'none') return { kind: 'refused', error: `no session: ${attempts.error}` };
    this.#id = Number(attempts.body.value);
    this.#confirmed = attempts.sentAt;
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

  /**
   * Sends a request in the session. Error kinds: `refused` if the request had no effect, `unknown` if it may
   * have had one.
   */
  async ask(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    const session = this.#id;
    if (session === null) return NO_SESSION;
    const attempts = await this.#leader.request(f, { ...body, session }, deadline);
    const unsure = attempts.uncertain ? 'unknown' : 'refused';
    if (attempts.kind === 'none') return { kind: unsure, error: attempts.error };
    const { ok, value = null, error } = attempts.body;
    if (error === EXPIRED) {
      this.#id = null;
      return { kind: unsure, error: EXPIRED };
    }
    this.#confirmed = Math.max(this.#confirmed, attempts.sentAt);
    if (ok === true) return { kind: 'done', value };
    return {
      kind: 'refused',
      error: typeof error === 'string' ? error : 'the answer says neither ok nor error',
    };
  }

  /** Sends a query without a session, which does not count as a heartbeat. */
  async look(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    const attempts = await this.#leader.request(f, body, deadline);
    if (attempts.kind === 'none') return { kind: 'refused', error: attempts.error };
    return { kind: 'done', value: attempts.body.value ?? null };
  }
}
