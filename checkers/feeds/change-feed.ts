/**
 * Change feeds: from its start on, each subscriber gets every change once, in the order of their positions. A
 * subscription may lag or end at any time, as after a compaction, but it must never go on behind a gap. So no rule
 * depends on time, and positions need not be consecutive. Apart from sorting, the check is linear.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { lowerBound } from '../../harness/base/searching.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { callWords, nodeOf } from '../../harness/history/words.ts';
import { answerOf } from '../common/calls.ts';
import { undecided, verdictOn } from '../common/findings.ts';
import { type WorkloadChecker, workloadChecker } from '../common/known-functions.ts';
import { type Anomaly, explainByKind, isFinal, succeeded } from '../messages/verdict.ts';
import { type Change, Changes, type RecordedEvent, describeChange } from './changes.ts';

/** The result of `poll`: the events of one subscription since its previous poll. */
export interface Polled {
  readonly subscription: number;
  readonly from: number;
  readonly events: readonly RecordedEvent[];
}

/** Fewer subscriptions with several subscribers do not show that some of those are never served. */
const CROWDS_MIN = 3;
const NO_GAP = 'A feed that cannot deliver a change must end the subscription.';
const RULES = {
  'position decreased':
    'A write must get a greater position than all writes that were acknowledged before it.',
  'position conflict': 'A change has one position, and a position has one change, on every node.',
  'invented event': 'A feed must deliver only changes that clients made.',
  'repeated event': 'A subscriber must get each change once.',
  'reordered event': 'A subscriber must get changes in the order of their positions.',
  'event before start': 'A subscriber must get no change from before the position that it asked for.',
  'lost event': NO_GAP,
  'lost delete': NO_GAP,
};
type Found = Anomaly<keyof typeof RULES>;

interface Subscriber {
  readonly from: number;
  /** The positions in the order of delivery, and the poll that returned each. */
  readonly positions: number[];
  readonly polls: Call[];
}

const readPoll = (poll: Call): Polled => answerOf(poll) as unknown as Polled;

function labelCall(call: Call): string {
  if (call.invoke.f !== 'poll') return callWords(call);
  const { from, events } = readPoll(call);
  return `poll from ${from} → positions ${events[0][0]} … ${events[events.length - 1][0]}`;
}

/** A feed that goes back repeats many events. Only the step back is reported. */
function* findDisorder({ from, positions, polls }: Subscriber): Iterable<Found> {
  const seen = new Map<number, Call>();
  for (const [at, position] of positions.entries()) {
    const culprit = polls[at];
    if (at === 0 && position < from) {
      const did = `delivered position ${position} to a subscriber that started at ${from}`;
      yield { kind: 'event before start', value: position, culprit, did, witnesses: [] };
    } else if (at > 0 && position <= positions[at - 1]) {
      const first = seen.get(position);
      yield {
        kind: first ? 'repeated event' : 'reordered event',
        value: position,
        culprit,
        did: `went back from position ${positions[at - 1]} to ${position}${first ? ', and delivered it again' : ''}`,
        witnesses: [first, polls[at - 1]],
        mismatch: { expected: `a position above ${positions[at - 1]}`, got: `${position}` },
      };
    }
    seen.set(position, culprit);
  }
}

/** @param known the positions of `changes`, which are sorted */
function* findGaps(
  subscriber: Subscriber,
  changes: readonly Change[],
  known: readonly number[],
): Iterable<Found> {
  const { from, positions, polls } = subscriber;
  let next = lowerBound(known, from);
  let previous: number | undefined;
  // In sorted order, because an event that comes late is not lost.
  for (const at of [...positions.keys()].sort((a, b) => positions[a] - positions[b])) {
    const position = positions[at];
    const rank = known[next] === position ? next : lowerBound(known, position, next);
    if (known[rank] !== position) continue;
    if (rank > next) {
      const lost = changes[next];
      let upsert = next;
      while (upsert < rank && changes[upsert].id === null) upsert++;
      const more = rank - next > 1 ? `, and ${plural(rank - next - 1, 'later change')}` : '';
      const after = previous === undefined ? `subscribing from ${from}` : `delivering ${positions[previous]}`;
      yield {
        kind: upsert === rank ? 'lost delete' : 'lost event',
        value: lost.position,
        culprit: polls[at],
        did: `skipped ${describeChange(lost)} at position ${lost.position}${more}, after ${after}`,
        witnesses: [lost.call, previous === undefined ? undefined : polls[previous]],
        mismatch: { expected: `position ${lost.position}`, got: `${position}` },
      };
    }
    next = rank + 1;
    previous = at;
  }
}

/** One subscriber of a connection may lag behind the others, but not in every subscription. */
function findSilentCrowd(polls: readonly Call[]): string | undefined {
  const crowds = [...Map.groupBy(polls, (poll) => readPoll(poll).subscription).values()]
    .filter(([{ invoke }]) => isJsonObject(invoke.value) && Number(invoke.value['subscribers']) > 1)
    .map((own) => new Set(own.flatMap((poll) => readPoll(poll).events.map((event) => event[3] ?? 0))))
    .filter((served) => served.size > 0);
  if (crowds.length < CROWDS_MIN || crowds.some((served) => served.size > 1)) return undefined;
  return `On each of ${plural(crowds.length, 'shared connection')}, only one subscriber got any event`;
}

/**
 * A gap shows only when a later event arrives. So a silent feed breaks no rule, and must not pass either.
 *
 * @param polls those of `calls` that returned a subscription's events
 */
function findSilence(
  calls: readonly Call[],
  polls: readonly Call[],
  subscribers: ReadonlyMap<string, Subscriber>,
  { acknowledged }: Changes,
): string | undefined {
  const finals = new Map(polls.filter(isFinal).map((poll) => [poll.invoke.key, poll]));
  if (finals.size === 0) return 'No final poll succeeded';
  const unheard = calls.findLast(
    (call) => call.invoke.f === 'poll' && isFinal(call) && !finals.has(call.invoke.key),
  );
  if (unheard !== undefined)
    return `No final poll of a subscriber on ${nodeOf(unheard) ?? 'one node'} succeeded`;
  const newest = acknowledged.reduce((most, { position }) => Math.max(most, position), -Infinity);
  for (const poll of finals.values()) {
    const reached = subscribers.get(`${readPoll(poll).subscription}/0`)?.positions.at(-1) ?? -Infinity;
    if (reached < newest)
      return `A subscriber on ${nodeOf(poll) ?? 'one node'} never got the last write, at position ${newest}`;
  }
  const delivered = new Set([...subscribers.values()].flatMap(({ positions }) => positions));
  const unseen = acknowledged.filter(({ position }) => !delivered.has(position)).length;
  if (2 * unseen < acknowledged.length) return findSilentCrowd(polls);
  return `No subscriber got ${formatCount(unseen)} of ${plural(acknowledged.length, 'acknowledged write')}`;
}

function judge(calls: readonly Call[]): Verdict {
  const changes = new Changes(calls.filter(({ invoke: { f } }) => f === 'upsert' || f === 'remove'));
  const polls = succeeded(calls, 'poll').filter(({ completion }) => completion.value !== null);
  const subscribers = new Map<string, Subscriber>();
  let judged = 0;
  for (const poll of polls) {
    const { subscription, from, events } = readPoll(poll);
    judged += events.length;
    for (const event of events) {
      changes.observe(event, poll);
      const own = getOrInsert(subscribers, `${subscription}/${event[3] ?? 0}`, () => ({
        from,
        positions: [],
        polls: [],
      }));
      own.positions.push(event[0]);
      own.polls.push(poll);
    }
  }
  const certain = changes.sorted().filter(({ position }) => position < changes.ambiguousFrom);
  const known = certain.map(({ position }) => position);
  const found = [...subscribers.values()].flatMap((each) => [
    ...findDisorder(each),
    ...findGaps(each, certain, known),
  ]);
  const counts = {
    subscribers: subscribers.size,
    writes: changes.acknowledged.length,
    compactions: succeeded(calls, 'compact').length,
  };
  const remedy = 'Check that `subscribe` yields the changes, and look at the errors of the writes and polls.';
  const wasTried = (f: string): boolean => calls.some(({ invoke }) => invoke.f === f);
  const untested = [
    ...(wasTried('compact') && counts.compactions === 0 ? ['no compaction succeeded'] : []),
    ...(wasTried('remove') && changes.acknowledged.every(({ id }) => id !== null)
      ? ['no delete returned a position']
      : []),
  ];
  const examined = {
    judged,
    what: untested.length > 0 ? `events (${untested.join('; ')})` : 'events',
    remedy,
  };
  const checked =
    `${plural(judged, 'event')} for ${plural(counts.subscribers, 'subscriber')}, ` +
    `with ${plural(counts.writes, 'write')} and ${plural(counts.compactions, 'compaction')}`;
  const findings = explainByKind([...changes.anomalies, ...found], RULES, labelCall);
  const verdict = verdictOn(checked, findings, counts, examined);
  const silence = verdict.valid === true ? findSilence(calls, polls, subscribers, changes) : undefined;
  if (silence === undefined) return verdict;
  return {
    ...undecided(silence, remedy, verdict.details),
    examined: { ...examined, unread: `${silence}. ${remedy}` },
  };
}

/** Fails if a feed loses, repeats, reorders or invents an event, or if positions go back. `unknown` if it is silent. */
export const feedOrder = workloadChecker({
  name: 'change-feed',
  functions: ['upsert', 'remove', 'compact', 'poll'],
  prefixClosed: true,
  judge,
}) as WorkloadChecker & Named<'change-feed'>;
