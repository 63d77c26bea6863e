/**
 * The workload `feed`, for the watches and change streams of an external system. Most clients write. The others only
 * subscribe, because a failed write would move them to another node. The traffic changes every few seconds, since each
 * kind tests something else: a flood leaves a partitioned node far behind, large values fill buffers, and slow traffic
 * lets a compaction reach the newest change.
 */
import { feedOrder } from '../../../checkers/feeds/change-feed.ts';
import { FINAL } from '../../../checkers/messages/verdict.ts';
import type { Random } from '../../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import type { Invocation } from '../../../harness/client/client.ts';
import {
  type Generator,
  any,
  defer,
  delay,
  eachThread,
  fromFunction,
  nothing,
  phases,
  reserve,
} from '../../../harness/generator/index.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import { retried } from '../keys.ts';
import { FINAL_MS } from '../messages/common.ts';
import { requireFunctions } from './require-functions.ts';
import { CUT_OFF, type CompactionStyle, FEED, type FeedClient, createFeedClient } from './feed-client.ts';
import type { FeedProtocol } from './protocol.ts';
import type { SubscriptionPlan } from './subscription.ts';

const OPERATIONS = {
  upsert: { does: '{ key, value: { id, bytes } } sets the key, and returns the position', value: is.json },
  remove: { does: '{ key } deletes the key, and returns the position, or null', value: is.json },
  compact: {
    does: '{ value: { back, overtakes } } discards the changes before a recent write',
    value: is.json,
  },
  poll: {
    does: '{ key, value } returns new events; `value` plans a subscription if the key has none',
    value: is.json,
  },
};

/** `removes` and `compacts` are shares of the writers' operations, and `gapMs` is the mean time between two. */
type Traffic = Readonly<Record<'keys' | 'bytes' | 'removes' | 'compacts' | 'gapMs', number>>;

const FLOOD: Traffic = { keys: 32, bytes: 0, removes: 0.1, compacts: 0, gapMs: 0 };
const TRAFFIC = [
  FLOOD,
  FLOOD,
  { ...FLOOD, keys: 2, removes: 0.3 },
  { ...FLOOD, removes: 0.5 },
  { keys: 8, bytes: 16_384, removes: 0.3, compacts: 0.02, gapMs: 1 },
  { keys: 2, bytes: 0, removes: 0.4, compacts: 0.25, gapMs: 30 },
];
const PERIOD_MS = 1500;
/** The share of runs in which compactions do not wait for a subscriber that is cut off. */
const OVERTAKING_SHARE = 0.15;
/** This gives each of three nodes two subscribing clients. */
const SUBSCRIBING_CLIENTS_MAX = 6;
const POLL_GAP_MS = 25;
/** Final polls for each subscription. It may have to end, start anew on another node, and catch up. */
const FINAL_POLLS = 4;

const findPeriod = (timeNs: number): number => Math.floor(timeNs / NANOS_PER_MS / PERIOD_MS);

function pickWrite(id: number, traffic: Traffic, style: CompactionStyle, random: Random): Invocation {
  const draw = random.next();
  if (draw < traffic.compacts)
    return { f: 'compact', key: FEED, value: { back: random.pick([0, 0, random.int(50)]), ...style } };
  const key = `${FEED}${random.int(traffic.keys)}`;
  if (draw < traffic.compacts + traffic.removes) return { f: 'remove', key, value: null };
  return { f: 'upsert', key, value: { id, bytes: traffic.bytes } };
}

/**
 * Cycles through the kinds of traffic in a random order, so that a short run has them all. When a subscriber is cut
 * off, the rest of the period is a flood. A node that is far behind catches up through code that rarely runs.
 */
function generateWrites(protocol: FeedProtocol<never>, isReal: boolean): Generator {
  const restrict = (traffic: Traffic): Traffic => ({
    ...traffic,
    removes: protocol.delete ? traffic.removes : 0,
    compacts: protocol.compact ? traffic.compacts : 0,
  });
  return defer((first) => {
    const style = { overtakes: first.random.chance(OVERTAKING_SHARE), ...(isReal && { isVisited: true }) };
    const flood = restrict(FLOOD);
    const kinds = first.random.shuffle(TRAFFIC).map(restrict);
    const startAt = (id: number, dueNs: number, floodedPeriod?: number): Generator => ({
      next({ time: nowNs, free, random }) {
        if (free.length === 0) return 'pending';
        const time = Math.max(nowNs, dueNs);
        const period = findPeriod(time);
        const traffic = period === floodedPeriod ? flood : kinds[period % kinds.length];
        const { f, key = FEED, value } = pickWrite(id, traffic, style, random);
        const gapNs = Math.round(random.exponential(traffic.gapMs) * NANOS_PER_MS);
        const next = startAt(id + 1, time + gapNs, floodedPeriod);
        return { operation: { f, key, value, time, thread: random.pick(free) }, next };
      },
      update(_, { error, time }) {
        return error === CUT_OFF ? startAt(id, dueNs, findPeriod(time)) : this;
      },
    });
    return startAt(0, 0);
  });
}

/** Follows the newest changes, and sometimes stops reading. */
function planLongSubscription(random: Random): SubscriptionPlan {
  const lagMs = random.chance(0.1) ? random.int(6000) : 0;
  return { start: 'resume', back: 0, subscribers: 1, lagMs, lastsMs: Math.round(random.exponential(1000)) };
}

/**
 * Tests a starting point in the past, or at or before the compaction point. It usually returns null, which means no
 * subscription, because each subscriber slows the writes.
 */
function planShortSubscription(
  random: Random,
  { compact, multiplexed }: FeedProtocol<never>,
): SubscriptionPlan | null {
  if (random.chance(0.9)) return null;
  const start = compact && random.chance(0.5) ? 'compaction' : 'latest';
  const back = random.chance(0.5) ? 0 : Math.floor(500 ** random.next());
  const subscribers = multiplexed === true && random.chance(0.25) ? random.pick([50, 500, 500]) : 1;
  return { start, back, subscribers, lagMs: 0, lastsMs: 100 + random.int(300) };
}

/** Each client polls its two subscriptions in turn. */
function generatePolls(
  plan: (isLong: boolean, random: Random) => SubscriptionPlan | typeof FINAL | null,
  count = Infinity,
): Generator {
  const polls = fromFunction((index, { threads: [thread], random }) => {
    if (index >= 2 * count) return undefined;
    const isLong = index % 2 === 0;
    return { f: 'poll', key: `${FEED}${isLong ? 'long' : 'short'}-${thread}`, value: plan(isLong, random) };
  });
  return eachThread(delay(POLL_GAP_MS, polls));
}

function divideClients(concurrency: number, polls: Generator, writes: Generator): Generator {
  if (concurrency === 1) return any(polls, writes);
  return reserve([[Math.min(SUBSCRIBING_CLIENTS_MAX, Math.round(concurrency / 3)), polls]], writes);
}

/** One successful write. Progress writes have the odd negative ids, and final writes the even ones. */
const writeOnce = (firstId: -1 | -2): Generator =>
  retried(
    fromFunction((index) => ({ f: 'upsert', key: `${FEED}0`, value: { id: firstId - 2 * index, bytes: 0 } })),
  );

/** The workload and the client that `changeFeed` returns. */
export interface ChangeFeed<Connection> {
  /** The workload `feed`, for the target's `workloads`. Its checker is `change-feed`. */
  readonly workload: TypedWorkload<'feed', typeof OPERATIONS, 'change-feed'>;
  /** The workload's operations, for the target's `client`. */
  readonly client: FeedClient<Connection>;
}

/**
 * Creates the workload and the client for testing the watches or change streams of an external system.
 *
 * @example
 *   const feed = changeFeed({ put, subscribe });
 *   export default defineTarget({ name, system, client: feed.client, workloads: [feed.workload] });
 */
export function changeFeed<Connection = unknown>(protocol: FeedProtocol<Connection>): ChangeFeed<Connection> {
  requireFunctions('changeFeed', protocol, ['put', 'subscribe'], ['delete', 'compact', 'multiplexed']);
  const polls = generatePolls((isLong, random) =>
    isLong ? planLongSubscription(random) : planShortSubscription(random, protocol),
  );
  const finalPolls = generatePolls(() => FINAL, FINAL_POLLS);
  const workload = defineWorkload({
    name: 'feed',
    summary:
      'write, delete and compact while subscribers resume and lag; each must get every change once, in order',
    operations: OPERATIONS,
    mayFail: ['compact'],
    generator: ({ concurrency, isReal = false }) =>
      divideClients(concurrency, polls, generateWrites(protocol, isReal)),
    progressGenerator: () => writeOnce(-1),
    // After a last write, any missing event shows as a gap.
    finalGenerator: ({ concurrency }) =>
      phases(writeOnce(-2), divideClients(concurrency, finalPolls, nothing)),
    finalLimitMs: FINAL_MS,
    checkers: [feedOrder],
  });
  return { workload, client: createFeedClient(protocol) };
}
