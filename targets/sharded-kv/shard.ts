/**
 * A shard: its keys, and the last command of each session that changed them. Both move together. Otherwise a client
 * that repeats a command after the move would see it take effect twice.
 *
 * The configuration group numbers the sessions in ascending order, so a shard need not know them beforehand. A shard
 * with too many sessions forgets the one with the lowest number. It cannot tell a forgotten session from a new one, so
 * it refuses all sessions up to that number. (If it forgot the least recently used one, a client that made up a huge
 * number would lock out all later sessions.)
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { batchOf } from '../lib/replicated-log/flow.ts';
import type { LogOptions } from '../lib/replicated-log/options.ts';
import type { StoreQuery, StoreCommand } from '../lib/replicated-log/operations.ts';
import { answeredBefore, fingerprintOf, type LastCommand } from '../lib/replicated-log/sessions.ts';
import { NOTHING, type Outcome } from '../lib/replicated-log/state-machine.ts';
import { Store } from '../lib/replicated-log/store.ts';

export type ShardCommand = Exclude<StoreCommand, { readonly f: 'open-session' }>;

export type ShardContent = {
  readonly values: readonly (readonly [string, Json])[];
  readonly sessions: readonly (readonly [number, LastCommand])[];
  /** The highest number of a session that was forgotten. */
  readonly forgotten: number;
};

export function isShardContent(value: Json | undefined): value is ShardContent {
  if (!isJsonObject(value)) return false;
  const { values, sessions, forgotten } = value;
  return Array.isArray(values) && Array.isArray(sessions) && typeof forgotten === 'number';
}

/** A part of a moving shard. A whole shard may not fit into a message. Only the last piece has the sessions. */
export type ShardPiece = {
  readonly content: ShardContent;
  /** The number of values in earlier pieces; absent in the first piece. */
  readonly offset?: number;
  /** Absent in the last piece. */
  readonly more?: boolean;
};

/** The piece that follows this many values. All replicas of a frozen shard cut it at the same places. */
export function pieceOf(content: ShardContent, offset: number, maxPiece = Infinity): ShardPiece {
  const { entries: values } = batchOf(content.values.slice(offset, offset + maxPiece));
  const more = offset + values.length < content.values.length;
  return {
    content: more ? { ...EMPTY, values } : { ...content, values },
    ...(offset > 0 && { offset }),
    ...(more && { more }),
  };
}

export type ShardLimits = Pick<LogOptions, 'maxSessions' | 'maxStoreBytes'>;

const EMPTY: ShardContent = { values: [], sessions: [], forgotten: 0 };
const FRESH: LastCommand = { sequence: 0, outcome: NOTHING };

export class Shard {
  readonly #store: Store;
  readonly #sessions: Map<number, LastCommand>;
  readonly #maxSessions: number;
  #forgotten: number;
  /** The result of `save` until the next update. Each piece of a frozen shard is cut from it. */
  #saved: ShardContent | undefined;

  constructor({ maxSessions, maxStoreBytes }: ShardLimits, content = EMPTY) {
    this.#maxSessions = maxSessions;
    this.#store = new Store(maxStoreBytes);
    this.#store.restore(content.values);
    this.#sessions = new Map(content.sessions);
    this.#forgotten = content.forgotten;
  }

  query(query: StoreQuery): Outcome {
    return this.#store.answer(query);
  }

  update(command: ShardCommand): Outcome {
    this.#saved = undefined;
    const { once } = command;
    if (once === null) return this.#store.update(command);
    const last = this.#sessions.get(once.session);
    const isLive = once.session > this.#forgotten;
    const fingerprint = fingerprintOf(command);
    const earlier = answeredBefore(last ?? (isLive ? FRESH : undefined), once.sequence, fingerprint);
    sometimes(earlier !== undefined && earlier === last?.outcome, 'a shard recognises a repeated command');
    if (earlier !== undefined) return earlier;
    const isNew = once.sequence > (last?.sequence ?? 0);
    always(isLive && isNew, 'a shard applies a command only in a live session, and under a new number');
    const outcome = this.#store.update(command);
    this.#remember(once.session, { sequence: once.sequence, outcome, fingerprint });
    return outcome;
  }

  #remember(session: number, last: LastCommand): void {
    this.#sessions.set(session, last);
    if (this.#sessions.size <= this.#maxSessions) return;
    sometimes(true, 'a shard forgets a session');
    const before = this.#forgotten;
    this.#forgotten = [...this.#sessions.keys()].reduce((a, b) => Math.min(a, b));
    this.#sessions.delete(this.#forgotten);
    always(this.#forgotten > before, 'a shard forgets sessions in ascending order');
  }

  /** Numbers that a move must not change. They do not come from `save`, so that they can reveal a bug in `save`. */
  get totals(): string {
    let commands = 0;
    for (const { sequence } of this.#sessions.values()) commands += sequence;
    return `${this.#store.bytes} bytes, ${commands} commands, forgotten ${this.#forgotten}`;
  }

  save(): ShardContent {
    this.#saved ??= { values: this.#store.save(), sessions: [...this.#sessions], forgotten: this.#forgotten };
    return this.#saved;
  }
}
