/**
 * The resource that a lock guards: values by key, on a node of its own. It records durably which client wrote
 * what with which token. So mutual exclusion can be checked where it matters, at the effect.
 *
 * For each key, the resource remembers the greatest fencing token that it has seen, and rejects lower ones (Kleppmann,
 * "How to do distributed locking", 2016). A read raises that mark too, durably. Otherwise the previous holder could
 * still write between the new holder's read and its write, and that update would be lost.
 *
 * Readers can share a lock, so a reader is rejected only after a later writer. A writer is rejected after a later
 * reader or writer. The resource therefore keeps the greatest token of writers separately.
 *
 * A client without a token can use optimistic concurrency: its write names the version that it expects to overwrite.
 */
import { equal, type Json, type JsonObject, isJsonObject } from '../../../harness/base/json.ts';
import { always, sometimes } from '../../../harness/node/assertions.ts';
import {
  Refusal,
  type NodeContext,
  type NodeStatus,
  type RunningNode,
} from '../../../harness/node/program.ts';
import { assertDurable, DurableState } from '../storage/durable-state.ts';
import { unknownRecord } from '../storage/record.ts';
import { keyOf, numberOf, optionalNumberOf, textOf } from '../requests.ts';
import { withinLimits } from '../sizes.ts';
import { LOCK_DEFAULTS, type LockOptions } from './options.ts';

const FILE = 'resource.journal';

type Effect = {
  readonly id: string;
  readonly holder: string;
  readonly token: number | null;
  /** The version that the writer says it has read. */
  readonly base: number;
  readonly version: number;
};

interface Cell {
  value: Json;
  /** The greatest token seen, and the greatest token of clients that do not share the lock. */
  mark: number;
  exclusiveMark: number;
  /** The latest accepted writes. The version of the key is that of the last one. */
  readonly effects: Effect[];
}

type Change =
  | { readonly type: 'mark'; readonly key: string; readonly token: number; readonly shared: boolean }
  | {
      readonly type: 'write';
      readonly key: string;
      readonly value: Json;
      readonly effect: Effect;
      readonly earlier?: readonly Effect[];
    };

export class GuardedResource implements RunningNode {
  readonly #context: NodeContext;
  readonly #state: DurableState;
  readonly #maxEffects: number;
  readonly #cells = new Map<string, Cell>();

  constructor(context: NodeContext) {
    this.#context = context;
    // The lock servers check the options, which can also be those of another service.
    const { maxEffects, journalBytes }: LockOptions = { ...LOCK_DEFAULTS, ...context.options };
    this.#maxEffects = maxEffects;
    this.#state = new DurableState(context.disk, FILE, () => this.#checkedImage(), journalBytes);
  }

  async start(): Promise<void> {
    await this.#state.recover((record) => this.#apply(parseChange(record)));
    this.#context.clients.serve(
      withinLimits({
        read: (body) => assertDurable(this.#state, this.#read(body)),
        write: (body) => assertDurable(this.#state, this.#write(body)),
      }),
    );
  }

  status(): NodeStatus {
    let effects = 0;
    for (const cell of this.#cells.values()) effects += versionOf(cell);
    return { role: 'resource', effects };
  }

  protected isStale(token: number, mark: number): boolean {
    return token < mark;
  }

  /** A holder reads with its token. A read without one is for the checkers, and also returns the latest writes. */
  async #read(body: JsonObject): Promise<Json> {
    const key = keyOf(body);
    const token = optionalNumberOf(body, 'token');
    const shared = body['shared'] === true;
    const cell = this.#cell(key);
    if (token !== undefined) {
      this.#requireFresh(token, shared ? cell.exclusiveMark : cell.mark);
      const raisesMark = token > (shared ? cell.mark : cell.exclusiveMark);
      if (raisesMark) this.#record({ type: 'mark', key, token, shared });
      this.#assertLatest(key, token, shared);
    }
    const found = { value: cell.value, version: versionOf(cell) };
    const answer = token === undefined ? { ...found, effects: [...cell.effects] } : found;
    // Both the returned value and the token must survive a crash.
    await this.#state.durable();
    return answer;
  }

  async #write(body: JsonObject): Promise<Json> {
    const key = keyOf(body);
    const cell = this.#cell(key);
    const token = optionalNumberOf(body, 'token');
    const expected = optionalNumberOf(body, 'expected');
    const version = versionOf(cell);
    if (token === undefined && expected === undefined) {
      throw new Refusal('unguarded: a write needs a token, or the version that it expects');
    }
    if (token !== undefined) this.#requireFresh(token, cell.mark);
    if (expected !== undefined && expected !== version) throw new Refusal('version-mismatch', { version });
    const effect: Effect = {
      id: textOf(body, 'id'),
      holder: textOf(body, 'holder'),
      token: token ?? null,
      base: numberOf(body, 'base'),
      version: version + 1,
    };
    this.#record({ type: 'write', key, value: body.value ?? null, effect });
    if (token !== undefined) this.#assertLatest(key, token, false);
    const { effects } = this.#cell(key);
    const isListed = effects.length <= this.#maxEffects && effects.at(-1) === effect;
    const isInOrder = (effects.at(-2)?.version ?? version) === version;
    always(isListed && isInOrder, 'a key lists its latest writes in order', { key });
    this.#context.failPoint('resource-wrote');
    await this.#state.durable();
    return { version: effect.version };
  }

  #assertLatest(key: string, token: number, shared: boolean): void {
    const { mark, exclusiveMark } = this.#cell(key);
    const isLatest = shared
      ? exclusiveMark <= token && token <= mark
      : exclusiveMark === token && mark === token;
    always(isLatest, 'the resource serves only the greatest token, and remembers it', { key, token, mark });
  }

  #requireFresh(token: number, mark: number): void {
    sometimes(token < mark, 'an old holder comes to the resource');
    if (this.isStale(token, mark)) throw new Refusal('stale-token', { token, seen: mark });
  }

  #cell(key: string): Cell {
    return this.#cells.get(key) ?? { value: null, mark: 0, exclusiveMark: 0, effects: [] };
  }

  #record(change: Change): void {
    this.#apply(change);
    this.#state.record(change);
  }

  #apply(change: Change): void {
    const cell = this.#cell(change.key);
    this.#cells.set(change.key, cell);
    if (change.type === 'write') {
      cell.value = change.value;
      cell.effects.push(...(change.earlier ?? []), change.effect);
      if (cell.effects.length > this.#maxEffects) cell.effects.shift();
    }
    const token = (change.type === 'write' ? change.effect.token : change.token) ?? 0;
    const shared = change.type === 'mark' && change.shared;
    cell.mark = Math.max(cell.mark, token);
    if (!shared) cell.exclusiveMark = Math.max(cell.exclusiveMark, token);
  }

  #checkedImage(): Change[] {
    const records = [...this.#image()];
    const restored = new GuardedResource(this.#context);
    for (const record of records) restored.#apply(parseChange(record));
    const isSame = [...this.#cells].every(([key, cell]) => equal({ ...cell }, { ...restored.#cell(key) }));
    always(isSame, 'a new journal restores every value, write and token');
    return records;
  }

  /** The whole state as records: each key's last write, which lists those before it, and the two greatest tokens. */
  *#image(): Iterable<Change> {
    for (const [key, { value, mark, exclusiveMark, effects }] of this.#cells) {
      const effect = effects.at(-1);
      if (effect !== undefined) yield { type: 'write', key, value, effect, earlier: effects.slice(0, -1) };
      yield { type: 'mark', key, token: mark, shared: true };
      yield { type: 'mark', key, token: exclusiveMark, shared: false };
    }
  }
}

function versionOf({ effects }: Cell): number {
  return effects.at(-1)?.version ?? 0;
}

function parseChange(record: Json): Change {
  if (isJsonObject(record) && typeof record['key'] === 'string') {
    if (record['type'] === 'mark' && typeof record['token'] === 'number') return record as Change;
    if (record['type'] === 'write' && isJsonObject(record['effect'])) return record as Change;
  }
  throw unknownRecord(FILE, record);
}
