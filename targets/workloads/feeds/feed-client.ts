/**
 * The operations of the workload `feed`, made from a target's protocol. The clients of a run share the positions that
 * they have learnt, so a subscriber often asks one node for a position that only another has reached.
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import type { Polled } from '../../../checkers/feeds/change-feed.ts';
import type { RecordedEvent } from '../../../checkers/feeds/changes.ts';
import { FINAL } from '../../../checkers/messages/verdict.ts';
import type { Json } from '../../../harness/base/json.ts';
import { Refusal } from '../../../harness/node/program.ts';
import type { Call, Perform } from '../../../harness/external/clients/client.ts';
import type { FeedEvent, FeedProtocol } from './protocol.ts';
import { Subscription, type SubscriptionPlan } from './subscription.ts';

/** Begins the key of every operation. */
export const FEED = 'feed/';
/** A subscriber that lacks a write and gets no event for this long is behind, and then cut off. */
const BEHIND_MS = 150;
const CUT_OFF_MS = 1500;
export const CUT_OFF = 'a subscriber is cut off';
/** Limits on the writes that a subscription replays, and on the subscribers that each get a copy of them. */
const REPLAYED_MAX = 500;
const COPIES_MAX = 2;
const FINAL_PLAN: SubscriptionPlan = { start: 'latest', back: 0, subscribers: 1, lagMs: 0, lastsMs: 0 };
const VISIT_PLAN: SubscriptionPlan = { ...FINAL_PLAN, start: 'compaction' };
/** The share of its timeout for which a final poll waits, and the time between its looks. */
const FINAL_WAIT = { share: 0.75, stepMs: 10 };

export type CompactionStyle = {
  /** Whether a compaction goes ahead although a subscriber is cut off. */
  readonly overtakes: boolean;
  /** Whether the next idle poll subscribes at the compaction point, which is the oldest change that must be kept. */
  readonly isVisited?: boolean;
};

type Compaction = CompactionStyle & { readonly back: number };

/** The client functions `upsert`, `remove`, `compact` and `poll` of the workload that `changeFeed` creates. */
export type FeedClient<Connection> = Readonly<
  Record<'upsert' | 'remove' | 'compact' | 'poll', Perform<Json, Connection, string>>
>;

/** Adds the name of the feed, which has the run's prefix as every key does. */
function withFeed<Given extends { readonly key: string }>(call: Given): Given & { feed: string } {
  return { ...call, feed: call.key.slice(0, call.key.lastIndexOf(FEED) + FEED.length) };
}

const encodeValue = (id: number, bytes: number): string => `${id}:${bytes}:`.padEnd(bytes, 'x');

/** The id of the upsert, or the beginning of a text that no upsert writes. */
function decodeValue(text: string): number | string {
  const [id, bytes] = text.split(':', 2).map(Number);
  return bytes <= text.length && text === encodeValue(id, bytes) ? id : text.slice(0, 40);
}

function requirePosition(position: unknown, source: string): number {
  if (Number.isSafeInteger(position)) return position as number;
  throw new TypeError(
    `the feed's ${source}() must give a position as a safe integer, got ${typeof position} ${String(position)}`,
  );
}

async function* recordEvents(events: AsyncIterable<FeedEvent>, feed: string): AsyncIterable<RecordedEvent> {
  for await (const { position, key, value, subscriber = 0 } of events) {
    if (typeof key !== 'string' || (value !== null && typeof value !== 'string'))
      throw new TypeError(
        "the feed's subscribe() must yield { position, key: string, value: string | null }",
      );
    const event = [
      requirePosition(position, 'subscribe'),
      key.startsWith(feed) ? FEED + key.slice(feed.length) : key,
      value === null ? null : decodeValue(value),
    ] as const;
    yield subscriber === 0 ? event : [...event, subscriber];
  }
}

/** The feed of one run. */
class Feed<Connection> {
  readonly #protocol: FeedProtocol<Connection>;
  /** Positions of acknowledged writes, ascending. */
  readonly #written: number[] = [];
  /** By the key of their polls. */
  readonly #subscriptions = new Map<string, Subscription>();
  /** The place in `#written` of the latest compaction, whatever its outcome. */
  #compacted = 0;
  #needsVisit = false;
  #delivered = -Infinity;
  #opened = 0;
  /** If positions went back, the run has failed, and final polls would wait in vain. */
  #wentBack = false;

  constructor(protocol: FeedProtocol<Connection>) {
    this.#protocol = protocol;
  }

  get #newest(): number {
    return this.#written.at(-1) ?? -Infinity;
  }

  async write(change: () => Promise<number | null>): Promise<number | null> {
    const before = this.#newest;
    const position = await change();
    if (position === null) return null;
    this.#wentBack ||= position <= before;
    if (position > this.#newest) this.#written.push(position);
    return position;
  }

  async compact(call: Call<Compaction, Connection>): Promise<number> {
    const place = this.#written.length - 1 - call.value.back;
    if (place <= this.#compacted) throw new Refusal('nothing new to compact');
    // A compaction ends the subscriptions of a node that is cut off, so its catching up would go untested.
    const waits = [...this.#subscriptions.values()].map((each) => measureWaitMs(each, call.now()));
    const waitMs = call.value.overtakes ? 0 : Math.max(...waits);
    if (waitMs > BEHIND_MS) throw new Refusal(waitMs > CUT_OFF_MS ? CUT_OFF : 'a subscriber is behind');
    this.#compacted = place;
    const position = this.#written[place];
    await this.#protocol.compact?.({ ...withFeed(call), position });
    this.#needsVisit = call.value.isVisited === true;
    return position;
  }

  /** Returns null if the key has no subscription. The first needs a write, which tells a position to start from. */
  async poll(call: Call<SubscriptionPlan | typeof FINAL | null, Connection>): Promise<Polled | null> {
    if (this.#written.length === 0) return null;
    const { key, value } = call;
    const subscription = this.#subscriptions.get(key) ?? this.#subscribeAsPlanned(call);
    if (subscription === null) return null;
    const { id, from, plan } = subscription;
    if (value === FINAL || call.now() >= subscription.openedMs + plan.lagMs) subscription.endLag();
    const waits = value === FINAL && plan.subscribers === 1 && !this.#wentBack;
    const events = waits ? await this.#drain(subscription, call) : subscription.take();
    if (events.length > 0) {
      this.#delivered = Math.max(this.#delivered, subscription.reached);
      subscription.heardMs = call.now();
    }
    if (value === FINAL ? !waits : this.#advance(subscription, call.now())) subscription.close();
    // An error waits for the next poll, so that the events before it are recorded.
    if (!subscription.isOpen && (subscription.failure === undefined || events.length === 0)) {
      this.#subscriptions.delete(key);
      const { failure } = subscription;
      // After an error the client goes to another node at once. The few final polls would not outlast refusals.
      if (value === FINAL && failure?.error instanceof Refusal)
        throw new Error(failure.error.message, { cause: failure.error });
      if (failure) throw failure.error;
    }
    return { subscription: id, from, events };
  }

  #findStart({ start, back }: SubscriptionPlan): number {
    if (start === 'resume') return Math.max(this.#written[this.#compacted], this.#delivered + 1);
    const last = this.#written.length - 1;
    const place = Math.max(0, (start === 'latest' ? last : this.#compacted) - back);
    return this.#written[place >= this.#compacted && last - place > REPLAYED_MAX ? last : place];
  }

  #subscribeAsPlanned(call: Call<SubscriptionPlan | typeof FINAL | null, Connection>): Subscription | null {
    if (call.value !== null) return this.#subscribe(call, call.value === FINAL ? FINAL_PLAN : call.value);
    if (!this.#needsVisit) return null;
    this.#needsVisit = false;
    return this.#subscribe(call, VISIT_PLAN);
  }

  #subscribe(call: Call<unknown, Connection>, plan: SubscriptionPlan): Subscription {
    const from = this.#findStart(plan);
    // A crowd is cheap only where the system should turn it away, as it does with clients that return after an outage.
    const subscribers = Math.min(
      plan.subscribers,
      from < this.#written[this.#compacted] ? Infinity : COPIES_MAX,
    );
    const subscription = new Subscription(this.#opened++, from, plan, call.now());
    this.#subscriptions.set(call.key, subscription);
    const request = { ...withFeed(call), from, subscribers };
    void subscription.read(
      (signal) => recordEvents(this.#protocol.subscribe({ ...request, signal }), request.feed),
      call.signal,
    );
    return subscription;
  }

  /**
   * Notes the next write that the subscriber must get, and returns whether it leaves. A single subscriber leaves only
   * when it has just caught up, or a feed could lose the last events of every subscription unnoticed.
   * The subscriber also waits for a new event, so that it is still connected when a fault that blocks writes ends.
   */
  #advance(subscription: Subscription, nowMs: number): boolean {
    const { plan, awaited, reached, openedMs, heardMs } = subscription;
    const endMs = openedMs + plan.lagMs + plan.lastsMs;
    // A server needs a while to take in a crowd, and one that leaves before any event has tested nothing.
    if (plan.subscribers > 1) return nowMs >= endMs && heardMs > 0;
    if (awaited !== undefined && reached < awaited.position) return false;
    subscription.awaited = { position: this.#newest, sinceMs: nowMs };
    return (
      awaited !== undefined &&
      awaited.sinceMs >= endMs &&
      heardMs > awaited.sinceMs &&
      reached >= subscription.from
    );
  }

  async #drain(subscription: Subscription, call: Call<unknown>): Promise<RecordedEvent[]> {
    const endMs = call.now() + FINAL_WAIT.share * call.timeoutMs;
    const events = subscription.take();
    while (subscription.isOpen && subscription.reached < this.#newest && call.now() < endMs) {
      await call.sleep(FINAL_WAIT.stepMs);
      events.push(...subscription.take());
    }
    return events;
  }
}

/** How long a subscriber that lacks a write has got nothing. One that is only slow must not prevent compactions. */
function measureWaitMs({ isOpen, plan, awaited, reached, heardMs }: Subscription, nowMs: number): number {
  const isWaiting = isOpen && plan.lagMs === 0 && awaited !== undefined && reached < awaited.position;
  return isWaiting ? nowMs - Math.max(awaited.sinceMs, heardMs) : 0;
}

export function createFeedClient<Connection>(protocol: FeedProtocol<Connection>): FeedClient<Connection> {
  const feeds = new WeakMap<object, Feed<Connection>>();
  const findFeed = ({ run }: Call<unknown>): Feed<Connection> =>
    getOrInsert(feeds, run, () => new Feed(protocol));
  return {
    upsert: (call: Call<{ id: number; bytes: number }, Connection>) =>
      findFeed(call).write(async () => {
        const value = encodeValue(call.value.id, call.value.bytes);
        return requirePosition(await protocol.put({ ...withFeed(call), value }), 'put');
      }),
    remove: (call) =>
      findFeed(call).write(async () => {
        const position = await protocol.delete?.(withFeed(call));
        return position === null ? null : requirePosition(position, 'delete');
      }),
    compact: (call: Call<Compaction, Connection>) => findFeed(call).compact(call),
    poll: (call) => findFeed(call).poll(call as Call<typeof FINAL, Connection>),
  };
}
