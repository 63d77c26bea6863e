/**
 * A service's durable state: the amounts of its items, and a ledger with an entry for each change of an amount.
 *
 * The ledger is also the table of idempotency keys. An effect and its key are one record, so a crash cannot leave one
 * without the other. The entries of a saga stay until its origin has forgotten it. From then on the origin's horizon
 * recognises a copy of a request, however late it arrives. Forgotten effects go to the node's log, for the checker.
 */
import { equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { optionalNumberOf } from '../lib/requests.ts';
import { pageOf } from '../lib/sizes.ts';
import { DurableState } from '../lib/storage/durable-state.ts';
import { unknownRecord } from '../lib/storage/record.ts';
import { isBehind, type Horizon, type SagaEvent, type SagaName } from './messages.ts';
import { SERVICES } from './roles.ts';

const FILE = 'ledger.journal';
const NOTHING_FORGOTTEN: Horizon = { below: 0, except: [] };

/**
 * A ledger entry: what became of a step. A compensation that arrives before its step is recorded as `refused`, so that
 * the step is refused if it arrives later.
 */
export type Entry = SagaName & {
  readonly kind: 'done' | 'undone' | 'refused';
  readonly step: string;
  readonly item: string;
  /** The change of the amount by this entry, and the amount afterwards. */
  readonly add: number;
  readonly left: number;
  /** Lamport's logical clock. An entry that another one depends on has the lower number. */
  readonly clock: number;
  readonly why?: string;
};

/** An item's current amount, and the sum of its forgotten changes. */
type Amount = { readonly left: number; readonly archived: number };

export type Change = {
  readonly entry?: Entry;
  readonly lock?: boolean;
  /** The key of the saga whose locks end. */
  readonly unlock?: string;
  /** An event to add to the outbox, and one that its receiver has confirmed. */
  readonly send?: SagaEvent;
  readonly sent?: string;
  readonly forget?: readonly [origin: NodeId, Horizon];
  /** In a rewritten journal, the state that does not follow from the remaining entries. */
  readonly rest?: {
    readonly amounts: readonly (readonly [item: string, Amount])[];
    readonly locks: readonly (readonly [item: string, saga: string])[];
    readonly horizons: readonly (readonly [NodeId, Horizon])[];
    readonly clock: number;
    readonly archived: number;
  };
};

export class Ledger {
  readonly #context: NodeContext;
  readonly #openings: JsonObject;
  readonly #state: DurableState;
  readonly #entries = new Map<string, Entry[]>();
  /** For each id, the origins of the sagas that have entries, in the order of their arrival. */
  readonly #origins = new Map<string, Set<NodeId>>();
  #amounts = new Map<string, Amount>();
  /** The key of the saga that has locked an item. */
  #locks = new Map<string, string>();
  #horizons = new Map<NodeId, Horizon>();
  /** Events that the next service has not confirmed, by their names. */
  readonly #outbox = new Map<string, SagaEvent>();
  #clock = 0;
  /** The number of forgotten effects. */
  #archived = 0;

  constructor(context: NodeContext) {
    const { openings = {} } = context.options;
    this.#context = context;
    this.#openings = isJsonObject(openings) ? openings : {};
    this.#state = new DurableState(context.disk, FILE, () => this.#checkedImage());
  }

  recover(): Promise<void> {
    return this.#state.recover((record) => this.#apply(changeOf(record)));
  }

  record(change: Change): void {
    if (change.entry !== undefined) this.#checkNew(change.entry);
    this.#apply(change);
    this.#state.record(change);
  }

  durable(): Promise<void> {
    return this.#state.durable();
  }

  /** Whether a crash can no longer lose this entry or event, or the end of the locks of the saga with this key. */
  isStored(fact: Entry | SagaEvent | string): boolean {
    const unsynced = this.#state.unsynced as readonly Change[];
    return !unsynced.some(({ entry, send, unlock }) => [entry, send, unlock].includes(fact));
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The durable entries and amounts. If they do not fit into one response, `next` is the request for the rest. */
  async report(body: JsonObject): Promise<JsonObject> {
    const after = optionalNumberOf(body, 'after') ?? 0;
    const skip = optionalNumberOf(body, 'skip') ?? 0;
    const allEntries = [...this.#entries.values()].flat().filter(({ clock }) => clock > after);
    allEntries.sort((a, b) => a.clock - b.clock);
    const allItems = [...this.#amounts]
      .slice(skip)
      .map(([item, amount]) => [item, { opening: this.#opening(item), ...amount }] as const);
    const share = rarely('report a part of a ledger') ? 1 / 2 : 1;
    const entries = pageOf(allEntries.slice(0, Math.ceil(share * allEntries.length)));
    const items = pageOf(allItems.slice(0, Math.ceil(share * allItems.length)));
    const isWhole = entries.length === allEntries.length && items.length === allItems.length;
    const next = { after: entries.at(-1)?.clock ?? after, skip: skip + items.length };
    const totals = { clock: this.#clock, archived: this.#archived };
    await this.durable();
    return { entries, items: Object.fromEntries(items), ...totals, ...(isWhole ? {} : { next }) };
  }

  get outbox(): ReadonlyMap<string, SagaEvent> {
    return this.#outbox;
  }

  /** The Lamport time for a new entry: later than `clock` and than every entry in this ledger. */
  after(clock: number): number {
    return Math.max(this.#clock, clock) + 1;
  }

  latest(name: SagaName, step: string): Entry | undefined {
    return this.#entries
      .get(keyOf(name))
      ?.findLast((entry) => entry.saga === name.saga && entry.step === step);
  }

  /** The origin of another saga with the same id, which reached this service first. */
  conflictingOrigin({ saga, origin }: SagaName): NodeId | undefined {
    const first = this.#origins.get(saga)?.values().next().value;
    return first === origin ? undefined : first;
  }

  /** An item's current amount. A new item starts with the opening amount of its kind (`seat` for `seat/7`). */
  amount(item: string): number {
    return this.#amountOf(item).left;
  }

  holder(item: string): string | undefined {
    return this.#locks.get(item);
  }

  holdsLocks(name: SagaName): boolean {
    return [...this.#locks.values()].includes(keyOf(name));
  }

  hasForgotten({ origin, number }: SagaName): boolean {
    return isBehind(this.#horizons.get(origin) ?? NOTHING_FORGOTTEN, number);
  }

  /** Forgets the sagas behind the origin's horizon. An older horizon changes nothing. */
  forget(origin: NodeId, horizon: Horizon): void {
    const known = this.#horizons.get(origin) ?? NOTHING_FORGOTTEN;
    if (!isAhead(horizon, known)) return;
    const onlyAdvances =
      horizon.below >= known.below && !horizon.except.some((number) => isBehind(known, number));
    always(onlyAdvances, 'a forgotten saga stays forgotten', { origin, known, horizon });
    const service = Object.keys(SERVICES).find((name) => SERVICES[name] === this.#context.id) ?? '';
    for (const key of this.#newlyForgotten(origin, horizon)) {
      always(![...this.#locks.values()].includes(key), 'a saga that is over holds no locks', { saga: key });
      const entries = (this.#entries.get(key) ?? []).filter(isEffect);
      if (entries.length > 0) this.#context.log.info('archived', { service, entries });
    }
    this.record({ forget: [origin, horizon] });
  }

  #newlyForgotten(origin: NodeId, { below, except }: Horizon): string[] {
    const known = this.#horizons.get(origin) ?? NOTHING_FORGOTTEN;
    const length = below - known.below;
    // The origin may have run millions of sagas since it last used this service, so the shorter list is searched.
    const passed =
      length <= this.#entries.size
        ? Array.from({ length }, (_, at) => known.below + at)
        : this.#numbersFrom(origin).filter((number) => known.below <= number && number < below);
    const kept = new Set(except);
    const forgotten = [...known.except, ...passed].filter((number) => !kept.has(number));
    return forgotten.map((number) => keyOf({ origin, number }));
  }

  #numbersFrom(origin: NodeId): number[] {
    const sagas = this.#entries.values().filter(([entry]) => entry.origin === origin);
    return Array.from(sagas, ([entry]) => entry.number).sort((a, b) => a - b);
  }

  #checkNew(entry: Entry): void {
    const { kind, step, item, add, left, clock } = entry;
    const earlier = (this.#entries.get(keyOf(entry)) ?? []).filter((other) => other.step === step);
    const isUndoing = earlier.length === 1 && earlier[0].kind === 'done' && earlier[0].add + add === 0;
    const isExpected = kind === 'undone' ? isUndoing : earlier.length === 0;
    always(isExpected, 'a step is answered once, and undone once', entry);
    always(!this.hasForgotten(entry), 'a forgotten saga gets no entry', entry);
    always(clock > this.#clock, 'the clock of a ledger advances', entry);
    const isRightAmount = left === this.amount(item) + add && left >= 0;
    always(isRightAmount, 'an amount follows its changes, and is never negative', entry);
    if (kind !== 'done') return;
    const holder = this.holder(item);
    always(holder === undefined || holder === keyOf(entry), 'only its holder uses a locked item', entry);
  }

  #opening(item: string): number {
    const [kind] = item.split('/');
    return Number(Object.hasOwn(this.#openings, kind) ? this.#openings[kind] : 0);
  }

  #amountOf(item: string): Amount {
    return this.#amounts.get(item) ?? { left: this.#opening(item), archived: 0 };
  }

  #apply({ entry, lock, unlock, send, sent, forget, rest }: Change): void {
    if (entry !== undefined) this.#add(entry);
    if (entry !== undefined && lock === true) this.#locks.set(entry.item, keyOf(entry));
    for (const [item, saga] of this.#locks) if (saga === unlock) this.#locks.delete(item);
    if (send !== undefined) this.#outbox.set(send.name, send);
    if (sent !== undefined) this.#outbox.delete(sent);
    if (forget !== undefined) {
      for (const key of this.#newlyForgotten(...forget)) this.#remove(key);
      this.#horizons.set(...forget);
    }
    if (rest === undefined) return;
    this.#amounts = new Map(rest.amounts);
    this.#locks = new Map(rest.locks);
    this.#horizons = new Map(rest.horizons);
    this.#clock = rest.clock;
    this.#archived = rest.archived;
  }

  #add(entry: Entry): void {
    const { saga, origin, item, left, clock } = entry;
    this.#entries.getOrInsert(keyOf(entry), []).push(entry);
    this.#origins.getOrInsert(saga, new Set()).add(origin);
    if (isEffect(entry)) this.#amounts.set(item, { ...this.#amountOf(item), left });
    this.#clock = Math.max(this.#clock, clock);
  }

  #remove(key: string): void {
    for (const entry of this.#entries.get(key) ?? []) {
      const origins = this.#origins.get(entry.saga);
      origins?.delete(entry.origin);
      if (origins?.size === 0) this.#origins.delete(entry.saga);
      if (!isEffect(entry)) continue;
      const { left, archived } = this.#amountOf(entry.item);
      this.#amounts.set(entry.item, { left, archived: archived + entry.add });
      this.#archived++;
    }
    this.#entries.delete(key);
  }

  /** A bug in the image would otherwise show only after a restart. */
  #checkedImage(): Change[] {
    const image = [...this.#image()];
    const rebuilt = new Ledger(this.#context);
    for (const change of image) rebuilt.#apply(change);
    always(equal(rebuilt.#summary(), this.#summary()), 'a rewritten journal rebuilds the ledger');
    const hasLeftover = this.#entries.values().some(([entry]) => this.hasForgotten(entry));
    always(!hasLeftover, 'a forgotten saga leaves no entries');
    return image;
  }

  #summary(): Json {
    const maps = [this.#entries, this.#amounts, this.#locks, this.#horizons, this.#outbox];
    return [this.#clock, this.#archived, maps.map((map: ReadonlyMap<string, Json>) => [...map])];
  }

  *#image(): Iterable<Change> {
    for (const entries of this.#entries.values()) for (const entry of entries) yield { entry };
    for (const send of this.#outbox.values()) yield { send };
    const maps = { amounts: [...this.#amounts], locks: [...this.#locks], horizons: [...this.#horizons] };
    yield { rest: { ...maps, clock: this.#clock, archived: this.#archived } };
  }
}

export function keyOf({ origin, number }: Omit<SagaName, 'saga'>): string {
  return `${origin}/${number}`;
}

function isAhead({ below, except }: Horizon, known: Horizon): boolean {
  return below === known.below ? except.length < known.except.length : below > known.below;
}

function isEffect({ kind }: Entry): boolean {
  return kind !== 'refused';
}

function changeOf(record: Json): Change {
  if (isJsonObject(record)) return record;
  throw unknownRecord(FILE, record);
}
