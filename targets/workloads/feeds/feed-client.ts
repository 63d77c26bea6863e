/**
 * The client of the workload `feed`, built on a target's protocol. The clients of a run share the positions that they
 * have seen, so a subscriber often asks one node for a position that only another node has reached.
 */
import type { Polled } from '../../../checkers/feeds/change-feed.ts';
import type { RecordedEvent } from '../../../checkers/feeds/changes.ts';
import { FINAL } from '../../../checkers/messages/verdict.ts';
import type { Json } from '../../../harness/base/json.ts';
import { Refusal } from '../../../harness/node/program.ts';
import type { Call, Perform } from '../../../harness/external/clients/client.ts';
import type { FeedEvent, FeedProtocol } from './protocol.ts';
import { Subscription, type SubscriptionPlan } from './subscription.ts';

export const FEED = 'feed/';
/** A subscriber that awaits a write and gets no event counts as behind after the first time, then as cut off. */
const BEHIND_MS = 150;
const CUT_OFF_MS = 1500;
export const CUT_OFF = 'a subscriber is cut off';
const REPLAYED_MAX = 500;
/** The largest crowd for a subscription that the system will serve, because each subscriber gets every event. */
const SERVED_SUBSCRIBERS_MAX = 2;
const FINAL_PLAN: SubscriptionPlan = { start: 'latest', back: 0, subscribers: 1, lagMs: 0, lastsMs: 0 };
const COMPACTION_POINT_PLAN: SubscriptionPlan = { ...FINAL_PLAN, start: 'compaction' };
/** A final poll waits for this share of its timeout, and checks for events every `stepMs`. */
const FINAL_WAIT = { share: 0.75, stepMs: 10 };

export type CompactionStyle = {
  /** Whether a compaction goes ahead although a subscriber is cut off. */
  readonly overtakes: boolean;
  /** Whether the next idle poll subscribes at the compaction point, which is the oldest change that must be kept. */
  readonly isVisited?: boolean;
};

type Compaction = CompactionStyle & { readonly back: number };
/** A poll has the plan for its key's next subscription, or null to start none, or is one of the final polls. */
type PollValue = SubscriptionPlan | typeof FINAL | null;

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

class Feed<Connection> {
  readonly #protocol: FeedProtocol<Connection>;
  /** Positions of acknowledged writes, ascending. */
  readonly #written: number[] = [];
  /** By the key of their polls. */
  readonly #subscriptions = new Map<string, Subscription>();
  /** The index in `#written` of the latest compaction, whatever its outcome. */
  #compactedIndex = 0;
  #isCompactionPointUntested = false;
  /** The newest position that any subscriber has received. */
  #delivered = -Infinity;
  #nextSubscriptionId = 0;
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
    const index = this.#written.length - 1 - call.value.back;
    if (index <= this.#compactedIndex) throw new Refusal('nothing new to compact');
    // A compaction ends the subscriptions of a lagging node, which would leave its code for catching up untested.
    const waits = [...this.#subscriptions.values()].map((subscription) =>
      measureWaitMs(subscription, call.now()),
    );
    const waitMs = call.value.overtakes ? 0 : Math.max(...waits);
    if (waitMs > BEHIND_MS) throw new Refusal(waitMs > CUT_OFF_MS ? CUT_OFF : 'a subscriber is behind');
    this.#compactedIndex = index;
    const position = this.#written[index];
    await this.#protocol.compact?.({ ...withFeed(call), position });
    this.#isCompactionPointUntested = call.value.isVisited === true;
    return position;
  }

  /** Returns null if the key has no subscription. None starts before the first write, whose position it needs. */
  async poll(call: Call<PollValue, Connection>): Promise<Polled | null> {
    if (this.#written.length === 0) return null;
    const subscription = this.#subscriptions.get(call.key) ?? this.#subscribeAsPlanned(call);
    if (subscription === null) return null;
    const { id, from, plan } = subscription;
    const isFinal = call.value === FINAL;
    if (isFinal || call.now() >= subscription.openedMs + plan.lagMs) subscription.endLag();
    const drains = isFinal && plan.subscribers === 1 && !this.#wentBack;
    const events = drains ? await this.#drain(subscription, call) : subscription.take();
    if (events.length > 0) {
      this.#delivered = Math.max(this.#delivered, subscription.reached);
      subscription.heardMs = call.now();
    }
    const leaves = isFinal ? !drains : this.#advance(subscription, call.now()) === 'leave';
    if (leaves) subscription.close();
    // An error is held back until the next poll, so that the events before it are recorded.
    const holdsBackError = subscription.failure !== undefined && events.length > 0;
    if (!subscription.isOpen && !holdsBackError) this.#remove(call.key, subscription, isFinal);
    return { subscription: id, from, events };
  }

  #remove(key: string, { failure }: Subscription, isFinal: boolean): void {
    this.#subscriptions.delete(key);
    if (failure === undefined) return;
    const { error } = failure;
    // Unlike a refusal, a plain error moves the client to another node at once. There are only a few final polls.
    throw isFinal && error instanceof Refusal ? new Error(error.message, { cause: error }) : error;
  }

  #findStart({ start, back }: SubscriptionPlan): number {
    if (start === 'resume') return Math.max(this.#written[this.#compactedIndex], this.#delivered + 1);
    const last = this.#written.length - 1;
    const index = Math.max(0, (start === 'latest' ? last : this.#compactedIndex) - back);
    const replaysTooMuch = index >= this.#compactedIndex && last - index > REPLAYED_MAX;
    return this.#written[replaysTooMuch ? last : index];
  }

  #subscribeAsPlanned(call: Call<PollValue, Connection>): Subscription | null {
    if (call.value !== null) return this.#subscribe(call, call.value === FINAL ? FINAL_PLAN : call.value);
    if (!this.#isCompactionPointUntested) return null;
    this.#isCompactionPointUntested = false;
    return this.#subscribe(call, COMPACTION_POINT_PLAN);
  }

  #subscribe(call: Call<unknown, Connection>, plan: SubscriptionPlan): Subscription {
    const from = this.#findStart(plan);
    // A whole crowd is affordable only at a compacted position, where the system should reject it.
    const isCompacted = from < this.#written[this.#compactedIndex];
    const subscribers = isCompacted ? plan.subscribers : Math.min(plan.subscribers, SERVED_SUBSCRIBERS_MAX);
    const subscription = new Subscription(this.#nextSubscriptionId++, from, plan, call.now());
    this.#subscriptions.set(call.key, subscription);
    const request = { ...withFeed(call), from, subscribers };
    void subscription.read(
      (signal) => recordEvents(this.#protocol.subscribe({ ...request, signal }), request.feed),
      call.signal,
    );
    return subscription;
  }

  /** Once the subscriber has its awaited write, makes it await the newest one, and decides whether it leaves. */
  #advance(subscription: Subscription, nowMs: number): 'stay' | 'leave' {
    const { plan, awaited, reached, openedMs, heardMs } = subscription;
    const endMs = openedMs + plan.lagMs + plan.lastsMs;
    // A server needs a while to register a crowd, and a crowd that leaves before any event has tested nothing.
    if (plan.subscribers > 1) return nowMs >= endMs && heardMs > 0 ? 'leave' : 'stay';
    if (awaited !== undefined && reached < awaited.position) return 'stay';
    subscription.awaited = { position: this.#newest, sinceMs: nowMs };
    if (awaited === undefined) return 'stay';
    // A subscriber leaves only when it has caught up, or a feed could drop the last events of each one unnoticed.
    const hasCaughtUpAfterEnd = awaited.sinceMs >= endMs && reached >= subscription.from;
    // Waiting for a new event keeps it connected until a fault that blocks writes has ended.
    const hasNewEvent = heardMs > awaited.sinceMs;
    return hasCaughtUpAfterEnd && hasNewEvent ? 'leave' : 'stay';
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

/** How long a subscriber that awaits a write has had no event. One that is only slow must not prevent compactions. */
function measureWaitMs({ isOpen, plan, awaited, reached, heardMs }: Subscription, nowMs: number): number {
  const isWaiting = isOpen && plan.lagMs === 0 && awaited !== undefined && reached < awaited.position;
  return isWaiting ? nowMs - Math.max(awaited.sinceMs, heardMs) : 0;
}

export function createFeedClient<Connection>(protocol: FeedProtocol<Connection>): FeedClient<Connection> {
  const feeds = new WeakMap<object, Feed<Connection>>();
  const findFeed = ({ run }: Call<unknown>): Feed<Connection> =>
    feeds.getOrInsertComputed(run, () => new Feed(protocol));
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
    poll: (call) => findFeed(call).poll(call as Call<PollValue, Connection>),
  };
}
