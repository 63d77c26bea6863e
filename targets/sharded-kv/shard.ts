/**
 * A shard: its keys, and the last command of each session that changed them. Both move together. Otherwise a client
 * that repeats a command after the move would see it take effect twice.
 *
 * The configuration group numbers the sessions in ascending order, so a shard need not know them beforehand. A shard
 * with too many sessions forgets the least recently used one. It cannot tell a forgotten session from a new one, so it
 * refuses every unknown session whose number is not above the highest that it has forgotten.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import type { StoreQuery, StoreCommand } from '../lib/replicated-log/operations.ts';
import { answeredBefore, type LastCommand } from '../lib/replicated-log/sessions.ts';
import { NOTHING, type Outcome } from '../lib/replicated-log/state-machine.ts';
import { Store } from '../lib/replicated-log/store.ts';

/** A command that changes a key. */
export type ShardCommand = Exclude<StoreCommand, { readonly f: 'open-session' }>;

/** A shard as it is stored and moved. */
export type ShardContent = {
  readonly values: readonly (readonly [string, Json])[];
  /** Ordered by last command, oldest first. */
  readonly sessions: readonly (readonly [number, LastCommand])[];
  /** The highest number of a session that was forgotten. */
  readonly forgotten: number;
};

export function isShardContent(value: Json | undefined): value is ShardContent {
  if (!isJsonObject(value)) return false;
  const { values, sessions, forgotten } = value;
  return Array.isArray(values) && Array.isArray(sessions) && typeof forgotten === 'number';
}

const FRESH: LastCommand = { sequence: 0, outcome: NOTHING };

export class Shard {
  readonly #store = new Store();
  readonly #sessions: Map<number, LastCommand>;
  readonly #maxSessions: number;
  #forgotten: number;

  constructor(maxSessions: number, content: ShardContent = { values: [], sessions: [], forgotten: 0 }) {
    this.#maxSessions = maxSessions;
    this.#store.restore(content.values);
    this.#sessions = new Map(content.sessions);
    this.#forgotten = content.forgotten;
  }

  query(query: StoreQuery): Outcome {
    return this.#store.query(query);
  }

  update(command: ShardCommand): Outcome {
    const { once } = command;
    if (once === null) return this.#store.update(command);
    const fresh = once.session > this.#forgotten ? FRESH : undefined;
    const before = answeredBefore(this.#sessions.get(once.session) ?? fresh, once.sequence);
    if (before !== undefined) return before;
    const outcome = this.#store.update(command);
    this.#remember(once.session, { sequence: once.sequence, outcome });
    return outcome;
  }

  #remember(session: number, last: LastCommand): void {
    this.#sessions.delete(session);
    this.#sessions.set(session, last);
    if (this.#sessions.size <= this.#maxSessions) return;
    const [oldest = 0] = this.#sessions.keys();
    this.#sessions.delete(oldest);
    this.#forgotten = Math.max(this.#forgotten, oldest);
  }

  save(): ShardContent {
    return { values: this.#store.save(), sessions: [...this.#sessions], forgotten: this.#forgotten };
  }
}
